using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <content>Checks merges, in which a target group takes over a source group.</content>
internal sealed partial class InvariantChecker
{
    private readonly Dictionary<MergeId, MergeRecord> _merges = [];

    /// <summary>The number of groups that were merged into another group.</summary>
    public int Merges => _groups.Values.Count(group => group.MergedInto is not null);

    private MergeRecord Of(MergeId merge)
    {
        if (!_merges.TryGetValue(merge, out MergeRecord? record)) _merges[merge] = record = new MergeRecord();
        return record;
    }

    private void NoteMerges(GroupRecord group, ReplicaRecord record, NodeName node, Replica replica)
    {
        GroupState state = replica.State;
        MergeState before = record.Merges, now = state.Merges;
        if (now.Frozen is { } frozen) NoteFrozen(group, node, frozen, state);
        bool hasEnded = now.Last != before.Last || now.Outcome != before.Outcome;
        if (hasEnded && now.Outcome == MergeOutcome.Taken) NoteTaken(group, record, node, replica);
        if (hasEnded && now.Outcome == MergeOutcome.Abandoned) NoteAbandoned(group, node, now.Last);
        record.BeforeTakeOver = now.Incoming is { IsComplete: true } incoming
            ? NoteIncoming(group, node, incoming, state)
            : null;
        record.Merges = now;
    }

    /// <summary>Checks that a group's state does not change while the group is frozen for a merge.</summary>
    private void NoteFrozen(GroupRecord group, NodeName node, FrozenMerge frozen, GroupState state)
    {
        MergeRecord merge = Of(frozen.Merge);
        merge.Source ??= group.Group;
        GroupStateSnapshot snapshot = StoredRows.Detach(state);
        uint checksum = MergeContent.Of(frozen.Merge, snapshot).Checksum;
        merge.Content ??= (snapshot, checksum);
        if (merge.Content is var (_, known) && known != checksum)
            violated($"{node} {group.Group} has changed since it was frozen in {frozen.Merge}");
    }

    /// <summary>The target must receive exactly the source's state.</summary>
    private GroupStateSnapshot NoteIncoming(GroupRecord group, NodeName node, IncomingMerge incoming, GroupState state)
    {
        MergeRecord merge = Of(incoming.Merge);
        merge.Source ??= incoming.Source.Group;
        if (merge.Content is var (_, checksum) && checksum != incoming.Checksum)
            violated($"{node} {group.Group} received data in {incoming.Merge} that differs from the frozen "
                + $"state of {merge.Source}");
        return StoredRows.Detach(state);
    }

    private void NoteTaken(GroupRecord group, ReplicaRecord record, NodeName node, Replica replica)
    {
        MergeId id = replica.State.Merges.Last;
        MergeRecord merge = Of(id);
        if (merge.Abandoned is { } other) violated($"{node} {group.Group} completed {id}, which {other} had abandoned");
        if (merge.Source is not { } source)
        {
            violated($"{node} {group.Group} completed {id}, but no source group was frozen for that merge");
            return;
        }
        GroupRecord gone = Of(source);
        if (gone.MergedInto is { } into && into != group.Group)
            violated($"{node} {group.Group} took over {source} in {id}, but that group was already merged into {into}");
        if (merge.Taken is null)
        {
            trace.Note($"{node} {group.Group} takes over {gone.Descriptor} in {id}");
            CountIfLocked(merge.Content?.State, Situations.MergeWithLocks);
        }
        merge.Taken ??= (group.Group, node);
        gone.MergedInto = group.Group;
        if (record.BeforeTakeOver is { } before && before.Merges.Incoming?.Merge == id && merge.Content is var (content, _))
            CheckTakeOver(group, node, replica, before, content);
    }

    /// <summary>
    /// Checks that a completed merge is never abandoned, and that the source resumes only after the target has
    /// abandoned the merge.
    /// </summary>
    private void NoteAbandoned(GroupRecord group, NodeName node, MergeId id)
    {
        MergeRecord merge = Of(id);
        if (merge.Taken is var (target, other))
            violated($"{node} {group.Group} abandoned {id}, although {target} on {other} had already taken over "
                + $"{merge.Source}");
        if (merge.Abandoned is not null) return;
        if (merge.Source == group.Group && merge.Content is not null)
            violated($"{node} {group.Group} resumed after {id}, although the target group has not abandoned "
                + "that merge");
        merge.Abandoned = node;
        trace.Note($"{node} {group.Group} gives {id} up");
    }

    /// <summary>After a take-over the target must hold the rows and sessions of both groups.</summary>
    /// <param name="before">The target's state after it received all chunks.</param>
    /// <param name="source">The source's state.</param>
    private void CheckTakeOver(GroupRecord group, NodeName node, Replica replica, GroupStateSnapshot before,
        GroupStateSnapshot source)
    {
        MergeId merge = before.Merges.Incoming!.Merge;
        // Replay the log to get the states just before and after the merge, because the replica may have applied other
        // entries in the same turn.
        GroupState state = GroupState.From(before, replica.State.Faults);
        GroupStateSnapshot target = before;
        while (state.Merges.Last != merge)
        {
            LogIndex next = state.LastApplied.Index.Next();
            if (next <= replica.Core.Log.Compacted.Index || next > replica.Core.LastApplied) return;
            // A fill needs its backup.
            if (RowFill.Of(replica.Core.Log[next]) is not null) return;
            target = state.Snapshot();
            state.Apply(replica.Core.Log[next], null);
        }
        GroupStateSnapshot after = state.Snapshot();
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
        {
            int missing = Missing(state.Rows, target.Rows, family) + Missing(state.Rows, source.Rows, family);
            long expected = target.Rows.CountOf(family) + source.Rows.CountOf(family);
            long count = after.Rows.CountOf(family);
            if (missing > 0 || count != expected)
                violated($"{node} {group.Group} has {count} keys of family {(int)family} after completing "
                    + $"{merge}; {expected} were expected, and {missing} of them are missing or changed");
        }
        CheckSessions(group, node, merge, after, target, source);
    }

    private static int Missing(IRows rows, IRowView expected, ColumnFamily family)
    {
        int missing = 0;
        using IRowCursor cursor = expected.Cursor(family);
        for (bool isAt = cursor.SeekAtOrAfter([]); isAt; isAt = cursor.MoveNext())
        {
            if (!rows.TryGet(family, cursor.Key.Span, out ReadOnlySpan<byte> value, out _)
                || !value.SequenceEqual(cursor.Value.Span))
                missing++;
        }
        return missing;
    }

    /// <summary>A merge must keep all sessions, except those that have expired in either group.</summary>
    private void CheckSessions(GroupRecord group, NodeName node, MergeId merge, GroupStateSnapshot after,
        GroupStateSnapshot target, GroupStateSnapshot source)
    {
        var present = after.Sessions.Select(session => session.Id).ToHashSet();
        int lost = Lost(target, source) + Lost(source, target);
        if (lost > 0) violated($"{node} {group.Group} lost {lost} sessions when it completed {merge}");

        int Lost(GroupStateSnapshot some, GroupStateSnapshot others)
        {
            GroupState other = GroupState.From(others, default);
            var theirs = others.Sessions.Select(session => session.Id).ToHashSet();
            return some.Sessions.Count(session => !present.Contains(session.Id)
                && (theirs.Contains(session.Id) || !other.MayHaveForgotten(new SessionId(session.Id))));
        }
    }
}
