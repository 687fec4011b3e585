namespace Orleans.Raft.KeyValue;

/// <summary>Settings of the cluster's controller. They must be the same on every node.</summary>
public sealed record ControllerOptions
{
    /// <summary>
    /// How often a node reports to the controller. A node also reports immediately after a change. Default 1 s.
    /// </summary>
    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How often the controller makes decisions. It runs sooner after a change. Default 1 s.</summary>
    public TimeSpan DecisionInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Whether load balancing is initially on. An administrator can change this later. Default true.</summary>
    public bool IsBalanceOn { get; init; } = true;

    /// <summary>
    /// How long an upgraded cluster keeps the formats of the previous version, so that it can go back. Only the time
    /// during which all nodes run the new version counts. Default 1 day.
    /// </summary>
    public TimeSpan KeepFormatsFor { get; init; } = TimeSpan.FromDays(1);

    public PlacementOptions Placement { get; init; } = new();

    /// <summary>
    /// Lets the cluster agree on stops, and replace and forget nodes by itself. Default null: an administrator does
    /// that. <c>UseOrleansRaft</c> and the <c>Silo</c> program set it.
    /// </summary>
    public SelfRepairOptions? SelfRepair { get; init; }

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (ReportInterval <= TimeSpan.Zero) problems.Add($"ReportInterval is {ReportInterval}; it must be positive.");
        if (DecisionInterval <= TimeSpan.Zero)
            problems.Add($"DecisionInterval is {DecisionInterval}; it must be positive.");
        if (KeepFormatsFor < TimeSpan.Zero) problems.Add($"KeepFormatsFor is {KeepFormatsFor}; it must be 0 or more.");
        if (Placement.SuspectAfter < ReportInterval * 2)
            problems.Add($"SuspectAfter is {Placement.SuspectAfter}; it must be at least two ReportIntervals.");
        problems.AddRange(Placement.Validate());
        problems.AddRange(SelfRepair?.Validate() ?? []);
        return problems;
    }
}
