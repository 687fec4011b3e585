namespace Orleans.Raft.Node;

/// <summary>Takes work from the busiest nodes: leaders first, because that copies nothing, and then replicas.</summary>
internal sealed class LoadBalance(PlacementPass pass)
{
    private bool _hasFound;

    public int Transfers { get; private set; }

    /// <returns>Whether any step helps, even one that has to wait.</returns>
    public bool Run()
    {
        // Each step changes the loads, so the search begins again with the node that is busiest then.
        while (TryTakeStep()) continue;
        return _hasFound;
    }

    /// <summary>The nodes that could take a replica of the group off this one.</summary>
    public static IEnumerable<PassNode> Takers(PlacementPass pass, ModelGroup group, PassNode from) =>
        pass.Targets.Where(to => to.HasSpareSpace && !pass.IsSlow(to) && to.Name != group.GaveUpOn
            && pass.CanMove(group, from, to));

    /// <summary>Relieves the busiest node that can be relieved, by one leader or one replica.</summary>
    private bool TryTakeStep()
    {
        foreach (PassNode node in pass.Loads.Overloaded)
        {
            if (TryTransfer(node)) return true;
            if (TryMove(node)) return true;
        }
        return false;
    }

    private bool TryTransfer(PassNode from)
    {
        IEnumerable<Step> steps = MovableOn(from).Where(group => group.Leader == from.Name)
            .SelectMany(pass.Successors, (group, to) => new Step(group, to, PassLoads.OfLeading(group)));
        if (Rank(from, steps) is not [Step best, ..]) return false;

        _hasFound = true;
        if (Transfers == pass.Options.MaxTransfers) return false;
        pass.Transfer(best.Group, best.To, Reason(from, best.To));
        Transfers++;
        return true;
    }

    private bool TryMove(PassNode from)
    {
        IEnumerable<Step> steps = MovableOn(from).SelectMany(
            group => Takers(pass, group, from),
            (group, to) => new Step(group, to, PassLoads.OfReplica(group, from)));
        List<Step> helpful = Rank(from, steps);
        if (helpful.Count > 0) _hasFound = true;

        Step? best = helpful.Find(step => pass.HasRoom(step.Group, step.To));
        if (best is null) return false;
        pass.Move(best.Group, from.Name, best.To, Reason(from, best.To));
        return true;
    }

    private IEnumerable<ModelGroup> MovableOn(PassNode node) =>
        pass.Loads.Groups.Where(group => PlacementPass.HasMemberOn(group, node.Name) && pass.IsMovable(group));

    /// <summary>The steps that help, by how much they lower the sum of the squares of the nodes' work.</summary>
    private List<Step> Rank(PassNode from, IEnumerable<Step> steps) =>
    [
        .. steps.Where(step => pass.Loads.Helps(step.Work, from, step.To))
            .OrderByDescending(step => step.Work * (from.Work - step.To.Work - step.Work)),
    ];

    private static string Reason(PassNode from, PassNode to) => $"{from.Name} has more load than {to.Name}";

    private sealed record Step(ModelGroup Group, PassNode To, double Work);
}
