using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Orleans.Raft.Server;

/// <summary>This machine's addresses and ports.</summary>
internal sealed class LocalMachine
{
    private readonly Lazy<HashSet<IPAddress>> _addresses = new(() => [.. NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(network => network.GetIPProperties().UnicastAddresses).Select(own => own.Address)]);

    public bool Has(IPAddress address) => IPAddress.IsLoopback(address) || _addresses.Value.Contains(address);

    /// <summary>Chooses which of a host name's addresses other machines should use to reach this machine.</summary>
    public IPAddress? ChooseAddress(IEnumerable<IPAddress> addresses) => addresses.OrderByDescending(Has)
        .ThenBy(IPAddress.IsLoopback).ThenByDescending(address => address.AddressFamily == AddressFamily.InterNetwork)
        .FirstOrDefault();

    /// <summary>The address from which this machine would reach another; null if it has no route there.</summary>
    public static IPAddress? AddressTowards(IPEndPoint other)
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
