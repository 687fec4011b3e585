using System.Collections.Immutable;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Migration;

/// <summary>How <see cref="GrainStateMove"/> copies.</summary>
public sealed class CopyOptions
{
    internal const int MostParallelism = 10_000;

    /// <summary>Whether to compare only, and write nothing.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>How many states are copied at once: 1 to 10,000. Default 64.</summary>
    public int Parallelism { get; init; } = 64;

    /// <summary>Gets a report after every few hundred or thousand states.</summary>
    public IProgress<CopyReport>? Progress { get; init; }

    /// <summary>
    /// Names the grains that an unclear state belongs to. Return none to leave the state behind, or null to keep it
    /// for the grains that read it later. Several threads call this at once.
    /// </summary>
    public Func<UnclearState, IEnumerable<GrainId>?>? Choose { get; init; }

    /// <summary>
    /// Whether a copy into the store can be complete although the source lists no state that is known to be this
    /// storage's, has other values than the provider, or lacks states that grains have read from the provider or that an
    /// earlier copy has kept. These usually mean that a source is not that provider's live database. Default false.
    /// </summary>
    public bool TrustsSource { get; init; }

    internal ImmutableList<(Type Grain, Type State, string Name)> MoreStates { get; private set; } = [];

    /// <summary>Names a state that no constructor or base class shows, or one of a generic grain class.</summary>
    public CopyOptions AddState<TGrainClass, TState>(string stateName) where TGrainClass : class
    {
        ArgumentNullException.ThrowIfNull(stateName);
        MoreStates = MoreStates.Add((typeof(TGrainClass), typeof(TState), stateName));
        return this;
    }

    /// <summary>Equal options that a later <see cref="AddState"/> does not change.</summary>
    internal CopyOptions Clone() => (CopyOptions)MemberwiseClone();
}

/// <summary>A stored state that does not show which grain it belongs to.</summary>
/// <param name="Description">The state as the provider names it.</param>
/// <param name="Candidates">The likely grains; empty if no grain class has such a state.</param>
public sealed record UnclearState(string Description, IReadOnlyList<GrainId> Candidates)
{
    /// <summary>Whether this is a row that an earlier copy has kept, and that the source no longer has. It has no
    /// candidates, and is deleted if <see cref="CopyOptions.Choose"/> returns none.</summary>
    public bool IsGone { get; init; }
}

/// <summary>A row of the source that the store keeps under the source's key. A grain gets it when it first reads the state.
/// </summary>
/// <param name="Description">The state as the provider names it.</param>
/// <param name="IsSpare">Whether a grain is known for the row, which is kept because others could share it. For those, such
/// as a grain that makes its state itself, it is the only copy.</param>
public sealed record KeptState(string Description, bool IsSpare);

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

    /// <summary>The rows that do not show their grain, and are kept for the grains that read them later, or would
    /// be.</summary>
    public long Kept { get; init; }

    /// <summary>The rows that <see cref="CopyOptions.Choose"/> has left behind.</summary>
    public long LeftBehind { get; init; }

    /// <summary>The rows of other services, and of other grain storages that use the same database.</summary>
    public long Foreign { get; init; }

    /// <summary>The rows that hold no state, because it was cleared or never written.</summary>
    public long Empty { get; init; }

    /// <summary>The reminders that were copied, or would be.</summary>
    public long Reminders { get; init; }

    /// <summary>What was wrong with the first hundred states that failed, or that differ after copying.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Whether the comparison has ended, and found that the destination has everything.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The counts in one line, and then a line for each problem.</summary>
    public override string ToString() => string.Join('\n', Problems.Prepend(
        $"{Visited} visited, {Copied} copied; compared: {Equal} equal, {Newer} newer, {Different} different, "
        + $"{Failed} failed{Some(Kept, "kept")}{Some(LeftBehind, "left behind")}{Some(Foreign, "foreign")}"
        + $"{Some(Empty, "empty")}; {Reminders} reminders; {(IsComplete ? "complete" : "not complete")}"));

    internal MoveAccount ToAccount(string phase, DateTimeOffset now) => new(phase, now,
        [("visited", Visited), ("copied", Copied), ("equal", Equal), ("newer", Newer), ("kept", Kept),
            ("leftBehind", LeftBehind), ("foreign", Foreign), ("empty", Empty), ("different", Different),
            ("failed", Failed), ("reminders", Reminders)],
        [.. Problems]);

    private static string Some(long count, string what) => count == 0 ? "" : $", {count} {what}";
}
