using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Takes work from the busiest nodes: leaders first, because that copies nothing, and then replicas.</summary>
internal sealed class LoadBalance(PlacementPass pass)
{
    private bool _hasFound;

    public int Transfers { get; private set; }

    /// <returns>Whether any step helps, even one that has to wait.</returns>
    public bool Run()
    {
        while (pass.Loads.Overloaded.Any(node => TryTransfer(node) || TryMove(node)))
        {
        }
        return _hasFound;
    }

    /// <summary>The nodes that could take a replica of the group off this one.</summary>
    public static IEnumerable<PassNode> Takers(PlacementPass pass, ModelGroup group, PassNode from) =>
        pass.Targets.Where(to => to.HasSpareSpace && !pass.IsSlow(to) && to.Name != group.GaveUpOn
            && pass.CanMove(group, from, to));

    private bool TryTransfer(PassNode from)
    {
        Step? best = Rank(from, MovableOn(from).Where(group => group.Leader == from.Name)
            .SelectMany(pass.Successors, (group, to) => new Step(group, to, PassLoads.OfLeading(group))))
            .FirstOrDefault();
        if (best is null || Transfers == pass.Options.MaxTransfers) return false;
        pass.Transfer(best.Group, best.To, Reason(from, best.To));
        Transfers++;
        return true;
    }

    private bool TryMove(PassNode from)
    {
        Step? best = Rank(from, MovableOn(from).SelectMany(group => Takers(pass, group, from),
                (group, to) => new Step(group, to, PassLoads.OfReplica(group, from))))
            .Find(step => pass.HasRoom(step.Group, step.To));
        if (best is not null) pass.Move(best.Group, from.Name, best.To, Reason(from, best.To));
        return best is not null;
    }

    private IEnumerable<ModelGroup> MovableOn(PassNode node) =>
        pass.Loads.Groups.Where(group => PlacementPass.HasMemberOn(group, node.Name) && pass.IsMovable(group));

    /// <summary>The steps that help, by how much they lower the sum of the squares of the nodes' work.</summary>
    private List<Step> Rank(PassNode from, IEnumerable<Step> steps)
    {
        List<Step> ranked = [.. steps.Where(step => pass.Loads.Helps(step.Work, from, step.To))
            .OrderByDescending(step => step.Work * (from.Work - step.To.Work - step.Work))];
        _hasFound |= ranked.Count > 0;
        return ranked;
    }

    private static string Reason(PassNode from, PassNode to) => $"{from.Name} has more load than {to.Name}";

    private sealed record Step(ModelGroup Group, PassNode To, double Work);
}
