using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Splits a group if an idle node or core could take a part of it. Small batches are dear, so the aim is as few
/// busy groups as use all nodes.
/// </summary>
internal sealed class LoadSplits(PlacementPass pass)
{
    // These are shares of the nodes' mean.
    private const double Margin = 0.22, MarginBesideIdle = 0.15, Idle = 0.5, LeastGroup = 0.2;
    private const int MostShownKeyBytes = 160;

    /// <summary>
    /// For each replica, the nodes that spanning commits need to beat one group. That is more than <see cref="GroupLoad.SpanningCost"/>,
    /// because the nodes without a replica already run most of the grains.
    /// </summary>
    private const double NodesForSpanning = 5;

    public void Run()
    {
        // A move that is under way may make the next one possible.
        if (!pass.Options.SplitsToShareLoad || pass.Loads.Groups.Any(pass.IsChanging)) return;
        int room = GroupLimits.MaxGroups - pass.Groups.Count(group => !group.IsMeta)
            - pass.Decisions.Count(decision => decision is SplitDecision);
        List<ModelGroup> split = [];
        foreach ((ModelGroup group, PassNode node) in FindWanted())
        {
            if (split.Count >= room || KeyFor(group.Load.Advice) is not { } key || !pass.IsMovable(group)
                || split.Exists(other => PlacementPass.HasMemberOn(other, node.Name))) continue;
            string reason = group.Load.NeedsCore
                ? $"it fills a core of {node.Name}, which has idle ones"
                : $"other nodes can then share the load of {node.Name}";
            pass.Take(new SplitDecision(group.Group, group.Descriptor.RangeVersion, key, reason)
                { Cause = SplitCause.Load });
            split.Add(group);
        }
    }

    /// <summary>Names the groups that are too busy, but that no split would relieve.</summary>
    public IEnumerable<string> DescribeUseless() =>
        from busy in FindWanted().Select(wanted => wanted.Group).Concat(pass.Loads.Groups.Where(HasHotKey))
            .DistinctBy(one => one.Group)
        let why = WhyUseless(busy.Load.Advice)
        where why is not null && KeyFor(busy.Load.Advice) is null
        select $"{busy.Group}: a split cannot spread its load, because {why}";

    /// <summary>Commits that span groups pay off if all nodes together can do more of them than one group's nodes do now.</summary>
    private byte[]? KeyFor(SplitAdvice advice) => advice is { Verdict: SplitVerdict.SpanningCommits, SpanningTenths: > 0 and var tenths }
        && pass.Targets.Count > pass.Options.ReplicaCount * double.Lerp(1, NodesForSpanning, tenths / 10.0)
            ? advice.Key
            : advice.SplitKey;

    private bool HasHotKey(ModelGroup group) =>
        pass.Loads.AreLasting && group.Load is { Total: >= PassLoads.Busy, Advice.Verdict: SplitVerdict.HotKey };

    private IEnumerable<(ModelGroup Group, PassNode Node)> FindWanted()
    {
        if (!pass.Loads.AreLasting) yield break;
        ModelGroup[] groups = [.. pass.Loads.Groups.OrderByDescending(group => group.Load.Total)];
        foreach (ModelGroup group in groups)
        {
            if (group is { Load: { NeedsCore: true, Total: >= PassLoads.Busy }, Leader: { } leader })
                yield return (group, pass.Node(leader));
        }
        // That a leader works more than its followers is no reason to split.
        double mean = pass.Targets.Average(node => node.Load);
        double least = Math.Max(LeastGroup * mean, 4 * GroupLoad.Quiet);
        // Once all nodes work, evening them out takes many small groups, which can cost more than it gains.
        double margin = pass.Targets.Any(node => node.Load < Idle * mean) ? MarginBesideIdle : Margin;
        foreach (PassNode node in pass.Loads.Overloaded.Where(node => node.Load > mean * (1 + margin)))
        {
            foreach (ModelGroup group in groups)
            {
                // If a half is too much for every other node, the next split makes a smaller part.
                if (PassLoads.OfReplica(group, node) >= least
                    && LoadBalance.Takers(pass, group, node).Any(to => pass.Loads.Helps(least / 2, node, to)))
                    yield return (group, node);
            }
        }
    }

    private static string? WhyUseless(SplitAdvice advice) => advice switch
    {
        (SplitVerdict.HotKey, { } key) => StateSplits.FindGrain(key) is { } grain
            ? $"most requests are for the grain {grain}"
            : $"most requests are for the key {string.Concat(key.Take(MostShownKeyBytes).Select(Show))}",
        (SplitVerdict.AscendingKeys, _) => "its keys are used in ascending or descending order",
        (SplitVerdict.SpanningCommits, _) => "too many commits would span both groups",
        _ => null,
    };

    private static string Show(byte part) =>
        (char)part is > ' ' and <= '~' and not '\\' ? $"{(char)part}" : $"\\x{part:x2}";
}
