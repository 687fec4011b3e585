namespace Orleans.Raft.KeyValue;

/// <summary>Takes work from the busiest nodes: leaders first, because that copies nothing, and then replicas.</summary>
internal sealed class LoadBalance(PlacementRound round)
{
    private bool _hasFound;

    public int Transfers { get; private set; }

    /// <returns>Whether any step helps, even one that has to wait.</returns>
    public bool Run()
    {
        while (round.Loads.Overloaded.Any(node => TryTransfer(node) || TryMove(node)))
        {
        }
        return _hasFound;
    }

    /// <summary>The nodes that could take a replica of the group off this one.</summary>
    public static IEnumerable<RoundNode> Takers(PlacementRound round, ModelGroup group, RoundNode from) =>
        round.Targets.Where(to => to.HasSpareSpace && !round.IsSlow(to) && to.Name != group.GaveUpOn && round.CanMove(group, from, to));

    private bool TryTransfer(RoundNode from)
    {
        Step? best = Rank(from, MovableOn(from).Where(group => group.Leader == from.Name)
            .SelectMany(round.Successors, (group, to) => new Step(group, to, RoundLoads.OfLeading(group))))
            .FirstOrDefault();
        if (best is null || Transfers == round.Options.MaxTransfers) return false;
        round.Transfer(best.Group, best.To, Reason(from, best.To));
        Transfers++;
        return true;
    }

    private bool TryMove(RoundNode from)
    {
        Step? best = Rank(from, MovableOn(from).SelectMany(group => Takers(round, group, from),
                (group, to) => new Step(group, to, RoundLoads.OfReplica(group, from))))
            .Find(step => round.HasRoom(step.Group, step.To));
        if (best is not null) round.Move(best.Group, from.Name, best.To, Reason(from, best.To));
        return best is not null;
    }

    private IEnumerable<ModelGroup> MovableOn(RoundNode node) =>
        round.Loads.Groups.Where(group => PlacementRound.HasMemberOn(group, node.Name) && round.IsMovable(group));

    /// <summary>The steps that help, by how much they lower the sum of the squares of the nodes' work.</summary>
    private List<Step> Rank(RoundNode from, IEnumerable<Step> steps)
    {
        List<Step> ranked = [.. steps.Where(step => round.Loads.Helps(step.Work, from, step.To))
            .OrderByDescending(step => step.Work * (from.Work - step.To.Work - step.Work))];
        _hasFound |= ranked.Count > 0;
        return ranked;
    }

    private static string Reason(RoundNode from, RoundNode to) => $"{from.Name} has more load than {to.Name}";

    private sealed record Step(ModelGroup Group, RoundNode To, double Work);
}
