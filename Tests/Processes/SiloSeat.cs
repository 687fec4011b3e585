using System.Globalization;
using System.Net;

namespace Orleans.Raft.Processes;

/// <summary>The host that a silo runs on, and its address and ports.</summary>
/// <param name="Entrance">A command prefix that runs a program there; empty for this host.</param>
public sealed record SiloSeat(IPAddress Address, int SiloPort, int GatewayPort, IReadOnlyList<string> Entrance)
{
    /// <summary>The silo's gateway address, in the format that clients accept.</summary>
    public string Gateway => new IPEndPoint(Address, GatewayPort).ToString();

    /// <summary>The silo's command-line options for this address and these ports.</summary>
    internal string[] Arguments =>
    [
        "--address", Address.ToString(), "--silo-port", SiloPort.ToString(CultureInfo.InvariantCulture),
        "--gateway-port", GatewayPort.ToString(CultureInfo.InvariantCulture),
    ];

    /// <summary>Creates loopback addresses for the given number of silos, with ports that are currently free.</summary>
    public static SiloSeat[] OnLoopback(int count) => [.. Enumerable.Range(0, count)
        .Select(_ => new SiloSeat(IPAddress.Loopback, Ports.FreePort(), Ports.FreePort(), []))];
}
