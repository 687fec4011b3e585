using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Decides where replicas and leaders should be, as a pure function of the model. It first finishes changes under way,
/// then repairs groups, then splits or merges them. Only then does it balance zones, load, replica counts, bytes,
/// leader counts, and the leaders of neighbouring groups.
/// </summary>
/// <remarks>
/// Balancing converges. There are six measures, in this order: the zones that groups lack, and the sums of squares of
/// the nodes' work beyond the margin, of their replicas, of their bytes, of their leaders, and of their leaders among
/// neighbours. Every balancing step lowers one measure and raises no earlier one.
/// </remarks>
internal static class PlacementController
{
    /// <summary>Returns the next decisions; empty if there is nothing to do.</summary>
    public static IReadOnlyList<Decision> Decide(ClusterModel model, PlacementOptions options)
    {
        var round = new PlacementRound(model, options);
        var repair = new GroupRepair(round);
        bool needsRepair = repair.Run();
        // Any other change could delay the stop.
        if (round.Stopping.Any()) return round.Decisions;
        new SizeSplits(round).Run();
        if (!model.IsBalanceOn) return round.Decisions;
        var byLoad = new LoadBalance(round);
        // Balancing while replicas are being replaced would move some of them twice.
        if (!needsRepair)
        {
            new SmallMerges(round).Run();
            var replicas = new ReplicaBalance(round);
            replicas.RunForZones();
            if (round.Loads.AreSteady && !byLoad.Run()) new LoadSplits(round).Run();
            if (!round.Loads.IsBeingDivided) replicas.RunForSizes();
        }
        new LeaderBalance(round, options.MaxTransfers - byLoad.Transfers).Run();
        if (round.Decisions.Count == 0) new NeighbourSpread(round).Run(options.MaxTransfers);
        return round.Decisions;
    }

    /// <summary>
    /// The best node for a new replica of the group, replacing the replica on <paramref name="from"/>; null if no node
    /// is suitable.
    /// </summary>
    public static NodeName? FindPlace(ClusterModel model, PlacementOptions options, GroupId group, NodeName? from)
    {
        var round = new PlacementRound(model, options);
        ModelGroup? found = round.Groups.FirstOrDefault(g => g.Group == group);
        return found is null ? null : round.FindPlace(found, from)?.Name;
    }
}
