using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Brings the entries of one index up to date with the states, or compares the two. Every change requires the state's
/// version, so any number of silos may do this at once, while grains write.
/// </summary>
/// <param name="valuesOf">Finds the values of a stored state.</param>
internal sealed class IndexKeeper(
    StateRows rows, StoredIndex index, Func<StateAddress, ReadOnlyMemory<byte>, byte[][]> valuesOf)
{
    private const int PageStates = 500;
    private const int AtOnce = 128;
    private const int MostProblems = 20;

    private IKeyValueStore Store => rows.Store;

    /// <summary>Indexes the next states, and returns the index as it is then; null if it has been dropped.</summary>
    /// <remarks>The index's guards must be written.</remarks>
    public async Task<StoredIndex?> BuildPageAsync(CancellationToken token)
    {
        StateAddress[] page = await NextStatesAsync(index.After == "" ? null : ProviderKeys.Encode(index.After), token);
        string[] problems = await ForEachAsync(page, state => UpdateAsync(state, token), token);
        long count = index.ProblemCount + problems.Length;
        StoredIndex next = index with
        {
            Stage = page.Length == PageStates ? IndexStage.Building : count == 0 ? IndexStage.Ready : IndexStage.Failed,
            After = page is [.., var last] ? last.Path : index.After,
            Visited = index.Visited + page.Length,
            ProblemCount = count,
            Problems = [.. index.Problems.Concat(problems).Take(MostProblems)],
        };
        return (await rows.Catalog.ChangeAsync(catalog =>
            catalog.Find(index.Id) is { Stage: IndexStage.Building } now && now.After == index.After
            && now.Kinds.SequenceEqual(index.Kinds)
                ? catalog.Update(next)
                : catalog, token)).Find(index.Id);
    }

    /// <summary>Indexes the states that were written without this index.</summary>
    /// <exception cref="InvalidDataException">Such a state cannot be indexed.</exception>
    public async Task ResolveMarksAsync(CancellationToken token)
    {
        if (index.Shape.IsUnique) return;
        string marks = index.Marks(rows.Service);
        await foreach (KeyValueEntry[] page in
            Store.ScanAsync(KeyRange.Prefix(marks), default, token).Chunk(PageStates))
        {
            StateAddress[] states = Array.ConvertAll(page, mark => StateAddress.Parse(
                [.. ProviderKeys.Encode(StateKind.Root), .. mark.Key.Span[marks.Length..]])
                ?? throw RowFormat.Unreadable(mark.Key));
            if (await ForEachAsync(states, state => UpdateAsync(state, token), token) is [var problem, ..])
                throw new InvalidDataException($"The index '{index.Shape.Name}' cannot answer. {problem}");
        }
    }

    /// <summary>Compares a part: first the states with their entries, and then the entries with their states.</summary>
    public async Task<IndexCheck> CheckAsync(byte[]? after, CancellationToken token)
    {
        byte[] start = index.Entries(rows.Service);
        if (!after.AsSpan().StartsWith(start))
        {
            StateAddress[] states = await NextStatesAsync(after, token);
            return new IndexCheck(states.Length, await ForEachAsync(states, state => CheckAsync(state, token), token),
                states.Length == PageStates ? states[^1].RowKey : start);
        }
        KeyValueEntry[] entries = await Store.ScanAsync(KeyRange.Prefix(start) with { Start = KeyRange.NextKey(after) },
            new ScanOptions(Limit: PageStates), token).ToArrayAsync(token);
        return new IndexCheck(entries.Length, await ForEachAsync(entries, entry => CheckAsync(entry, token), token),
            entries.Length == PageStates ? entries[^1].Key.ToArray() : null);
    }

    private static async Task<string[]> ForEachAsync<T>(
        T[] items, Func<T, Task<string?>> visit, CancellationToken token)
    {
        List<string> problems = [];
        foreach (T[] some in items.Chunk(AtOnce))
        {
            token.ThrowIfCancellationRequested();
            problems.AddRange((await Together.AllAsync(some.Select(visit))).OfType<string>()
                .Select(problem => problem.Length > 1000 ? problem[..1000] : problem));
        }
        return [.. problems.Order(StringComparer.Ordinal)];
    }

    private async Task<StateAddress[]> NextStatesAsync(byte[]? after, CancellationToken token) =>
        await index.Kinds.ToAsyncEnumerable()
            .SelectMany(kind => new StateBrowser(Store).ScanAsync(kind, keysOnly: true, after, token))
            .Select(found => found.Address).Take(PageStates).ToArrayAsync(token);

    /// <summary>Plans the entries that a state should have at the version that is returned.</summary>
    private async Task<(long Version, TiesChange Ties, string? Problem)> PlanAsync(
        StateAddress state, CancellationToken token)
    {
        TiesChange ties = await TiesChange.BeginAsync(Store, state, token);
        try
        {
            StoredRecord? record = await rows.ReadAsync(state, token);
            ties.SetEntries(index,
                (record?.Value is { } value ? valuesOf(state, value) : []).Select(one => index.EntryOf(one, state)));
            return (record?.Version.Number ?? 0, ties, null);
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            return (0, ties, $"The state {state} cannot be indexed: {failure.Message}");
        }
    }

    /// <returns>Why the state cannot be indexed; null if it is.</returns>
    private async Task<string?> UpdateAsync(StateAddress state, CancellationToken token)
    {
        for (IndexCatalog catalog = rows.Catalog.Known; catalog.Find(index.Id) is not null;)
        {
            (long version, TiesChange ties, string? problem) = await PlanAsync(state, token);
            if (problem is not null) return problem;
            // The guard keeps entries from appearing after the index has been dropped.
            WritePlan update = new WritePlan()
                .RequireValue(state.GuardKey, IndexCatalogRow.GuardOf(catalog, state.Kind)!, Reason.Guard);
            if (!rows.Runtime.Faults.Has(FaultPoint.BuildIgnoresVersion))
                update.RequireVersion(state.RowKey, version, Reason.Record);
            if (!index.Shape.IsUnique) update.Delete(index.MarkKey(state), Reason.IndexEntry);
            if (await ties.AddTo(update).CommitAsync(Store, token) is not { } conflict) break;
            if (conflict.Reason == Reason.Guard)
            {
                IndexCatalog newer = await rows.Catalog.KeepUpAsync(token);
                if (ReferenceEquals(newer, catalog) && !catalog.NeedsUpkeep) throw RowFormat.Unreadable(state.GuardKey);
                catalog = newer;
            }
            else if (conflict.Reason == Reason.UniqueValue
                && await Store.GetAsync(conflict.Key, default, token) is { } owner)
            {
                return $"The state {state} has the same value as {StateAddress.Parse(owner.Span)}.";
            }
        }
        return null;
    }

    private async Task<string?> CheckAsync(StateAddress state, CancellationToken token)
    {
        byte[] start = index.Entries(rows.Service);
        while (true)
        {
            (long version, TiesChange ties, string? problem) = await PlanAsync(state, token);
            if (problem is not null) return problem;
            StoreTransaction same =
                Store.Transaction().RequireVersion(state.RowKey, version).RequireAbsent(index.MarkKey(state));
            VersionedValue? tied = await same.ReadAsync(state.TiesKey, cancellationToken: token);
            bool isRight = (tied is null ? StateTies.None : StateTies.Decode(state.TiesKey, tied.Value)).Entries
                .Count(entry => entry.Index == index.Id) == ties.Ties.Entries.Count(entry => entry.Index == index.Id);
            foreach ((_, byte[] entry) in ties.Ties.Entries.Where(entry => entry.Index == index.Id))
            {
                isRight &= await same.ReadAsync((byte[])[.. start, .. entry], cancellationToken: token) is { } row
                    && row.Value.Span.SequenceEqual(state.RowKey);
            }
            if (isRight) return null;
            // A difference counts only if all rows were as they are read at one moment.
            if ((await same.CommitAsync(token)).Conflict is not { } conflict)
                return $"The entries of the state {state} differ from its values.";
            if (conflict.Key.Span.SequenceEqual(index.MarkKey(state))) return null;
        }
    }

    private async Task<string?> CheckAsync(KeyValueEntry entry, CancellationToken token)
    {
        if (StateAddress.Parse(entry.Value.Span) is not { } state) return "An entry names no state.";
        byte[] key = entry.Key[index.Entries(rows.Service).Length..].ToArray();
        StoreTransaction same = Store.Transaction().RequireValue(entry.Key, entry.Value);
        bool isListed = await same.ReadAsync(state.RowKey, cancellationToken: token) is not null
            && await same.ReadAsync(state.TiesKey, cancellationToken: token) is { } row
            && StateTies.Decode(state.TiesKey, row.Value).Entries
                .Any(listed => listed.Index == index.Id && listed.Key.SequenceEqual(key));
        return isListed || !(await same.CommitAsync(token)).Committed
            ? null
            : $"An entry names the state {state}, which does not have it.";
    }
}
