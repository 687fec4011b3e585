using System.Collections.Immutable;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Deactivates this silo's grains whose states have expired without a notice.</summary>
/// <remarks>The silo that removes a state repeats its notice for as long as it runs. So a notice is lost only together
/// with that silo, and the job reads the states only after a silo has left.</remarks>
internal sealed class LostNoticeJob(
    SiloStates states, ExpiringActivations activations, Late<IClusterMembershipService> membership)
    : StateJob("expiry-notices", states)
{
    private const int AtOnce = 256;

    /// <summary>A silo that was declared dead can still write for a moment, so the states are read once more.</summary>
    private static readonly TimeSpan RepeatDelay = TimeSpan.FromSeconds(30);

    private ImmutableDictionary<SiloAddress, ClusterMember> _members = [];
    private long? _repeatFrom;

    public override bool IsNeeded => States.AllRules.Any(rules => rules.MayExpire);

    public override async Task RunAsync(CancellationToken token)
    {
        TimeProvider time = States.Runtime.Time;
        ImmutableDictionary<SiloAddress, ClusterMember> members = membership.Value.CurrentSnapshot.Members;
        bool hasSiloLeft = members.Keys.Union(_members.Keys).Any(silo => HasLeft(silo, members));
        bool isRepeatDue = _repeatFrom is { } start && time.GetElapsedTime(start) >= RepeatDelay;
        if (hasSiloLeft || isRepeatDue)
        {
            foreach (KeyValuePair<IGrainContext, ExpiringState[]>[] some in activations.All.Chunk(AtOnce))
                await Together.AllAsync(some.Select(one => CheckAsync(one.Key, one.Value, token)));
            _repeatFrom = hasSiloLeft ? time.GetTimestamp() : null;
        }
        _members = members;
    }

    /// <summary>The table drops a dead silo's row after some time.</summary>
    private bool HasLeft(SiloAddress silo, ImmutableDictionary<SiloAddress, ClusterMember> members)
    {
        bool wasDead = _members.GetValueOrDefault(silo)?.Status == SiloStatus.Dead;
        return !wasDead && members.GetValueOrDefault(silo) is null or { Status: SiloStatus.Dead };
    }

    private async Task CheckAsync(IGrainContext grain, ExpiringState[] expiring, CancellationToken token)
    {
        foreach (ExpiringState state in expiring)
        {
            StateAddress address = States.AddressOf(state.Provider, new(grain.GrainId, state.Name));
            if (await Rows.ReadAsync(address, token) is { Value: not null }) continue;
            grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "its state has expired"), default);
            return;
        }
    }
}
