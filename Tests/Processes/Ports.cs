using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Processes;

/// <summary>Ports for programs that tests start.</summary>
public static class Ports
{
    // Each TCP port is reserved by binding the UDP port with the same number. This keeps all other callers from
    // choosing it, even callers in other processes.
    private static readonly ConcurrentBag<Socket> s_reservations = [];

    /// <summary>A free TCP port that no other caller gets while this process runs. It lies below the ports that the
    /// system gives to outgoing connections, and below those of Orleans' test clusters, which ignore the reservations.</summary>
    public static int FreePort()
    {
        while (true)
        {
            var endpoint = new IPEndPoint(IPAddress.Loopback, Random.Shared.Next(12_000, 22_300));
            var reservation = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            try
            {
                reservation.Bind(endpoint);
                // The probe only binds. If it listened, a child started at this moment would briefly keep the port
                // busy.
                using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                probe.Bind(endpoint);
                s_reservations.Add(reservation);
                return endpoint.Port;
            }
            catch (SocketException taken) when (taken.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                reservation.Dispose();
            }
        }
    }
}
