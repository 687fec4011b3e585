namespace Orleans.Raft.Migration;

/// <summary>How <see cref="GrainStateMove"/> copies.</summary>
public sealed class CopyOptions
{
    /// <summary>Whether to compare only, and write nothing.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>How many states are copied at once: 1 to 10,000. Default 64.</summary>
    public int Parallelism { get; init; } = 64;

    /// <summary>Gets a report after every few thousand states.</summary>
    public IProgress<CopyReport>? Progress { get; init; }

    /// <summary>
    /// Names the grains that an unclear state belongs to. Return none to leave the state behind, or null to report it
    /// as a problem. Several threads call this at once.
    /// </summary>
    public Func<UnclearState, IEnumerable<GrainId>?>? Choose { get; init; }

    internal List<(Type Grain, Type State, string Name)> MoreStates { get; } = [];

    /// <summary>Names a state that no constructor or base class shows, or one of a generic grain class.</summary>
    public CopyOptions AddState<TGrainClass, TState>(string stateName) where TGrainClass : class
    {
        ArgumentNullException.ThrowIfNull(stateName);
        MoreStates.Add((typeof(TGrainClass), typeof(TState), stateName));
        return this;
    }
}

/// <summary>A stored state that does not show which grain it belongs to.</summary>
/// <param name="Description">The state as the provider names it.</param>
/// <param name="Candidates">The likely grains; empty if no grain class has such a state.</param>
public sealed record UnclearState(string Description, IReadOnlyList<GrainId> Candidates);

/// <summary>How far a copy has come. All counts except the first two come from the comparison after the copying.
/// </summary>
public sealed record CopyReport
{
    /// <summary>The states that this run has looked at while it copied.</summary>
    public long Visited { get; init; }

    /// <summary>The states that this run has written or cleared.</summary>
    public long Copied { get; init; }

    /// <summary>The states that are the same on both sides.</summary>
    public long Equal { get; init; }

    /// <summary>The states that their grains have written or cleared since they moved in.</summary>
    public long Newer { get; init; }

    /// <summary>The states that the destination lacks, or has with other content.</summary>
    public long Different { get; init; }

    /// <summary>The states that were unclear, or could not be read or written.</summary>
    public long Failed { get; init; }

    /// <summary>The reminders that were copied, or would be.</summary>
    public long Reminders { get; init; }

    /// <summary>What was wrong with the first hundred states that failed, or that differ after copying.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Whether the comparison has ended, and found that the destination has everything.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The counts in one line, and then a line for each problem.</summary>
    public override string ToString() => string.Join('\n', Problems.Prepend(
        $"{Visited} visited, {Copied} copied; compared: {Equal} equal, {Newer} newer, {Different} different, "
        + $"{Failed} failed; {Reminders} reminders; {(IsComplete ? "complete" : "not complete")}"));
}
