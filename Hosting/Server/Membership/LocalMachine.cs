using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>This machine's addresses and ports.</summary>
/// <param name="listAddresses">Lists the addresses of all interfaces, each with the prefix length of its network.</param>
/// <param name="route">The address from which this machine reaches another; null if it has no route there.</param>
internal sealed class LocalMachine(Func<IEnumerable<(IPAddress Address, int PrefixLength)>> listAddresses,
    Func<IPAddress, IPAddress?> route)
{
    private readonly Lazy<(IPAddress Address, int PrefixLength)[]> _addresses = new(() => [.. listAddresses()]);

    public LocalMachine() : this(ListAddresses, other => AddressTowards(new IPEndPoint(other, HostAddress.SeedPort)))
    {
    }

    public bool Has(IPAddress address) =>
        IPAddress.IsLoopback(address) || _addresses.Value.Any(own => own.Address.Equals(address));

    /// <summary>The address from which this machine would reach another; null if it has no route there.</summary>
    public IPAddress? RouteTo(IPAddress other) => route(other);

    /// <summary>Whether <paramref name="address"/> lies in the network of this machine's address
    /// <paramref name="own"/>.</summary>
    public bool SharesNetwork(IPAddress own, IPAddress address) => _addresses.Value.Any(known =>
        known.Address.Equals(own) && new IPNetwork(own, known.PrefixLength).Contains(address));

    /// <summary>Chooses which of a host name's addresses other machines should use to reach this machine.</summary>
    public IPAddress? ChooseAddress(IEnumerable<IPAddress> addresses) => addresses.OrderByDescending(Has)
        .ThenBy(IPAddress.IsLoopback).ThenByDescending(address => address.AddressFamily == AddressFamily.InterNetwork)
        .FirstOrDefault();

    private static IEnumerable<(IPAddress, int)> ListAddresses() => NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(network => network.GetIPProperties().UnicastAddresses).Select(own => (own.Address, own.PrefixLength));

    private static IPAddress? AddressTowards(IPEndPoint other)
    {
        try
        {
            // Connecting a datagram socket sends nothing; it only chooses the route.
            using var socket = new Socket(other.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(other);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>Turns a failure of <see cref="WhyNotFree"/> into the end of a sentence.</summary>
    public static string Explain(IPEndPoint endpoint, SocketException failure) => failure.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse => $"another process already listens on {endpoint}. If that is an earlier "
            + $"run of this silo, stop it first; `{CommandThatShows(endpoint.Port)}` shows the process.",
        SocketError.AddressNotAvailable => $"no network interface of this machine has the address {endpoint.Address}.",
        _ => $"this silo cannot listen on {endpoint} ({failure.Message}).",
    };

    private static string CommandThatShows(int port) => OperatingSystem.IsLinux() ? $"ss -ltnp sport = :{port}"
        : OperatingSystem.IsWindows() ? $"netstat -ano | findstr :{port}"
        : $"lsof -i :{port}";

    /// <summary>Why this process cannot listen on an endpoint; null if it can.</summary>
    public static SocketException? WhyNotFree(IPEndPoint endpoint)
    {
        try
        {
            using var listener = new TcpListener(endpoint);
            listener.Start();
            return null;
        }
        catch (SocketException failure)
        {
            return failure;
        }
    }
}
