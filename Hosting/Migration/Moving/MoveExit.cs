using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>
/// Guards the last step of a move out, for its states or for its reminders. Once a silo runs with only the other
/// provider, the store's data may be older than that provider's. The remaining silos must then neither serve nor mirror it.
/// </summary>
internal sealed class MoveExit(IServiceProvider services, string name, MoveStages stages, bool isOfReminders)
{
    private readonly FoundMove _part = new(MoveStage.Finished, HasStates: !isOfReminders, HasReminders: isOfReminders);
    private readonly byte[] _left = isOfReminders ? stages.Keys.LeftReminders : stages.Keys.Left;

    /// <summary>The last manifest in which all silos have used the store.</summary>
    private volatile ClusterManifest? _checked;

    private IClusterMembershipService Membership => services.GetRequiredService<IClusterMembershipService>();

    private bool IsMoved => isOfReminders ? stages.MovesReminders : stages.MovesStates;

    public async Task RequireStoreIsCurrentAsync(CancellationToken token)
    {
        if (stages.Direction == MoveDirection.In) return;
        await NoteAsync(token);
        if (!await stages.Rows.HasAsync(_left, token) || await stages.Rows.HasAsync(stages.Keys.PartialOut, token)) return;
        string data = isOfReminders ? "the reminders" : $"the grain storage '{name}'";
        throw new InvalidOperationException($"A silo has run with only the other provider of {data}, so the data in "
            + "the store may be out of date. Finish the deployment that removes MoveOutOfOrleansRaft. If that silo has "
            + "never used the provider, call GrainStateMove.BeginAsync.");
    }

    /// <summary>Stores that such a silo runs, because its writes stay if it stops again.</summary>
    public async Task NoteAsync(CancellationToken token)
    {
        if (!IsMoved || !HasLeaver() || !await stages.MirrorsAsync(token) || await stages.Rows.HasAsync(_left, token)) return;
        // This silo may not have heard yet of a silo that stopped before the move began.
        await Membership.Refresh(cancellationToken: token);
        if (HasLeaver()) await stages.Store.PutAsync(_left, "1"u8.ToArray(), cancellationToken: token);
    }

    /// <summary>A silo that has the data in the store alone gives the move up, and does not count.</summary>
    private bool HasLeaver()
    {
        ClusterManifest cluster = services.GetRequiredService<IClusterManifestProvider>().Current;
        if (ReferenceEquals(cluster, _checked)) return false;
        if (cluster.Silos.Any(silo => !MoveManifest.TakesPart(silo.Value, name, _part)
            && !StorageManifest.HasInStore(silo.Value, isOfReminders ? ElsewhereRow.Reminders : name)
            && Membership.CurrentSnapshot.GetSiloStatus(silo.Key) != SiloStatus.Dead)) return true;
        _checked = cluster;
        return false;
    }
}
