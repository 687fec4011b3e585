using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Adding groups where the load and the data are.</content>
internal sealed partial class AdministrationServer
{
    /// <summary>After this time a split no longer counts, and another heavy group may be split instead.</summary>
    private static readonly TimeSpan SlowestSplit = TimeSpan.FromMinutes(1);

    private AdministrationAnswer Grow(GrowGroupsRequest request)
    {
        GroupEntry[] groups = [.. Groups()];
        int have = groups.Length;
        if (request.Target > GroupLimits.MaxGroups) return Refused(TooMany());
        if (have >= request.Target) return Done($"{have} groups");
        // An order that failed long ago must not shorten the wait for a new one.
        foreach (GroupEntry group in groups)
            if (!request.IsRepeat && now - group.SplitOrderedAt >= SlowestSplit) group.SplitOrderedAt = null;
        AdministrationAnswer progress = UnderWay($"{have} of {request.Target} groups");
        if (registry.IsListening(now)) return progress;
        // The groups in a gap have been split off, and cannot be counted until they report.
        if (!registry.CoversAllKeys()) return UnderWay($"{progress.Text}; waiting for a new group's leader");
        // Count the splits already requested. Otherwise a retry could pick additional groups.
        HashSet<GroupId> underWay = [.. registry.Splitting(now), .. splits.Keys,
            .. groups.Where(group => now - group.SplitOrderedAt < SlowestSplit).Select(group => group.Descriptor.Group)];
        (GroupEntry Group, byte[]? Key, bool MustWait)[] next = FindHeaviest(groups);
        if (next is []) next = [.. DivideEmpty(groups)];
        foreach ((GroupEntry group, byte[]? key, bool mustWait) in next)
        {
            GroupId id = group.Descriptor.Group;
            // An overdue order is repeated. Both orders name the same range version, so at most one succeeds.
            bool isWanted = have + underWay.Count < request.Target || underWay.Contains(id);
            if (isWanted && !mustWait && Obstacle(group) is null && splits.TryAdd(id, key)) underWay.Add(id);
        }
        return underWay.Count > 0 || next is not []
            ? progress
            : Refused($"There are {have} groups, and none of them can be divided: they hold at most one key, and their "
                + "ranges have no key in the middle.");
    }

    /// <summary>
    /// Weighs each group by its shares of the load and of the data. Returns those that clearly outweigh a half of the
    /// heaviest; the others wait until that one has been divided.
    /// </summary>
    private static (GroupEntry, byte[]?, bool)[] FindHeaviest(GroupEntry[] groups)
    {
        const double LeastWeight = 2.0 / 3;
        double allBytes = Math.Max(1, groups.Sum(group => group.Report?.Bytes ?? 0));
        double allLoad = groups.Sum(group => group.Load.Current.Total);
        var weighed = groups.Select(group =>
        {
            GroupLoad load = group.Load.Current;
            bool counts = allLoad >= PassLoads.Busy && (load.IsUnknown || load.Advice.SplitKey is not null);
            double ofLoad = counts ? load.Total / allLoad : 0;
            // Fewer rows may all have the same key.
            double ofBytes = group.Report is { Keys: > IRows.Families } report ? report.Bytes / allBytes : 0;
            bool isByLoad = ofLoad > ofBytes / 2;
            return (Group: group, Weight: ofLoad + ofBytes, Key: isByLoad ? load.Advice.SplitKey : null,
                MustWait: isByLoad && load.Advice.SplitKey is null);
        }).OrderByDescending(one => one.Weight).ToList();
        return [.. weighed.TakeWhile(one => one.Weight > LeastWeight * weighed[0].Weight)
            .Select(one => (one.Group, one.Key, one.MustWait))];
    }

    /// <summary>A group with fewer than two keys is split in the middle of its range.</summary>
    private static IEnumerable<(GroupEntry, byte[]?, bool)> DivideEmpty(GroupEntry[] groups) =>
        from entry in groups
        let hasKeys = entry.Report is { Keys: > 1 }
        let key = hasKeys ? null : KeySpace.Middle(entry.Descriptor.Start, entry.Descriptor.End)
        where hasKeys || key is not null
        orderby entry.Report?.Bytes ?? 0 descending, entry.Descriptor.Group
        select (entry, key, false);
}
