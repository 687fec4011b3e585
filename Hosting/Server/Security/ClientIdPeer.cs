using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets a gateway ask the others about a client's id. Orleans gives a reply to a connection of the silo that has made
/// the reply, even if the request came through another gateway.
/// </summary>
[Alias("Orleans.Raft.IClientIdPeer")]
internal interface IClientIdPeer : IGrainService
{
    /// <inheritdoc cref="ClientIds.TryClaim"/>
    [Alias("TryClaim")]
    Task<bool> TryClaim(GrainId client, string identity, byte access);
}

[Reentrant]
internal sealed class ClientIdPeer(GrainId id, Runtime.Silo silo, ILoggerFactory loggers, ClientIds ids)
    : GrainService(id, silo, loggers), IClientIdPeer
{
    public Task<bool> TryClaim(GrainId client, string identity, byte access) =>
        Task.FromResult(ids.TryClaim(client, identity, (Access)access));
}

/// <summary>Finds the <see cref="ClientIdPeer"/> of every other active silo that has one.</summary>
internal sealed class ClientIdPeers(IServiceProvider services, IClusterMembershipService membership,
    IClusterManifestProvider manifests, GrainInterfaceTypeResolver interfaces, ILocalSiloDetails self)
    : GrainServiceClient<IClientIdPeer>(services)
{
    private readonly GrainInterfaceType _interface = interfaces.GetGrainInterfaceType(typeof(IClientIdPeer));

    public IEnumerable<IClientIdPeer> Others =>
        from silo in membership.CurrentSnapshot.Members.Values
        where silo.Status == SiloStatus.Active && !silo.SiloAddress.Equals(self.SiloAddress)
        where !IsOlder(silo.SiloAddress)
        select GetGrainService(silo.SiloAddress);

    /// <summary>A silo of 0.8.0 would log each question as a failure.</summary>
    private bool IsOlder(SiloAddress silo) => manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest)
        && !manifest.Interfaces.ContainsKey(_interface);
}
