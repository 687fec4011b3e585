namespace Orleans.Raft.KeyValue;

/// <summary>The controller's goals, and its limits on simultaneous changes.</summary>
public sealed record PlacementOptions
{
    /// <summary>Each busy group costs entries and ticks. A larger one than this would take minutes to copy.</summary>
    private const long MinSplitBytesOnDisk = 256 << 20, MaxSplitBytesOnDisk = 2L << 30;

    /// <summary>With so many full groups for each node, the nodes can still be balanced.</summary>
    private const int GroupsPerNode = 4;

    private const int DefaultMaxMoves = 4;

    private const double DefaultSplitOperationsPerSecond = 100_000;

    private OptionalSetting<long> _splitBytes, _mergeBytes;
    private OptionalSetting<int> _maxMoves;
    private OptionalSetting<double> _splitOperationsPerSecond;

    /// <summary>
    /// Replicas that each group should have, 1 to 9; fewer while there are not enough nodes. Default 3.
    /// </summary>
    public int ReplicaCount { get; init; } = FormationPlan.ReplicationFactor;

    /// <summary>A node that has not reported for this long gets no new replicas or leaders. Default 5 s.</summary>
    public TimeSpan SuspectAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The replicas of a node that has not reported for this long are replaced. Default 10 min.</summary>
    public TimeSpan GoneAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// A new replica that has not caught up within this time is removed, and another node is tried. Default 10 min.
    /// </summary>
    public TimeSpan CatchUpWithin { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// A merge that takes longer is given up, because one group's keys are unavailable while it runs. Default 30 s.
    /// </summary>
    public TimeSpan MergeWithin { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The maximum number of replicas that move at the same time. Default 4. If it is not set, a cluster
    /// of over nine nodes uses half their number.</summary>
    public int MaxMoves
    {
        get => _maxMoves.Get(this, DefaultMaxMoves);
        init => _maxMoves.Set(this, value, DefaultMaxMoves);
    }

    /// <summary>
    /// The maximum number of moving replicas that one node receives or, as their leader, sends. Default 4.
    /// </summary>
    public int MaxMovesPerNode { get; init; } = 4;

    /// <summary>The maximum number of leadership transfers in one pass of decisions. Default 8.</summary>
    public int MaxTransfers { get; init; } = 8;

    /// <summary>
    /// A group is split when its keys and values exceed this many bytes. Default 64 MiB. If it is not set, a cluster
    /// whose nodes all keep their rows on disk uses a quarter of its bytes for each node, but 256 MiB to 2 GiB.
    /// </summary>
    public long SplitBytes
    {
        get => _splitBytes.Get(this, GroupLimits.SplitBytesInMemory);
        init => _splitBytes.Set(this, value, GroupLimits.SplitBytesInMemory);
    }

    /// <summary>
    /// A group with more operations per second is split near the median key of its recent requests. A read counts as a
    /// quarter of an operation. Default 100,000. If it is not set, a less busy group is split too when that lets idle
    /// nodes or cores share its work.
    /// </summary>
    public double SplitOperationsPerSecond
    {
        get => _splitOperationsPerSecond.Get(this, DefaultSplitOperationsPerSecond);
        init => _splitOperationsPerSecond.Set(this, value, DefaultSplitOperationsPerSecond);
    }

    /// <summary>
    /// Two neighbouring groups are merged if their keys and values total fewer bytes than this, and the smaller group
    /// is within the size limit of a merge. At most half of <see cref="SplitBytes"/>. By default it is not set,
    /// and reads as 0. Groups that were split for load also merge once they are quiet, and those split for size once
    /// they are empty, unless this is set to 0.
    /// </summary>
    public long MergeBytes
    {
        get => _mergeBytes.Get(this, 0);
        init => _mergeBytes.Set(this, value, 0);
    }

    /// <summary>
    /// The fraction by which the fullest node's bytes may exceed the emptiest node's before replicas are moved. Default
    /// 0.2.
    /// </summary>
    public double ImbalanceTolerated { get; init; } = 0.2;

    /// <summary>A difference between nodes of up to this many bytes never causes a move. Default 1 MiB.</summary>
    public long ImbalanceBytesTolerated { get; init; } = 1 << 20;

    internal bool SplitsToShareLoad => _splitOperationsPerSecond.Given is null;

    internal bool ForbidsMerges => _mergeBytes.Given == 0;

    /// <summary>How long groups must be quiet, or empty, before they merge unasked. Tests shorten it.</summary>
    internal TimeSpan MergeQuietAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Returns a message for each problem with these options; empty if they are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (ReplicaCount is < 1 or > FormationPlan.MaxReplicationFactor)
            problems.Add($"ReplicaCount is {ReplicaCount}; it must be 1 to {FormationPlan.MaxReplicationFactor}.");
        if (SuspectAfter <= TimeSpan.Zero) problems.Add($"SuspectAfter is {SuspectAfter}; it must be positive.");
        if (GoneAfter < SuspectAfter)
            problems.Add($"GoneAfter is {GoneAfter}; it must be at least SuspectAfter ({SuspectAfter}).");
        if (CatchUpWithin <= TimeSpan.Zero) problems.Add($"CatchUpWithin is {CatchUpWithin}; it must be positive.");
        if (MergeWithin <= TimeSpan.Zero) problems.Add($"MergeWithin is {MergeWithin}; it must be positive.");
        if (MaxMoves < 1) problems.Add($"MaxMoves is {MaxMoves}; it must be at least 1.");
        if (MaxMovesPerNode < 1) problems.Add($"MaxMovesPerNode is {MaxMovesPerNode}; it must be at least 1.");
        if (MaxTransfers < 1) problems.Add($"MaxTransfers is {MaxTransfers}; it must be at least 1.");
        if (SplitBytes < 1) problems.Add($"SplitBytes is {SplitBytes}; it must be at least 1.");
        if (MergeBytes < 0 || MergeBytes > SplitBytes / 2)
            problems.Add($"MergeBytes is {MergeBytes}; it must be 0 to half of SplitBytes ({SplitBytes / 2}).");
        if (!(SplitOperationsPerSecond > 0))
            problems.Add($"SplitOperationsPerSecond is {SplitOperationsPerSecond}; it must be positive.");
        if (!(ImbalanceTolerated > 0))
            problems.Add($"ImbalanceTolerated is {ImbalanceTolerated}; it must be positive.");
        if (ImbalanceBytesTolerated < 0)
            problems.Add($"ImbalanceBytesTolerated is {ImbalanceBytesTolerated}; it must not be negative.");
        return problems;
    }

    /// <summary>These options for a cluster whose nodes all keep their rows on disk.</summary>
    /// <param name="storeBytes">The size of all groups, each counted once.</param>
    internal PlacementOptions OnDisk(long storeBytes = 0, int nodes = 1) => this with
    {
        SplitBytes = _splitBytes.Given ?? Math.Clamp(storeBytes / (GroupsPerNode * nodes), MinSplitBytesOnDisk, MaxSplitBytesOnDisk),
    };

    internal PlacementOptions ForNodes(int nodes) => this with { MaxMoves = _maxMoves.Given ?? Math.Max(DefaultMaxMoves, nodes / 2) };
}
