using System.Net;

namespace Orleans.Raft.Silo;

/// <summary>Where others reach this silo.</summary>
internal sealed record NetworkSettings
{
    /// <summary>An IP address or a host name.</summary>
    public required string Address { get; init; }

    /// <summary>Whether the silo listens on all addresses of its machine, not only on <see cref="Address"/>.</summary>
    public bool ListensOnAny { get; init; }

    public required int SiloPort { get; init; }

    public required int GatewayPort { get; init; }

    /// <summary>The port for health probes; null if the silo answers none.</summary>
    public int? HealthPort { get; init; }

    /// <summary>The port of the dashboard and the HTTP API; null if the silo serves neither.</summary>
    public int? HttpPort { get; init; }

    /// <summary>The host names under which anonymous callers may use <see cref="HttpPort"/> without TLS.</summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    public static NetworkSettings Read(SettingsReader reader)
    {
        var settings = new NetworkSettings
        {
            Address = reader.Text("Address", "127.0.0.1"),
            ListensOnAny = reader.Flag("ListenAny"),
            SiloPort = reader.Number("SiloPort", 11111, 1, IPEndPoint.MaxPort) ?? 0,
            GatewayPort = reader.Number("GatewayPort", 30000, 1, IPEndPoint.MaxPort) ?? 0,
            HealthPort = reader.Number("HealthPort", null, 1, IPEndPoint.MaxPort),
            HttpPort = reader.Number("Http", null, 1, IPEndPoint.MaxPort),
            Hosts = reader.Text("Hosts", "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        };
        reader.Check("Hosts", settings.Hosts.All(host => Uri.CheckHostName(host) is not (UriHostNameType.Unknown
            or UriHostNameType.Basic)), "host names without scheme or port, comma-separated");
        reader.Check("Hosts", settings.Hosts.Count == 0 || reader.Has("Http"), "given together with Http (--http)");
        reader.Check("Address", Uri.CheckHostName(settings.Address) is not (UriHostNameType.Unknown
            or UriHostNameType.Basic), "an IP address or a host name");
        reader.Check("HealthPort", settings.HealthPort is not { } health
            || (health != settings.SiloPort && health != settings.GatewayPort),
            "a port other than SiloPort (--silo-port) and GatewayPort (--gateway-port)");
        reader.Check("Http", settings.HttpPort is not { } http
            || (http != settings.SiloPort && http != settings.GatewayPort && http != settings.HealthPort),
            "a port other than those of --silo-port, --gateway-port and --health-port");
        reader.Check("GatewayPort", settings.GatewayPort != settings.SiloPort,
            "a port other than SiloPort (--silo-port)");
        return settings;
    }
}
