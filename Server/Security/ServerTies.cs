using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>The private names of Orleans that a silo's gateway depends on.</summary>
internal static class ServerTies
{
    private const string NoRules = "this silo cannot be given TLS or access rules";
    private const string NoLimit = "the gateway does not limit its buffers, so clients that overload this silo can fill its memory";

    public static OrleansTie GatewayKey { get; } = new("Orleans.Runtime.Messaging.GatewayConnectionListener, Orleans.Runtime",
        "Object ServicesKey", NoLimit);

    public static OrleansTie Sockets { get; } = new("Orleans.Networking.Shared.SocketConnectionOptions, Orleans.Core", WithoutIt: NoLimit);

    /// <summary>This class and that of <see cref="Sockets"/> are public, but dotnet/orleans#10074 removes them.</summary>
    public static OrleansTie Connections { get; } = new("Orleans.Configuration.SiloConnectionOptions, Orleans.Runtime",
        WithoutIt: "the gateway does not limit large calls, and clients with a token cannot connect");

    public static OrleansTie[] All { get; } =
    [
        new("Orleans.Runtime.Messaging.ConnectionPreamble, Orleans.Core", "GrainId NodeIdentity"),
        GatewayKey,
        Sockets,
        Connections,
        new("Orleans.Runtime.IClusterManifestSystemTarget, Orleans.Core", WithoutIt: NoRules),
        new("Orleans.Runtime.IAsyncEnumerableGrainExtension, Orleans.Core.Abstractions", WithoutIt: NoRules),
        new("Orleans.Runtime.ICancellationSourcesExtension, Orleans.Core.Abstractions", WithoutIt: NoRules),
        new("Orleans.Runtime.IGrainCallCancellationExtension, Orleans.Core", WithoutIt: NoRules),
        new("Orleans.Runtime.HostedClient, Orleans.Runtime", "ClientGrainId CreateHostedClientGrainId(SiloAddress)"),
    ];

    /// <summary>An Orleans with another gateway might bypass TLS and the access rules, so a silo that has either needs every tie.</summary>
    /// <param name="restoresOrFollows">The gateway must then keep clients out for a while.</param>
    public static IEnumerable<OrleansTie> Of(SiloSecurity security, bool restoresOrFollows) =>
        All.Select(tie => !security.IsOpen || (restoresOrFollows && tie == Connections) ? tie with { WithoutIt = null } : tie);
}
