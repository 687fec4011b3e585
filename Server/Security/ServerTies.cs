using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>The private names of Orleans that a silo's gateway depends on.</summary>
internal static class ServerTies
{
    // The access rules allow these calls by name, so an unknown name is refused.
    private const string Refused = "access rules may refuse a client's cancellations and its calls that return an IAsyncEnumerable";

    public static OrleansTie GatewayKey { get; } = new("Orleans.Runtime.Messaging.GatewayConnectionListener, Orleans.Runtime",
        "Object ServicesKey", WithoutIt: "the gateway does not limit its buffers, so clients that overload this silo can fill its memory");

    public static OrleansTie[] All { get; } =
    [
        new("Orleans.Runtime.Messaging.ConnectionPreamble, Orleans.Core", "GrainId NodeIdentity"),
        GatewayKey,
        new("Orleans.Runtime.IClusterManifestSystemTarget, Orleans.Core"),
        new("Orleans.Runtime.IAsyncEnumerableGrainExtension, Orleans.Core.Abstractions", WithoutIt: Refused),
        new("Orleans.Runtime.ICancellationSourcesExtension, Orleans.Core.Abstractions", WithoutIt: Refused),
        new("Orleans.Runtime.IGrainCallCancellationExtension, Orleans.Core", WithoutIt: Refused),
        new("Orleans.Runtime.HostedClient, Orleans.Runtime", "ClientGrainId CreateHostedClientGrainId(SiloAddress)"),
    ];
}
