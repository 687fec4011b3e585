using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>An unfinished merge, and what the current controller knows of it.</summary>
internal sealed class MergeEntry(PlannedMerge row)
{
    public PlannedMerge Row { get; set; } = row;

    /// <summary>When the current controller first ordered the merge; null if it has not yet.</summary>
    public TimeSpan? OrderedAt { get; set; }

    /// <summary>Why the merge cannot succeed, as reported by one of its groups.</summary>
    public string? Trouble { get; set; }

    /// <summary>Why the merge is waiting; null if it is not.</summary>
    public string? WaitsFor { get; set; }

    public string Describe()
    {
        string what = Row.Phase == MergePhase.Running
            ? $"{Row}, because {Row.Reason}"
            : $"{Row.Source} is not merged into {Row.Target} after all, because {Row.Problem}";
        return WaitsFor is null ? what : $"{what}; it waits: {WaitsFor}";
    }
}

/// <content>Unfinished merges, and groups that were merged away.</content>
internal sealed partial class MetaRegistry
{
    /// <summary>
    /// For this long after a merge fails, a repeated request gets the reason for the failure and does not start a new
    /// merge.
    /// </summary>
    private static readonly TimeSpan FailureAge = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<MergeId, MergeEntry> _merges = [];
    private readonly SortedDictionary<GroupId, GroupId> _merged = [];
    private readonly Dictionary<(GroupId, GroupId), (string Problem, TimeSpan At)> _failedMerges = [];

    /// <summary>The unfinished merges, by id.</summary>
    public IReadOnlyDictionary<MergeId, MergeEntry> Merges => _merges;

    public ulong NextMerge { get; private set; } = 1;

    /// <summary>
    /// The merge that a group is part of; null if it is part of none. Invariant: there is at most one.
    /// </summary>
    public MergeEntry? MergeOf(GroupId group)
    {
        foreach (MergeEntry merge in _merges.Values)
            if (merge.Row.Concerns(group)) return merge;
        return null;
    }

    /// <summary>The group into which the given group was merged; null if it was not merged.</summary>
    public GroupId? MergedInto(GroupId group) => _merged.TryGetValue(group, out GroupId into) ? into : null;

    /// <summary>Plans a merge of two neighbours. Neither may be part of another merge.</summary>
    public MergeEntry BeginMerge(GroupId source, GroupId target, bool isAsked, string reason)
    {
        Invariant.Require(MergeOf(source) is null && MergeOf(target) is null && source != target,
            $"{source} and {target} cannot be merged: they are the same group, or one is part of another merge");
        ulong range = Groups[source].Descriptor.RangeVersion;
        var entry = new MergeEntry(new PlannedMerge(new MergeId(NextMerge), source, target, range, isAsked, reason));
        NextMerge++;
        _merges[entry.Row.Id] = entry;
        _failedMerges.Remove((source, target));
        _failedMerges.Remove((target, source));
        _unwritten.Add(MetaRows.PutNextMerge(NextMerge));
        _unwritten.Add(MetaRows.Put(entry.Row));
        return entry;
    }

    public void SetPhase(MergeEntry entry, MergePhase phase, string problem)
    {
        entry.Row = entry.Row with { Phase = phase, Problem = problem };
        _unwritten.Add(MetaRows.Put(entry.Row));
    }

    /// <summary>Completes a merge after the target has reported that it took over the source.</summary>
    public void FinishMerge(MergeEntry entry)
    {
        (MergeId id, GroupId source, GroupId target) = (entry.Row.Id, entry.Row.Source, entry.Row.Target);
        _groups.Remove(source);
        _merges.Remove(id);
        _merged[source] = target;
        Durable.Stage(++Revision, new MergedGroup(source, target));
        // If only some of these rows are written, the next controller finishes the merge again.
        _unwritten.Add(MetaRows.Put(Groups[target].Descriptor));
        _unwritten.Add(MetaRows.Put(new MergedGroup(source, target)));
        _unwritten.Add(MetaRows.DeleteGroup(source));
        Boundaries.NoteMerge(source, Groups[target].Descriptor);
        _unwritten.Add(MetaRows.DeleteMerge(id));
    }

    /// <summary>Ends an abandoned merge, leaving both groups as they were.</summary>
    public void EndMerge(MergeEntry entry, TimeSpan now)
    {
        _merges.Remove(entry.Row.Id);
        _failedMerges[(entry.Row.Source, entry.Row.Target)] = (entry.Row.Problem, now);
        // Keeps the controller from retrying the merge at once.
        foreach (GroupId group in new[] { entry.Row.Source, entry.Row.Target })
            if (Groups.TryGetValue(group, out GroupEntry? known)) known.ChangedAt = now;
        _unwritten.Add(MetaRows.DeleteMerge(entry.Row.Id));
    }

    /// <summary>Why a recent merge of the two groups failed, in either direction; null if none did.</summary>
    public string? FailureOfMerge(GroupId left, GroupId right, TimeSpan now)
    {
        foreach ((GroupId, GroupId) pair in new[] { (left, right), (right, left) })
        {
            if (_failedMerges.TryGetValue(pair, out (string Problem, TimeSpan At) failure)
                && now - failure.At < FailureAge)
                return failure.Problem;
        }
        return null;
    }

    public MergeView ViewOf(MergeEntry entry, TimeSpan now)
    {
        GroupEntry? source = Groups.GetValueOrDefault(entry.Row.Source);
        GroupEntry? target = Groups.GetValueOrDefault(entry.Row.Target);
        return new MergeView(source?.Report?.Merges, target?.Report?.Merges,
            source is null ? null : LeaderOf(source, now), target is null ? null : LeaderOf(target, now),
            now - (entry.OrderedAt ?? now), entry.Trouble);
    }

    private void LoadMerges(MetaState state)
    {
        NextMerge = state.NextMerge;
        foreach (PlannedMerge merge in state.Merges.Values) _merges[merge.Id] = new MergeEntry(merge);
        foreach ((GroupId group, GroupId into) in state.Merged)
        {
            _merged[group] = into;
            _groups.Remove(group);
        }
    }
}
