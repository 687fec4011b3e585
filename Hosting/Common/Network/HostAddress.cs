using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Seeds;

/// <summary>An IP address or a host name, and a port: <c>10.0.0.1:30000</c>, <c>[::1]:30000</c> or
/// <c>silo-1.example</c>.</summary>
internal sealed record HostAddress(string Host, int Port)
{
    /// <summary>The default port of a gateway.</summary>
    public const int GatewayPort = 30000;

    /// <summary>The default port of a seed.</summary>
    public const int SeedPort = 11110;

    /// <summary>Parses a comma-separated list.</summary>
    /// <exception cref="ArgumentException">A host or a port is invalid; the message names it.</exception>
    public static HostAddress[] ParseGateways(string list) => ParseList(list, "gateway", GatewayPort);

    /// <inheritdoc cref="ParseGateways"/>
    public static HostAddress[] ParseSeeds(string list) => ParseList(list, "seed", SeedPort);

    /// <summary>The addresses that a host has now, for callers that cannot await; none if its name does not
    /// resolve.</summary>
    public static IPAddress[] Resolve(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host);
        }
        catch (SocketException)
        {
            return [];
        }
    }

    /// <summary>The addresses that the host has now; none if its name does not resolve.</summary>
    public async Task<IPEndPoint[]> ResolveAsync()
    {
        if (IPAddress.TryParse(Host, out IPAddress? written)) return [new IPEndPoint(written, Port)];
        try
        {
            return [.. (await Dns.GetHostAddressesAsync(Host)).Select(address => new IPEndPoint(address, Port))];
        }
        catch (SocketException)
        {
            return [];
        }
    }

    public override string ToString() => Host.Contains(':', StringComparison.Ordinal)
        ? $"[{Host}]:{Port}"
        : $"{Host}:{Port}";

    /// <summary>Null if the host or the port is invalid.</summary>
    public static HostAddress? Parse(string text, int defaultPort = SeedPort)
    {
        int colon = text.LastIndexOf(':');
        // Colons within brackets belong to an IPv6 address.
        bool hasPort = colon > text.LastIndexOf(']');
        int port = defaultPort;
        bool isPort = !hasPort
            || (int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
                && port is > 0 and <= IPEndPoint.MaxPort);
        string host = hasPort ? text[..colon] : text;
        if (isPort && host is ['[', .. var inner, ']'] && Uri.CheckHostName(inner) == UriHostNameType.IPv6)
            return new HostAddress(inner, port);
        if (isPort && Uri.CheckHostName(host) is UriHostNameType.IPv4 or UriHostNameType.Dns)
            return new HostAddress(host, port);
        return null;
    }

    private static HostAddress[] ParseList(string list, string kind, int port) =>
        [.. list.Split(',', StringSplitOptions.TrimEntries).Select(text => Parse(text, port)
            ?? throw new ArgumentException($"'{text}' is not a {kind}; write a host, or a host and a port, such as "
                + $"silo-1.example, 10.0.0.1:{port} or [2001:db8::1]:{port}."))];
}
