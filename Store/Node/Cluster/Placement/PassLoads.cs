namespace Orleans.Raft.Node;

/// <summary>Judges the nodes' loads in one pass. Its margins keep noise from causing moves.</summary>
internal sealed class PassLoads
{
    /// <summary>A node with less load is left alone.</summary>
    public const double Busy = 400;

    // A leader also receives each write, and sends it on.
    private const double LeaderShareOfWrite = 0.25;

    // These are shares of the mean.
    private const double Margin = 0.1, LeastGain = 0.05, LeastWork = 0.01;

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(30);

    private readonly PlacementPass _pass;
    private readonly bool _isBusy;

    public PassLoads(PlacementPass pass, ClusterModel model)
    {
        _pass = pass;
        _isBusy = pass.Targets.Any(node => node.Work >= Busy / 2);
        if (!_isBusy) return;
        MeanWork = pass.Targets.Average(node => node.Work);
        Groups = [.. pass.Groups.Where(IsBusy)];
        AreLasting = model.HasLastingLoad;
        AreSteady = AreLasting && !Groups.Any(group => group.Load.IsUnknown || model.Splitting.Contains(group.Group)
            || (group.Leader is null && pass.HasMajority(group, PlacementPass.Voters(group))) || IsArriving(group));
    }

    public double MeanWork { get; }

    /// <summary>The groups whose load matters.</summary>
    public ModelGroup[] Groups { get; } = [];

    public bool AreLasting { get; }

    /// <summary>Whether the load lasts, and it is known where it lies.</summary>
    public bool AreSteady { get; }

    /// <summary>Whether a lasting load has just led to a split. Moves that only even out sizes would add to that peak.</summary>
    public bool IsBeingDivided =>
        AreLasting && Groups.Any(group => group.SplitCause == SplitCause.Load && group.UnchangedFor < SettlingTime);

    /// <summary>The nodes that should give work away, the busiest first.</summary>
    public IEnumerable<PassNode> Overloaded => _pass.Targets
        .Where(node => node.Load >= Busy && node.Work > MeanWork * (1 + Margin)).OrderByDescending(node => node.Work);

    private double Harmless => Math.Max(Busy * (1 - Margin / 2), MeanWork * (1 + Margin / 2));

    public static double OfLeading(ModelGroup group) => group.Load.Reads + (LeaderShareOfWrite * group.Load.Writes);

    /// <summary>The work that moves with a replica. The leadership follows it in a later pass.</summary>
    public static double OfReplica(ModelGroup group, PassNode node) =>
        group.Load.Writes + (group.Leader == node.Name ? OfLeading(group) : 0);

    public bool IsBusy(ModelGroup group) => _isBusy && !group.IsMeta && Matters(group.Load.Total);

    /// <summary>Whether both nodes would end clearly below the work that the first has now.</summary>
    public bool Helps(double work, PassNode from, PassNode to) =>
        Matters(work) && to.Work + work <= from.Work - (LeastGain * Math.Max(MeanWork, work));

    /// <summary>Whether a step for even counts or bytes may shift this work without being undone for load.</summary>
    public bool Allows(ModelGroup group, double work, PassNode from, PassNode to) => !_isBusy
        || (!group.Load.IsUnknown && !MayAwaitLeader(group)
            && (!Matters(2 * work) || to.Work + work <= Harmless || Helps(work, from, to)));

    /// <summary>A replica that was moved for its reads looks idle until the next steady pass lets it lead.</summary>
    private bool MayAwaitLeader(ModelGroup group) => AreLasting && !AreSteady && Matters(group.Load.Reads);

    private bool Matters(double work) => work >= LeastWork * MeanWork;

    /// <summary>In the last steps of a move, a third node may lead for a moment.</summary>
    private static bool IsArriving(ModelGroup group) => group.Move is { } move && group.Descriptor.Replicas
        .Any(replica => replica.Node == move.To && PlacementPass.IsCaughtUp(group, replica));
}
