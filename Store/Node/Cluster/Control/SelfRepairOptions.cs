namespace Orleans.Raft.KeyValue;

/// <summary>How a cluster follows a platform that stops and replaces its nodes. The same on every node.</summary>
public sealed record SelfRepairOptions
{
    /// <summary>
    /// Replaces <see cref="PlacementOptions.GoneAfter"/>, if that is longer, for a node that has said that it stops.
    /// A restart within this time copies no data. Default 40 s.
    /// </summary>
    public TimeSpan GoneAfterStop { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>
    /// A node that has been unheard for this long, and has no replica left, is removed from the cluster. Its directory
    /// is refused from then on. A node whose place a new one has taken is removed after <see cref="GoneAfterStop"/>.
    /// Null for never. Default 1 day.
    /// </summary>
    public TimeSpan? ForgetAfter { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Whether a known node that returns with an empty disk is refilled, as long as every group has its majority. If
    /// false, it is refused until an administrator replaces it. Default true.
    /// </summary>
    public bool RefillsEmptyDisks { get; init; } = true;

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (GoneAfterStop <= TimeSpan.Zero) problems.Add($"GoneAfterStop is {GoneAfterStop}; it must be positive.");
        if (ForgetAfter <= TimeSpan.Zero) problems.Add($"ForgetAfter is {ForgetAfter}; it must be positive or null.");
        return problems;
    }
}
