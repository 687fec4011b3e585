using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>The private names of Orleans that a silo's gateway depends on.</summary>
internal static class ServerTies
{
    private const string NoRules = "this silo cannot be given TLS or access rules";

    public static OrleansTie[] All { get; } =
    [
        new("Orleans.Runtime.Messaging.ConnectionPreamble, Orleans.Core", "GrainId NodeIdentity"),
        SiloConnections.GatewayKey,
        SiloConnections.Sockets,
        SiloConnections.Middleware,
        new("Orleans.Runtime.IClusterManifestSystemTarget, Orleans.Core", WithoutIt: NoRules),
        new("Orleans.Runtime.IAsyncEnumerableGrainExtension, Orleans.Core.Abstractions", WithoutIt: NoRules),
        new("Orleans.Runtime.ICancellationSourcesExtension, Orleans.Core.Abstractions", WithoutIt: NoRules),
        new("Orleans.Runtime.IGrainCallCancellationExtension, Orleans.Core", WithoutIt: NoRules),
        new("Orleans.Runtime.HostedClient, Orleans.Runtime", "ClientGrainId CreateHostedClientGrainId(SiloAddress)"),
    ];

    /// <summary>An Orleans with another gateway might bypass TLS and the access rules, so a silo that has either needs every tie.</summary>
    /// <param name="restoresOrFollows">The gateway must then keep clients out for a while.</param>
    public static IEnumerable<OrleansTie> Of(SiloSecurity security, bool restoresOrFollows) =>
        All.Select(tie => !security.IsOpen || (restoresOrFollows && tie == SiloConnections.Middleware)
            ? tie with { WithoutIt = null }
            : tie);
}
