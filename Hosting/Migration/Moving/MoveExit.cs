using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>The states or the reminders of a move.</summary>
/// <param name="Provider">The name under which a silo's manifest shows that it has this data in the store.</param>
/// <param name="Left">The row that says that a silo has run with only the other provider of this data.</param>
/// <param name="Move">A move that has only this part.</param>
internal sealed record MovedPart(string Description, string Provider, byte[] Left, FoundMove Move, bool IsMoved);

/// <summary>
/// Guards the last step of a move out. Once a silo runs with only the other provider, the store's data may be older
/// than that provider's. The remaining silos must then neither serve nor mirror it.
/// </summary>
internal sealed class MoveExit(string name, MoveStages stages, MovedPart part, Late<ManifestArrival> arrival,
    Late<IClusterMembershipService> membership, Late<IClusterManifestProvider> manifests)
{
    /// <summary>The last manifest in which all silos have used the store.</summary>
    private volatile ClusterManifest? _checked;

    private IClusterMembershipService Membership => membership.Value;

    private IClusterManifestProvider Manifests => manifests.Value;

    public async Task RequireStoreIsCurrentAsync(CancellationToken token)
    {
        if (stages.Direction == MoveDirection.In) return;
        await NoteAsync(token);
        if (!await stages.Rows.HasAsync(part.Left, token)
            || await stages.Rows.HasAsync(stages.Keys.PartialOut, token)) return;
        throw new InvalidOperationException($"A silo has run with only the other provider of {part.Description}, so "
            + "the data in the store may be out of date. Finish the deployment that removes MoveOutOfOrleansRaft. If "
            + "that silo has never used the provider, call GrainStateMove.BeginAsync.");
    }

    /// <summary>Stores that such a silo runs, because its writes stay if it stops again.</summary>
    public async Task NoteAsync(CancellationToken token)
    {
        if (!part.IsMoved || !await HasLeaverAsync(token) || !await stages.MirrorsAsync(token)
            || await stages.Rows.HasAsync(part.Left, token)) return;
        // This silo may not have heard yet of a silo that stopped before the move began.
        await Membership.Refresh(cancellationToken: token);
        if (await HasLeaverAsync(token)) await stages.Store.PutAsync(part.Left, "1"u8.ToArray(), default, token);
    }

    private async ValueTask<bool> HasLeaverAsync(CancellationToken token)
    {
        while (Manifests.Current is var cluster && !ReferenceEquals(cluster, _checked))
        {
            if (HasLeaver(cluster)) return true;
            if (FindUnknown(cluster) is not { } unknown)
            {
                _checked = cluster;
                return false;
            }
            if (!await stages.MirrorsAsync(token) || await stages.Rows.HasAsync(stages.Keys.PartialOut, token))
                return false;
            // A new silo can write to the other provider before its manifest has arrived here.
            if (!await arrival.Value.TryWaitAsync(IsConclusive, token))
                throw new UnavailableException($"The silo {unknown.Name} has not said yet where it keeps "
                    + $"{part.Description}, so the data in the store may be out of date. Try again when that silo "
                    + "answers or has left the cluster.");
        }
        return false;
    }

    private bool IsConclusive(ClusterManifest cluster) => HasLeaver(cluster) || FindUnknown(cluster) is null;

    /// <summary>A silo that has the data in the store alone gives the move up, and does not count.</summary>
    private bool HasLeaver(ClusterManifest cluster) => cluster.Silos.Any(silo =>
        !MoveManifest.TakesPart(silo.Value, name, part.Move) && !StorageManifest.HasInStore(silo.Value, part.Provider)
        && Membership.CurrentSnapshot.GetSiloStatus(silo.Key) != SiloStatus.Dead);

    private ClusterMember? FindUnknown(ClusterManifest cluster) => Membership.CurrentSnapshot.Members.Values
        .FirstOrDefault(silo => silo.Status == SiloStatus.Active && !cluster.Silos.ContainsKey(silo.SiloAddress));
}
