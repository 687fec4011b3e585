using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Migration;

/// <summary>One run over all states of a source: first it copies them, and then it compares them.</summary>
internal sealed class CopyRun(
    IKeyValueStore store, MoveStages stages, StatePairs pairs, string provider, CopyOptions options,
    CopyReport? earlier = null)
{
    private const int MostProblems = 100;

    /// <summary>After so many failures in a row, a provider is probably down, and the run ends.</summary>
    private const int MostFailuresInARow = 1000;

    private readonly Lock _lock = new();
    private CopyReport _report = earlier ?? new();
    private int _failuresInARow;

    /// <summary>Whether to pass over the states that have a row in the store.</summary>
    public bool SkipsOwn { get; init; }

    public async Task<CopyReport> RunAsync(
        Func<string?, IAsyncEnumerable<StatePage>> list, string source, CancellationToken token)
    {
        if (!options.IsDryRun)
        {
            byte[] placeKey = stages.Keys.Of($"place/{source}");
            string? after = await store.GetAsync(placeKey, default, token) is { } row
                ? RowFormat.Read(placeKey, row, reader => reader.ReadString())
                : null;
            await foreach (StatePage page in list(after))
            {
                await VisitAsync(page, writes: true, token);
                if (page.Place is { } place)
                    await store.PutAsync(placeKey, RowFormat.Write(writer => writer.Write(place)), default, token);
                options.Progress?.Report(_report);
            }
            await store.DeleteAsync(placeKey, cancellationToken: token);
        }
        await foreach (StatePage page in list(null))
        {
            await VisitAsync(page, writes: false, token);
            options.Progress?.Report(_report);
        }
        return _report;
    }

    private Task VisitAsync(StatePage page, bool writes, CancellationToken token) =>
        pairs.Runtime.ForEachAsync(page.States, options.Parallelism, async listed =>
        {
            if (OwnersOf(listed) is not { } owners)
            {
                if (!writes) Fail(listed, Explain(listed));
                return;
            }
            foreach ((KnownState state, GrainId grain) in owners)
                if (state.Declared.Provider == provider) await VisitAsync(listed, state, grain, writes, token);
        }, token);

    /// <returns>Null if they are not known.</returns>
    private (KnownState State, GrainId Grain)[]? OwnersOf(ListedState listed)
    {
        // Providers may share a table.
        if ((listed.Candidates.Length == 1 && !listed.IsKeyUnclear) || (listed.Candidates.Length > 0
            && Array.TrueForAll(listed.Candidates, one => one.State.Declared.Provider != provider)))
            return listed.Candidates;
        var unclear = new UnclearState(listed.Description, [.. listed.Candidates.Select(one => one.Grain)]);
        return options.Choose?.Invoke(unclear)?.Distinct().Select(grain => (
            listed.Fitting.Where(state => state.GrainType == grain.Type)
                .MaxBy(state => state.Declared.Provider == provider)
                ?? throw new InvalidOperationException($"Choose has named {grain} for the state {listed.Description}, "
                    + "but no such state of that grain is known. Name it with AddState."),
            grain)).ToArray();
    }

    private static string Explain(ListedState listed) => listed.Fitting.Length == 0
        ? "no grain class is known to have it. Name it with AddState, or leave it behind with Choose"
        : "it does not show its grain. Name the grain with Choose" + (listed.Candidates.Length == 0
            ? ""
            : $"; likely ones: {string.Join(", ", listed.Candidates.Select(one => one.Grain))}");

    private async Task VisitAsync(
        ListedState listed, KnownState state, GrainId grain, bool writes, CancellationToken token)
    {
        PairOutcome outcome;
        try
        {
            if (SkipsOwn && await pairs.HasRowAsync(new(grain, state.Name), token)) return;
            outcome = await state.CopyAsync(pairs, grain, stages.Direction, writes, token);
            // A grain's write reaches the other provider a moment after the store, so only a second difference counts.
            if (outcome == PairOutcome.Different && stages.Direction == MoveDirection.Out && !options.IsDryRun)
                outcome = await state.CopyAsync(pairs, grain, MoveDirection.Out, writes: true, token);
        }
        catch (Exception failure) when (failure is not KeyValueException && !token.IsCancellationRequested
            && Interlocked.Increment(ref _failuresInARow) < MostFailuresInARow)
        {
            // The comparison counts a state that could not be copied.
            Fail(listed, Describe(failure), counts: !writes);
            return;
        }
        Volatile.Write(ref _failuresInARow, 0);
        if (outcome == PairOutcome.Missing && listed.HasContent && !writes && !SkipsOwn)
            Fail(listed, $"the provider does not find it for {grain}");
        else
            lock (_lock) _report = Count(_report, outcome, writes);
        if (outcome == PairOutcome.Different && !options.IsDryRun) Fail(listed, "it differs", counts: false);
    }

    private static string Describe(Exception failure) => failure.InnerException is { } cause
        && !failure.Message.Contains(cause.Message, StringComparison.Ordinal)
            ? $"{failure.Message} {Describe(cause)}"
            : failure.Message.TrimEnd('.');

    private static CopyReport Count(CopyReport report, PairOutcome outcome, bool writes) => outcome switch
    {
        _ when writes => report with
        {
            Visited = report.Visited + 1,
            Copied = report.Copied + (outcome == PairOutcome.Copied ? 1 : 0),
        },
        PairOutcome.Equal or PairOutcome.Copied => report with { Equal = report.Equal + 1 },
        PairOutcome.Newer => report with { Newer = report.Newer + 1 },
        PairOutcome.Different => report with { Different = report.Different + 1 },
        _ => report,
    };

    private void Fail(ListedState listed, string reason, bool counts = true)
    {
        lock (_lock)
        {
            if (counts) _report = _report with { Failed = _report.Failed + 1 };
            string problem = $"The state {listed.Description}: {reason}.";
            if (_report.Problems.Count < MostProblems && !_report.Problems.Contains(problem))
                _report = _report with { Problems = [.. _report.Problems, problem] };
        }
    }
}
