using System.Net;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>The settings that only this program has. Those that an application has too are
/// <see cref="SharedSettings"/>.</summary>
internal sealed class ProgramOptions
{
    public const string Development = "development", PostgreSql = "postgresql", BySeeds = "seeds";

    public static IReadOnlyList<Setting<ProgramOptions>> All { get; } =
    [
        new("Join", "This silo joins the cluster that the silos of --nodes have formed. Its own name is none of "
            + "--nodes."),
        new("AutoJoin", "Implies --join if this silo's name is none of --nodes, so that all silos can have the same "
            + "options."),
        new("Data", "The directory in which each silo has a directory of its name. Without it, that is ./data, where a "
            + "new cluster begins only with --clustering development.")
            { Check = own => IsPath(own.Data) ? null : "a directory" },
        new("NoFsync", "Acknowledge writes before they are on the disk: a power failure may lose acknowledged writes."),
        new("ListenAny", "Listen on all addresses of this machine, not only on --address."),
        new("HealthPort", "The port of the probes under /health and of /metrics, on all addresses (default: none).")
            { Range = (1, IPEndPoint.MaxPort) },
        new("Http", "The port of the dashboard and the HTTP API. Unless callers need a token or a certificate, it is "
            + "open on loopback only (default: none).") { Range = (1, IPEndPoint.MaxPort) },
        new("Hosts", "The host names under which anonymous callers may use --http without TLS, such as a proxy's, "
            + "comma-separated. IP addresses and localhost always work (default: none).") { Check = CheckHosts },
        new("Otlp", "Where metrics and traces go: the OTLP endpoint of an OpenTelemetry collector over HTTP, such as "
            + "http://collector:4318 (default: nowhere).")
            { Check = own => own.Collector is null ? "a URL that begins with http:// or https://" : null },
        new("ClusterId", "The name of the Orleans cluster (default orleans-raft).")
            { Check = own => string.IsNullOrWhiteSpace(own.ClusterId) ? "a name" : null },
        new("Clustering", "How silos find each other: seeds, through the silos of --seeds; development, by a file on "
            + "one machine; or postgresql, by a database (default development).") { Check = CheckClustering },
        new("Membership", "With --clustering development: the file that all silos of this machine share "
            + "(default DATA/membership.json).")
            { Check = own => string.IsNullOrWhiteSpace(own.Membership) ? "a file" : null },
        new("Database", "With --clustering postgresql: a connection string for Npgsql. Other users of this machine "
            + "can see command lines, so a password is safer in the environment: OrleansRaft__Database."),
        new("Slots", "With --clustering postgresql: the JSON file that names the databases of the replicas, the same "
            + "on every silo. If --nodes is given too, it names the slots with which the cluster forms "
            + "(default: none, replicas are in --data)."),
    ];

    public bool Join { get; set; }

    public bool AutoJoin { get; set; }

    public string Data { get; set; } = "./data";

    public bool NoFsync { get; set; }

    public bool ListenAny { get; set; }

    public int? HealthPort { get; set; }

    public int? Http { get; set; }

    public string Hosts { get; set; } = "";

    public string? Otlp { get; set; }

    public string ClusterId { get; set; } = "orleans-raft";

    public string Clustering { get; set; } = Development;

    public string? Membership { get; set; }

    /// <summary>It may hold a password, so no message shows it.</summary>
    public string? Database { get; set; }

    public string? Slots { get; set; }

    public string[] HostNames =>
        Hosts.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public Uri? Collector =>
        Uri.TryCreate(Otlp, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https" ? uri : null;

    public string MembershipFile => Membership ?? Path.Combine(Data, "membership.json");

    public static bool IsPath(string text) =>
        !string.IsNullOrWhiteSpace(text) && !text.Contains('\0', StringComparison.Ordinal);

    private static string? CheckClustering(ProgramOptions own) =>
        own.Clustering is BySeeds or Development or PostgreSql ? null : $"{BySeeds}, {Development} or {PostgreSql}";

    private static string? CheckHosts(ProgramOptions own) =>
        own.HostNames.Any(host => Uri.CheckHostName(host) is UriHostNameType.Unknown or UriHostNameType.Basic)
            ? "host names without scheme or port, comma-separated"
            : own is { HostNames.Length: > 0, Http: null } ? "given together with Http (--http)" : null;
}
