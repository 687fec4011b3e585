using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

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
        var pass = new PlacementPass(model, options);
        var repair = new GroupRepair(pass);
        bool needsRepair = repair.Run();
        // Any other change could delay the stop.
        if (pass.Stopping.Any()) return pass.Decisions;
        new SizeSplits(pass).Run();
        if (!model.IsBalanceOn) return pass.Decisions;
        var byLoad = new LoadBalance(pass);
        // Balancing while replicas are being replaced would move some of them twice.
        if (!needsRepair)
        {
            new SmallMerges(pass).Run();
            var replicas = new ReplicaBalance(pass);
            replicas.RunForZones();
            if (pass.Loads.AreSteady && !byLoad.Run()) new LoadSplits(pass).Run();
            if (!pass.Loads.IsBeingDivided) replicas.RunForSizes();
        }
        new LeaderBalance(pass, options.MaxTransfers - byLoad.Transfers).Run();
        if (pass.Decisions.Count == 0) new NeighbourSpread(pass).Run(options.MaxTransfers);
        return pass.Decisions;
    }

    /// <summary>
    /// The best node for a new replica of the group, replacing the replica on <paramref name="from"/>; null if no node
    /// is suitable.
    /// </summary>
    public static NodeName? FindPlace(ClusterModel model, PlacementOptions options, GroupId group, NodeName? from)
    {
        var pass = new PlacementPass(model, options);
        ModelGroup? found = pass.Groups.FirstOrDefault(g => g.Group == group);
        return found is null ? null : pass.FindPlace(found, from)?.Name;
    }
}
