using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Finds the changes that make the meta group's rows agree with what is left of the cluster.</summary>
internal sealed class MetaRepair
{
    private const string Reason = "a recovery interrupted it";

    private readonly ClusterRemains _remains;
    private readonly List<WriteOperation> _rows = [];
    private readonly HashSet<GroupId> _ended = [];

    private MetaRepair(ClusterRemains remains) => _remains = remains;

    private MetaState Meta => _remains.Meta;

    private bool IsMetaAlive => _remains.IsAlive(GroupId.Meta);

    /// <summary>Empty if the meta group has a majority and is up to date.</summary>
    public static MetaRow[] FindRows(ClusterRemains remains)
    {
        var repair = new MetaRepair(remains);
        repair.RemoveExpelledNodes();
        repair.EndReplacedGroups();
        if (repair.IsMetaAlive) repair.EndMergesOfEndedGroups();
        else repair.MakeUpForLostRows();
        return [.. repair._rows.Select(row => new MetaRow(row.Key.ToArray(), row.Value?.ToArray()))];
    }

    private void RemoveExpelledNodes()
    {
        foreach (NodeRow row in Meta.Nodes.Values.Where(row => row.Intent != NodeIntent.Removed))
        {
            if (_remains.Expelled.Contains(new FormationNode(row.Name, row.Store)))
                _rows.Add(MetaRows.Put(row with { Intent = NodeIntent.Removed }));
        }
    }

    /// <summary>
    /// Marks a group as merged if other groups now serve its keys, so that the controller deletes its replicas.
    /// </summary>
    private void EndReplacedGroups()
    {
        foreach (GroupId group in Meta.Groups.Keys.Union(_remains.Copies.Select(copies => copies.Key))
            .Union(_remains.Surveys.SelectMany(survey => survey.Failed))
            .Except(_remains.Owners.Groups.Select(owner => owner.Group)).Except(Meta.Merged.Keys))
        {
            if (group == GroupId.Meta || FindHeir(group) is not { } heir) continue;
            _ended.Add(group);
            if (group.Value >= Meta.NextGroup) _rows.Add(MetaRows.PutNextGroup(_remains.UnusedGroup));
            _rows.Add(MetaRows.Put(new MergedGroup(group, heir)));
            _rows.Add(MetaRows.DeleteGroup(group));
            _rows.Add(MetaRows.DeleteMove(group));
        }
    }

    /// <summary>
    /// For a group that no longer owns any keys, finds the group to record as its successor. Null if the old group
    /// cannot safely be deleted.
    /// </summary>
    private GroupId? FindHeir(GroupId group)
    {
        GroupCopy? copy = _remains.Best.GetValueOrDefault(group);
        if ((copy?.Descriptor ?? Meta.Groups.GetValueOrDefault(group)) is not { } range)
        {
            // Only empty replicas of the group exist. They are left over from a lost split or an interrupted recovery,
            // unless a working controller has just ordered the split that creates the group.
            bool isLeftOver = !IsMetaAlive || group.Value >= Meta.NextGroup + (ClusterRemains.GroupJump / 2)
                || (group.Value < Meta.NextGroup && !Meta.Splits.ContainsKey(group));
            return isLeftOver ? _remains.Owners.Groups[0].Group : null;
        }
        // The controller finishes a merge of two working groups by itself.
        if (IsMetaAlive && Meta.Merges.Values.Any(merge => merge.Source == group && _remains.IsAlive(merge.Target))
            && _remains.IsAlive(group)) return null;
        GroupId[] heirs = [.. _remains.Owners.Groups.Where(owner => owner.Overlaps(range.Start, range.End))
            .Select(owner => owner.Group)];
        return heirs.All(heir => heir != GroupId.Meta && _remains.IsAlive(heir)
            && _remains.Best[heir].Descriptor.RangeVersion > range.RangeVersion) ? heirs[0] : null;
    }

    private void EndMergesOfEndedGroups()
    {
        foreach (PlannedMerge merge in Meta.Merges.Values)
        {
            if (!_ended.Contains(merge.Source) && !_ended.Contains(merge.Target)) continue;
            if (!_remains.IsAlive(merge.Target)) _rows.Add(MetaRows.DeleteMerge(merge.Id));
            else if (merge.Phase == MergePhase.Running)
                _rows.Add(MetaRows.Put(merge with { Phase = MergePhase.Abandoning, Problem = Reason }));
        }
    }

    /// <summary>
    /// Repairs a copy of the meta group that may have missed node joins, splits and merge steps. The controller learns
    /// everything else from the leaders' reports.
    /// </summary>
    private void MakeUpForLostRows()
    {
        _rows.Add(MetaRows.PutNextGroup(_remains.UnusedGroup));
        _rows.Add(MetaRows.PutNextMerge(_remains.Counter));
        _rows.Add(MetaRows.PutLevel(Math.Max(Meta.Level, FeatureLevel.Versions)));
        foreach (FormationNode node in _remains.Surveys.Select(survey => survey.Node))
        {
            if (Meta.Nodes.GetValueOrDefault(node.Name)?.Store != node.Store)
                _rows.Add(MetaRows.Put(new NodeRow(node.Name, node.Store, "", NodeIntent.Member)));
        }
        _rows.AddRange(Meta.Merges.Keys.Select(MetaRows.DeleteMerge));
        foreach (GroupCopy copy in _remains.Best.Values.Where(copy => _remains.IsAlive(copy.Group)))
        {
            if (copy.Merges.Incoming != default) Abandon(copy.Merges.Incoming, copy.MergePartner, copy.Group);
            if (copy.Merges.Frozen != default && _remains.Owners.Find(copy.Group) is not null)
                Abandon(copy.Merges.Frozen, copy.Group, copy.MergePartner);
        }
    }

    private void Abandon(MergeId merge, GroupId source, GroupId target)
    {
        bool hasMovedOn = _remains.Best.GetValueOrDefault(target)?.Merges.Last > merge;
        _rows.Add(MetaRows.Put(new PlannedMerge(merge, source, target, RangeVersion: 0, IsAsked: false, Reason,
            hasMovedOn ? MergePhase.Abandoned : MergePhase.Abandoning, Reason)));
    }
}
