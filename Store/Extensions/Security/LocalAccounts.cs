using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Extensions;

/// <summary>Tells which account is at the other end of a loopback connection, by Linux's tables of sockets.</summary>
internal static class LocalAccounts
{
    public const string Stranger = "it belongs to another account of this machine";

    /// <summary>Ends a sentence that refuses such a caller.</summary>
    public const string Advice =
        "from another account of its machine; give the silo a secret, and the client a token from 'kv token'";

    private const string Root = "0";
    private const string Established = "01";

    /// <summary>The kernel returns a table in parts, and can skip a row while other sockets come and go.</summary>
    private const int MaxReads = 3;

    /// <summary>Null where the tables are missing or empty, as on other systems and in some sandboxes.</summary>
    private static readonly Lazy<string?> s_own = new(FindOwnAccount, LazyThreadSafetyMode.PublicationOnly);

    /// <summary>Whether this system tells the accounts of its sockets.</summary>
    public static bool AreKnown => s_own.Value is not null;

    /// <summary>Whether this is a Linux without the tables, where users expect a check that cannot be made.</summary>
    public static bool AreHidden => OperatingSystem.IsLinux() && !AreKnown;

    /// <summary>Whether the caller is neither this process's account nor root. False where nobody can tell.</summary>
    public static bool IsStranger(EndPoint? local, EndPoint? caller) =>
        local is IPEndPoint here && caller is IPEndPoint there && s_own.Value is { } own
        && FindAccount(there, here) is var account && account != own && account != Root;

    private static string? FindOwnAccount()
    {
        if (!OperatingSystem.IsLinux()) return null;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var caller = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        caller.Connect(listener.LocalEndpoint);
        return FindAccount((IPEndPoint)caller.LocalEndPoint!, (IPEndPoint)listener.LocalEndpoint);
    }

    /// <summary>Only an established socket counts, because Linux shows one that has been closed as root's.</summary>
    private static string? FindAccount(IPEndPoint from, IPEndPoint to)
    {
        // A dual-mode socket is in the table for IPv6, whichever kind of address it uses.
        List<(string File, string Row)> tables = [("/proc/self/net/tcp6", RowOf(address => address.MapToIPv6()))];
        if (from.AddressFamily == AddressFamily.InterNetwork || from.Address.IsIPv4MappedToIPv6)
            tables.Add(("/proc/self/net/tcp", RowOf(address => address.MapToIPv4())));
        return Enumerable.Repeat(tables.Where(table => File.Exists(table.File)), MaxReads).SelectMany(all => all)
            .SelectMany(table =>
                File.ReadLines(table.File).Where(line => line.Contains(table.Row, StringComparison.Ordinal)))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[9] != "0") // A socket without an inode has no owner.
            .Select(fields => fields[7]).FirstOrDefault();

        string RowOf(Func<IPAddress, IPAddress> map) =>
            $" {Format(map(from.Address), from.Port)} {Format(map(to.Address), to.Port)} {Established} ";
    }

    /// <summary>The tables print an address as 32-bit words in the machine's byte order.</summary>
    private static string Format(IPAddress address, int port) => string.Concat(address.GetAddressBytes().Chunk(4)
        .Select(word => BitConverter.ToUInt32(word).ToString("X8", CultureInfo.InvariantCulture))) + $":{port:X4}";
}
