using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Simulator;

/// <content>Checks the states that replicas reach by applying entries.</content>
internal sealed partial class InvariantChecker
{
    // States are digested only at some indexes, because a digest costs more than the rest of a step.
    private const int DigestEvery = 32;

    private readonly HashSet<(GroupId, ReplicaId, NodeName)> _compared = [];
    private readonly Dictionary<GroupId, (MetaRegistry Registry, GroupDescriptor Group)> _map = [];
    private readonly List<byte[]> _boundaries = [];

    // Groups whose range has changed only on a replica that was added later, each with its descriptor before the change. Such a
    // replica takes no part in a split-off group, so that group appears only when an earlier member applies the split too.
    private readonly Dictionary<GroupId, GroupDescriptor> _changedOnLaterReplica = [];
    private bool _rangesChanged;

    /// <summary>Whether some keys are in no group, because their split-off group has not appeared yet.</summary>
    public bool AwaitsSplitOff { get; private set; }

    /// <summary>Every key at which a group ever began.</summary>
    public IReadOnlyList<byte[]> Boundaries => _boundaries;

    /// <summary>The newest descriptors of all groups that were not taken over, including the meta group.</summary>
    public IReadOnlyList<GroupDescriptor> Groups =>
        [.. Present.Select(group => group.Descriptor).OfType<GroupDescriptor>()];

    /// <summary>The newest group that was ever seen.</summary>
    public GroupId NewestGroup => _groups.Keys.Max();

    /// <summary>The number of groups that splits have created.</summary>
    public int Splits => _groups.Values.Count(group => group.Group.Value > groups && group.Descriptor is not null);

    private IEnumerable<GroupRecord> Present => _groups.Values.Where(group => group.MergedInto is null);

    /// <summary>Groups with keys, in key order.</summary>
    public IReadOnlyList<GroupDescriptor> Ranges =>
    [
        .. Groups.Where(group => group.Group != GroupId.Meta)
            .OrderBy(range => range.Start, Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b))),
    ];

    /// <summary>Whether each group has three voters, no replica on a lost disk, and no change of voters under
    /// way.</summary>
    public bool IsWhole => Present.All(group => group.Descriptor is { } descriptor
        && descriptor.Replicas.All(replica => replica.Role is ReplicaRole.Voter or ReplicaRole.Learner
            // A group that has just split off names the nodes of its parent, even one that is gone.
            && cluster.AllNames.Contains(replica.Node)
            && !(group.Replicas.GetValueOrDefault((replica.Id, replica.Node))?.IsRetired ?? false))
        && descriptor.Replicas.Count(replica => replica.Role == ReplicaRole.Voter) >= 3);

    /// <summary>Replicas that applied the same entries must have the same state. Only some indexes are
    /// compared.</summary>
    private void NoteState(GroupRecord group, ReplicaRecord record, NodeName node, Replica replica)
    {
        record.Applied = replica.Core.LastApplied;
        // The rows on disk of a fenced replica belong to its next instance.
        if (replica.StopReason is not null || (replica.State.Rows.OnDisk is not null && !replica.Storage.IsCurrent))
            return;
        GroupState state = replica.State;
        if (state.LastApplied.Index != record.Applied) return; // A snapshot is still being loaded.
        NoteMerges(group, record, node, replica);
        NoteRange(group, node, state.Descriptor);
        record.Sessions = (record.Sessions.Now, state.SessionCount);
        if (record.Applied.Value % DigestEvery != 0) return;
        // A kept snapshot would stop the state from overwriting rows in place, and so hide mistakes in that.
        CompareState(group, node, record.Applied, state.Digest());
    }

    private void NoteRange(GroupRecord group, NodeName node, GroupDescriptor descriptor)
    {
        if (ReferenceEquals(group.Descriptor, descriptor) || descriptor.IsUnknown) return;
        GroupDescriptor? known = group.Descriptor;
        int newer = known is null ? 1 : (descriptor.RangeVersion, descriptor.ConfigVersion)
            .CompareTo((known.RangeVersion, known.ConfigVersion));
        if (newer == 0 && !descriptor.Equals(known))
            violated($"{node} {group.Group} has descriptor {descriptor}, but another replica has {known} at the "
                + "same versions");
        // Usually an earlier member is the first, so the entry is removed again at once.
        if (known is not null && descriptor.RangeVersion > known.RangeVersion) _changedOnLaterReplica.TryAdd(group.Group, known);
        if (_changedOnLaterReplica.TryGetValue(group.Group, out GroupDescriptor? before) && descriptor.RangeVersion >= known!.RangeVersion
            && before.Replicas.Any(member => member.Node == node))
            _rangesChanged |= _changedOnLaterReplica.Remove(group.Group);
        if (newer <= 0) return;
        _rangesChanged |= group.Group != GroupId.Meta && known?.RangeVersion != descriptor.RangeVersion;
        group.Descriptor = descriptor;
        if (descriptor.Start.Length > 0) _boundaries.Add(descriptor.Start);
        foreach (ReplicaPlacement replica in descriptor.Replicas)
            if (replica.Role == ReplicaRole.Voter) group.Voters.Add(replica.Id);
    }

    /// <summary>Checks the initial states of split-off groups that are not open yet.</summary>
    private void NoteUnopened()
    {
        foreach ((NodeName name, StoreNode node) in
            cluster.Nodes.Select(pair => (pair.Key, pair.Value)).Concat(cluster.Earlier))
        {
            foreach (GroupId id in node.OwnGroups)
            {
                if (node.FindOwn(id) is not { Base: { } start } own) continue;
                GroupRecord group = Of(id);
                NoteRange(group, name, start.Descriptor);
                if (!_compared.Add((id, own.Id, name))) continue;
                if (!group.Digests.ContainsKey(LogIndex.Zero)) CountIfLocked(start, Situations.SplitWithLocks);
                CompareState(group, name, LogIndex.Zero, start.Digest());
                CheckSessions(name, node, start);
            }
        }
    }

    /// <summary>Checks that a split-off group inherits the sessions of its parent.</summary>
    private void CheckSessions(NodeName name, StoreNode node, GroupStateSnapshot child)
    {
        if (child.Sessions.Length > 0) return;
        foreach (Replica parent in node.Replicas)
        {
            if (parent.AwaitsBase || !parent.State.Descriptor.End.AsSpan().SequenceEqual(child.Descriptor.Start)) continue;
            if (_lives.TryGetValue(parent, out (GroupRecord, ReplicaRecord Record) known)
                && known.Record.Life == parent && known.Record.Sessions is { Before: > 0, Now: > 0 })
                violated($"{name} {child.Descriptor} begins without the sessions of {parent.Group}");
        }
    }

    private void CompareState(GroupRecord group, NodeName node, LogIndex applied, uint checksum)
    {
        if (!group.Digests.TryAdd(applied, (checksum, node))
            && group.Digests[applied] is var known && known.Checksum != checksum)
            violated($"{node} {group.Group} at {applied} has a state with checksum {checksum:x8}, {known.Of} had "
                + $"{known.Checksum:x8} at the same index");
    }

    /// <summary>Ranges of groups never overlap, and leave a gap only for a split that no earlier member has applied yet.</summary>
    private void CheckRanges()
    {
        NoteUnopened();
        if (_groups.Values.Any(group => group.Group.Value <= groups && group.Descriptor is null)) return; // Not seen yet.
        if (_groups.Keys.Count(group => group != GroupId.Meta) < groups) return;
        _rangesChanged = AwaitsSplitOff = false;
        byte[] end = [];
        GroupDescriptor? unsplit = null;
        foreach (GroupDescriptor range in Ranges)
        {
            int order = range.Start.AsSpan().SequenceCompareTo(end);
            if (order < 0 || (order > 0 && !AllowGap(range.Start)))
                violated($"before {range} the keys from {Convert.ToHexStringLower(end)} on are in no group or in two");
            end = range.End;
            unsplit = end.Length > 0 ? _changedOnLaterReplica.GetValueOrDefault(range.Group) : null;
        }
        if (end.Length > 0 && !AllowGap([])) violated($"the keys from {Convert.ToHexStringLower(end)} on are in no group");

        bool AllowGap(byte[] until) => AwaitsSplitOff = unsplit?.ContainsRange(end, until) == true;
    }

    /// <summary>
    /// The controller's descriptors must never be newer than the groups' own. Their versions may decrease only when the
    /// controller reloads its rows.
    /// </summary>
    private void CheckMap()
    {
        foreach ((NodeName name, StoreNode node) in cluster.Nodes)
        {
            if (node.Control?.Controller is not { IsActive: true, Registry: { } registry }) continue;
            foreach (GroupDescriptor told in registry.Groups.Values.Select(entry => entry.Descriptor))
            {
                if (_map.TryGetValue(told.Group, out (MetaRegistry Registry, GroupDescriptor Group) before)
                    && before.Registry == registry
                    && (told.RangeVersion < before.Group.RangeVersion || told.ConfigVersion < before.Group.ConfigVersion))
                    violated($"the controller on {name} went back from {before.Group} to {told}");
                if (_groups.GetValueOrDefault(told.Group)?.Descriptor is not { } newest
                    || told.RangeVersion > newest.RangeVersion || told.ConfigVersion > newest.ConfigVersion)
                    violated($"the controller on {name} has descriptor {told}, which no replica has applied");
                _map[told.Group] = (registry, told);
            }
        }
    }
}
