using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Records how far each group's expiry clock may have fallen behind; rows may expire that much later. The clock may
/// stand still while the group has no leader, has no majority that keeps up with the log, or is frozen for a merge. A
/// change of leader can also lose time, because the new leader has measured only the time since it last started or
/// caught up.
/// </summary>
internal sealed class Outages(StoreCluster cluster, TimeSpan interval)
{
    private readonly Dictionary<GroupId, GroupSample> _samples = [];
    private readonly List<(GroupDescriptor Range, TimeSpan At)> _stops = [];
    private readonly List<(GroupDescriptor Range, TimeSpan At, TimeSpan CaughtUpSince)> _leaders = [];

    /// <summary>
    /// Records whether a group's clock is running, and which replica leads. Call this for each group once per interval.
    /// </summary>
    public void Sample(GroupDescriptor group, LogIndex commit)
    {
        TimeSpan now = cluster.Time.Now;
        GroupSample before = _samples.GetValueOrDefault(group.Group) ?? new GroupSample(commit, null, []);
        Dictionary<Replica, TimeSpan> caughtUp = group.Replicas.Where(place => !cluster.IsPaused(place.Node))
            .Select(place => cluster.YoungestReplicaOf(place.Node, group.Group)).OfType<Replica>().Distinct()
            .Where(replica => replica is { AwaitsBase: false, StopReason: null })
            .Where(replica => replica.Core.LastApplied >= before.Commit)
            .ToDictionary(replica => replica, replica => before.CaughtUpSince.GetValueOrDefault(replica, now));
        Replica? leader = caughtUp.Keys
            .Where(replica => replica.Core.Role == Role.Leader && replica.State.LastApplied.Term == replica.Core.Term)
            .MaxBy(replica => replica.Core.Term);
        _samples[group.Group] = new GroupSample(commit, leader, caughtUp);
        if (leader is null || 2 * caughtUp.Count <= group.Replicas.Count || leader.State.IsFrozen)
            _stops.Add((group, now));
        if (leader is not null && leader != before.Leader) _leaders.Add((group, now, caughtUp[leader]));
    }

    public TimeSpan LostTime(string key, TimeSpan from, TimeSpan to)
    {
        byte[] bytes = Operation.Bytes(key);
        // An event shows up in the samples a little after it happened, so extend the period.
        TimeSpan end = to + 2 * interval;
        TimeSpan measuredFrom = _leaders.Where(leader => leader.At <= end && leader.Range.Contains(bytes))
            .Select(leader => leader.CaughtUpSince).Append(from).Max();
        int stops = _stops.Count(stop => stop.At >= measuredFrom && stop.At <= end && stop.Range.Contains(bytes));
        return measuredFrom - from + stops * interval;
    }

    private sealed record GroupSample(LogIndex Commit, Replica? Leader, Dictionary<Replica, TimeSpan> CaughtUpSince);
}
