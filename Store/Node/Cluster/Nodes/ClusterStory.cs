using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Logs what happens to the cluster, one line for each change: who is a member, who is down, what that means for the
/// data, and when all is whole again. It uses only what its own node knows, so it also works without a controller.
/// It decides nothing. Thread-safe.
/// </summary>
/// <param name="takesReplicas">Whether a member may get further replicas.</param>
internal sealed class ClusterStory(StoreNode node, ControllerOptions controller, ILogger logger,
    NoticeBoard? notices, Func<NodeName, bool> takesReplicas, bool wasMember, TimeProvider clock)
{
    /// <summary>Every status carries the events.</summary>
    private const int MostEvents = 20;

    private readonly Lock _lock = new();

    // When this node first saw each member. A member cannot have been silent for longer than that.
    private readonly SortedDictionary<NodeName, TimeSpan> _members = [];
    private readonly SortedDictionary<NodeName, Absence> _down = [];
    private TimeSpan _lookAt;
    private bool _isDegraded;
    private volatile Redundancy _seen = Redundancy.Full;
    private volatile NodeEvent[]? _events;

    /// <inheritdoc cref="NodeStatus.Events"/>
    public IReadOnlyList<NodeEvent>? Events => _events;

    /// <summary>What the last look found.</summary>
    public Redundancy Seen => _seen;

    public void Tick(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _lookAt) return;
            _lookAt = now + controller.ReportInterval;
            Look(now);
        }
    }

    private void Look(TimeSpan now)
    {
        // When a whole cluster stops, the last node must not report an outage.
        if (node.IsDismissed || HasAnnouncedStop(node.Name)) return;
        FollowMembers(now);
        NodeName[] down = [.. _members.Keys.Where(member => SilenceOf(member, now) >= controller.Placement.SuspectAfter)];
        // An expelled node is no member, but it stays a voter of each group until that is recovered.
        NodeName[] absent = [.. down, .. node.Formation.Expelled.Select(lost => lost.Name).Except(_members.Keys)];
        if (down.Length == 0 && _down.Count == 0 && !_isDegraded && !AwaitsRecovery(absent)) return;
        GroupDescriptor[] groups = [.. node.Ranges.Groups.DistinctBy(group => group.Group), node.KnownMetaGroup!];
        Redundancy before = _seen;
        _seen = Redundancy.Of(groups, absent, Math.Min(controller.Placement.ReplicaCount, _members.Count)) with { DownNodes = down.Length };
        FollowAbsences(down, groups, now);
        TellMajorities(before, groups.Length, absent);
        TellIfWhole();
    }

    /// <summary>Whether a group here has lost its majority to expelled nodes. The range map is not used, because it can be outdated after a restart.</summary>
    private bool AwaitsRecovery(NodeName[] expelled) => expelled.Length > 0
        && Redundancy.Of(node.Replicas.Select(replica => replica.Descriptor), expelled, wanted: 0).WithoutMajority.Length > 0;

    private static string Words(TimeSpan time) => time.TotalSeconds < 120 ? $"{Math.Round(time.TotalSeconds)} s"
        : time.TotalMinutes < 120 ? $"{Math.Round(time.TotalMinutes)} min"
        : $"{Math.Round(time.TotalHours)} h";

    private bool HasAnnouncedStop(NodeName member) => notices?.HasAnnouncedStop(member) == true;

    private TimeSpan SilenceOf(NodeName member, TimeSpan now)
    {
        if (member == node.Name) return TimeSpan.Zero;
        // The time of a node that was never heard begins anew when a replica first watches it.
        if (_down.TryGetValue(member, out Absence? absence) && !node.Liveness.HasHadFrame(member))
            return now - absence.Since;
        return TimeSpan.FromTicks(Math.Min(node.Liveness.PeekUnheardFor(member).Ticks, (now - _members[member]).Ticks));
    }

    private void FollowMembers(TimeSpan now)
    {
        NodeName[] members = [.. node.Directory.Nodes.Select(member => member.Name).Order()];
        if (members.SequenceEqual(_members.Keys)) return;
        string list = string.Join(", ", members);
        bool isFirst = _members.Count == 0;
        if (isFirst)
        {
            bool isFounder = node.Formation.Nodes.Contains(new FormationNode(node.Name, node.Storage.StoreId));
            string how = wasMember ? "has rejoined its cluster with its data"
                : isFounder ? "has formed a new cluster" : "has joined the cluster";
            StoryLog.Entered(logger, node.Name, how, list);
        }
        foreach (NodeName member in members)
            if (_members.TryAdd(member, now) && !isFirst) StoryLog.Joined(logger, member, list);
        foreach (NodeName member in _members.Keys.Except(members).ToArray())
        {
            _members.Remove(member);
            _down.Remove(member);
            StoryLog.Left(logger, member, list);
        }
        if (_down.Count == 0 && !_isDegraded) _seen = Redundancy.Full;
    }

    private void FollowAbsences(NodeName[] down, GroupDescriptor[] groups, TimeSpan now)
    {
        foreach (NodeName member in _down.Keys.Except(down).ToArray())
        {
            _down.Remove(member, out Absence? ended);
            string time = Words(now - ended!.Since);
            if (ended.WasUp) StoryLog.IsBack(logger, member, time);
            else StoryLog.IsUp(logger, member, node.Name, time);
            AddEvent(member, isDown: false, !ended.WasUp ? $"{member} is up. {node.Name} has waited {time} for it."
                : ended.IsInDoubt ? $"{node.Name} reaches {member} again after {time}."
                : $"{member} is back after {time}.");
        }
        foreach (NodeName member in down)
        {
            GroupDescriptor[] its = Array.FindAll(groups, group => Redundancy.Voters(group).Contains(member));
            if (!_down.TryGetValue(member, out Absence? absence))
            {
                bool isInDoubt = 2 * down.Length >= _members.Count && !HasAnnouncedStop(member);
                bool wasUp = node.Liveness.HasHadFrame(member);
                _down[member] =
                    new Absence(now - SilenceOf(member, now), its.Length, IsRebuilt: false, isInDoubt, wasUp);
                AddEvent(member, isDown: true, !wasUp ? $"{member} has not answered since {node.Name} started."
                    : isInDoubt ? $"{member} went down, or {node.Name} is cut off from it."
                    : HasAnnouncedStop(member) ? $"{member} was shut down." : $"{member} went down.");
                TellDown(member, its, down, groups.Length, now);
            }
            else if (!absence.IsRebuilt && its.Length < absence.Replicas)
            {
                _down[member] = absence with { IsRebuilt = true };
                StoryLog.Rebuilding(logger, absence.Replicas, member);
            }
        }
    }

    private void AddEvent(NodeName member, bool isDown, string text) =>
        _events = [.. (_events ?? []).TakeLast(MostEvents - 1), new NodeEvent(clock.GetUtcNow(), member, isDown, text)];

    private void TellDown(NodeName member, GroupDescriptor[] its, NodeName[] down, int groups, TimeSpan now)
    {
        bool hasStopped = HasAnnouncedStop(member);
        TimeSpan wait = controller.Placement.GoneAfter;
        if (hasStopped && controller.SelfRepair?.GoneAfterStop is { } shorter && shorter < wait) wait = shorter;
        NodeName[] takers = [.. _members.Keys.Except(down).Where(takesReplicas)];
        string effect = its.Length == 0 ? "It holds no replica, so no data is affected."
            : $"{its.Length} of {groups} groups lack its replica." + (_seen.WithoutMajority.Length > 0 ? ""
                : " All keep a majority, so reads and writes continue. "
                + (Array.TrueForAll(its, group => takers.Except(Redundancy.Voters(group)).Any())
                    ? $"If it stays down for {Words(wait)}, its replicas are rebuilt on other nodes."
                    : "No other node can take its replicas: start it again, or start a new one."));
        if (hasStopped) StoryLog.HasStopped(logger, member, effect);
        else StoryLog.IsDown(logger, member, node.Name, Words(SilenceOf(member, now)), effect);
    }

    private void TellMajorities(Redundancy before, int groups, NodeName[] absent)
    {
        GroupId[] without = _seen.WithoutMajority;
        if (without.Except(before.WithoutMajority).Any())
        {
            const int MostNamed = 10;
            string names = string.Join(", ", without.Take(MostNamed)) + (without.Length > MostNamed ? ", ..." : "");
            string effect = without is [var only] && only == GroupId.Meta
                ? "Reads and writes continue, but nothing is repaired"
                : "Reads and writes of their keys fail";
            StoryLog.NoMajority(logger, node.Name, without.Length, groups, names, effect, string.Join(", ", _down.Count > 0 ? [.. _down.Keys] : absent));
        }
        else if (without.Length == 0 && before.WithoutMajority.Length > 0) StoryLog.MajorityIsBack(logger);
    }

    private void TellIfWhole()
    {
        if (_seen.DegradedGroups > 0) _isDegraded = true;
        // Only the controller knows whether a node that is back still has its replicas.
        else if (_isDegraded && node.WhyNotRedundant is null)
        {
            _isDegraded = false;
            StoryLog.IsWhole(logger);
        }
    }

    /// <param name="Replicas">How many the node held when it was found to be down.</param>
    /// <param name="IsRebuilt">Whether the log has said that they are being rebuilt.</param>
    /// <param name="IsInDoubt">Whether this node then heard no majority, so that it may be the absent one.</param>
    /// <param name="WasUp">Whether this node had heard it before. If not, it may never have started.</param>
    private sealed record Absence(TimeSpan Since, int Replicas, bool IsRebuilt, bool IsInDoubt, bool WasUp);
}
