using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Migration;

/// <summary>One run over all states of a source: first it copies them, and then it compares them.</summary>
/// <remarks>Invariant: the comparison counts every row that the source lists.</remarks>
internal sealed class CopyRun(
    MoveStages stages, StatePairs pairs, RowOwners owners, RowKeeper keeper, CopyOptions options, CopyTally tally)
{
    /// <summary>After so many failures in a row, a provider is probably down, and the run ends.</summary>
    private const int MostFailuresInARow = 1000;

    private int _failuresInARow;

    /// <summary>Whether to pass over the states that have a row in the store.</summary>
    public bool SkipsOwn { get; init; }

    /// <summary>Null if the source's rows are not compared with the provider's.</summary>
    public SourceCheck? Check { get; init; }

    /// <summary>Null for a move out.</summary>
    public ProviderExpiry? Expiry { get; init; }

    private bool MovesIn => stages.Direction == MoveDirection.In;

    public async Task<CopyReport> RunAsync(
        Func<string?, IAsyncEnumerable<StatePage>> list, string source, CancellationToken token)
    {
        IKeyValueStore store = stages.Store;
        if (!options.IsDryRun)
        {
            // Version 0.3.0 has its places below "place/". It has kept no rows on its way there, so they do not count.
            byte[] placeKey = stages.Keys.Of($"resume/{source}");
            string? after = await store.GetAsync(placeKey, default, token) is { } row
                ? RowFormat.Read(placeKey, row, reader => reader.ReadString())
                : null;
            await foreach (StatePage page in list(after))
            {
                await VisitAsync(page, writes: true, token);
                if (page.Place is { } place)
                    await store.PutAsync(placeKey, RowFormat.Write(writer => writer.Write(place)), default, token);
            }
            await store.DeleteAsync(placeKey, cancellationToken: token);
        }
        await foreach (StatePage page in list(null))
        {
            tally.Count(report =>
                report with { Foreign = report.Foreign + page.Foreign, Empty = report.Empty + page.Empty });
            await VisitAsync(page, writes: false, token);
        }
        if (Check is not null) await Check.ConfirmAsync(() => list(null), token);
        return tally.Report;
    }

    private static string Describe(Exception failure) => failure.InnerException is { } cause
        && !failure.Message.Contains(cause.Message, StringComparison.Ordinal)
            ? $"{failure.Message} {Describe(cause)}"
            : failure.Message.TrimEnd('.');

    private async Task VisitAsync(StatePage page, bool writes, CancellationToken token)
    {
        await pairs.Runtime.ForEachAsync(
            page.States, options.Parallelism, listed => VisitAsync(listed, writes, token), token);
        if (MovesIn && !options.IsDryRun)
            await stages.Rows.WriteAccountAsync(
                tally.Report.ToAccount(writes ? "copying" : "comparing", pairs.Runtime.Now), token);
        options.Progress?.Report(tally.Report);
    }

    private async Task VisitAsync(ListedState listed, bool writes, CancellationToken token)
    {
        if (!writes) tally.NoteListed(listed);
        if (!writes && listed.Row is not null) keeper.NoteListed(listed.Row);
        bool isKeptToo = !MovesIn && !writes && listed.Row is { } row && await keeper.NoteInTargetAsync(row, token);
        switch (owners.Find(listed))
        {
            case null when Expiry?.FindProblem(state: null) is { } problem:
                if (!writes) Fail(listed, problem);
                break;
            case null when MovesIn && listed.Row is not null:
                await KeepAsync(listed, isSpare: false, writes, token);
                if (!writes && Check is not null) await Check.TryMatchAsync(listed, token);
                break;
            case null when isKeptToo:
                tally.Count(report => report with { Kept = report.Kept + 1 });
                break;
            case null:
                if (!writes) Fail(listed, RowOwners.Explain(listed));
                break;
            case []:
                if (!writes) tally.Count(report => report with { LeftBehind = report.LeftBehind + 1 });
                else if (MovesIn && listed.Row is not null) await keeper.ForgetAsync(listed.Row, token);
                break;
            case var found:
                bool isDone = true;
                foreach ((KnownState state, GrainId grain) in found.Where(owners.IsOwn))
                    isDone &= await CopyAsync(listed, state, grain, writes, token);
                if (!writes && !found.Any(owners.IsOwn))
                    tally.Count(report => report with { Foreign = report.Foreign + 1 });
                if (isDone && MovesIn && listed.MayBeShared) await KeepAsync(listed, isSpare: true, writes, token);
                break;
        }
    }

    /// <returns>False if the state has failed.</returns>
    private async Task<bool> CopyAsync(
        ListedState listed, KnownState state, GrainId grain, bool writes, CancellationToken token)
    {
        if (SkipsOwn && await pairs.HasRowAsync(new(grain, state.Name), token)) return true;
        if (Expiry?.FindProblem(state) is { } problem)
        {
            if (!writes) Fail(listed, problem);
            return false;
        }
        if (await TryAsync(listed, CopyOnceAsync, writes, token) is not { } outcome) return false;
        tally.Count(outcome, writes);
        if (!writes && Check is not null && listed.Row is not null) await Check.CompareAsync(listed.Row, state, grain, token);
        if (outcome == PairOutcome.Different && !options.IsDryRun) Fail(listed, "it differs", counts: false);
        return true;

        async Task<PairOutcome> CopyOnceAsync()
        {
            PairOutcome found = await state.CopyAsync(pairs, grain, stages.Direction, writes, token);
            // A grain's write reaches the other provider a moment after the store, so only a second difference counts.
            if (found == PairOutcome.Different && !MovesIn && !options.IsDryRun)
                return await state.CopyAsync(pairs, grain, MoveDirection.Out, writes: true, token);
            return found == PairOutcome.Missing && !writes && MovesIn && listed.Row is { } row
                && await row.ReadAsync(token) is [_, ..]
                    ? throw new InvalidDataException($"the provider does not find it for {grain}")
                    : found;
        }
    }

    private async Task KeepAsync(ListedState listed, bool isSpare, bool writes, CancellationToken token)
    {
        PairOutcome? outcome =
            await TryAsync(listed, () => keeper.KeepAsync(listed, isSpare, writes, token), writes, token);
        // A spare row has been counted with its grain.
        if (outcome is null || (isSpare && (writes || options.IsDryRun || outcome != PairOutcome.Different))) return;
        if (writes || outcome == PairOutcome.Missing) tally.Count(outcome.Value, writes);
        else if (outcome == PairOutcome.Equal || options.IsDryRun)
            tally.Count(report => report with { Kept = report.Kept + 1 });
        else Fail(listed, "the row that the store keeps of it differs");
    }

    /// <returns>Null if the step has failed.</returns>
    private async Task<PairOutcome?> TryAsync(
        ListedState listed, Func<Task<PairOutcome>> step, bool writes, CancellationToken token)
    {
        try
        {
            PairOutcome outcome = await step();
            Volatile.Write(ref _failuresInARow, 0);
            return outcome;
        }
        catch (Exception failure) when (failure is not KeyValueException && !token.IsCancellationRequested
            && Interlocked.Increment(ref _failuresInARow) < MostFailuresInARow)
        {
            // The comparison counts a state that could not be copied.
            Fail(listed, Describe(failure), counts: !writes);
            return null;
        }
    }

    private void Fail(ListedState listed, string reason, bool counts = true) =>
        tally.Fail($"The state {listed.Description}: {reason}.", counts);
}
