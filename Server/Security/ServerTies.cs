using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>The private names of Orleans that a silo's gateway depends on.</summary>
internal static class ServerTies
{
    public static OrleansTie[] All { get; } =
    [
        new("Orleans.Runtime.Messaging.ConnectionPreamble, Orleans.Core", "GrainId NodeIdentity"),
        new("Orleans.Runtime.Messaging.GatewayConnectionListener, Orleans.Runtime", "Object ServicesKey"),
        new("Orleans.Runtime.IClusterManifestSystemTarget, Orleans.Core"),
        new("Orleans.Runtime.IAsyncEnumerableGrainExtension, Orleans.Core.Abstractions"),
        new("Orleans.Runtime.ICancellationSourcesExtension, Orleans.Core.Abstractions"),
        new("Orleans.Runtime.IGrainCallCancellationExtension, Orleans.Core"),
        new("Orleans.Runtime.HostedClient, Orleans.Runtime", "ClientGrainId CreateHostedClientGrainId(SiloAddress)"),
    ];
}
