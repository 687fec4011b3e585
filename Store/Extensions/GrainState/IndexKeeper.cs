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
    public const int MostProblems = 20;

    private const int PageStates = 500;
    private const int AtOnce = 128;

    private IKeyValueStore Store => rows.Store;

    /// <summary>Indexes the next states, and returns the index as it is then; null if it has been dropped.</summary>
    /// <remarks>The index's guards must be written.</remarks>
    public async Task<StoredIndex?> BuildPageAsync(CancellationToken token)
    {
        StateAddress[] page = await NextStatesAsync(index.After == "" ? null : ProviderKeys.Encode(index.After), token);
        bool isDisputed = await IsDisputedAsync(token);
        string[] problems = await UpdateAsync(page, token);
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
                ? catalog.Update(next, keepsOlder: isDisputed)
                : catalog, token)).Find(index.Id);
    }

    /// <summary>Indexes the states that were written without this index.</summary>
    /// <exception cref="InvalidDataException">Such a state cannot be indexed.</exception>
    public async Task ResolveMarksAsync(CancellationToken token)
    {
        if (index.Shape.IsUnique && !await IsDisputedAsync(token)) return;
        // A duplicate that another build has admitted is reported when that build has ended.
        if (await UpdateMarkedAsync(token) is [var problem, ..] && !index.Shape.IsUnique)
            throw new InvalidDataException($"The index '{index.Shape.Name}' cannot answer. {problem}");
    }

    /// <returns>Why some of the marked states cannot be indexed. They keep their marks.</returns>
    public async Task<string[]> UpdateMarkedAsync(CancellationToken token)
    {
        (string marks, List<string> problems) = (index.Marks(rows.Service), []);
        await foreach (KeyValueEntry[] page in
            Store.ScanAsync(KeyRange.Prefix(marks), default, token).Chunk(PageStates))
        {
            problems.AddRange(await UpdateAsync(Array.ConvertAll(page, mark => StateAddress.Parse(
                [.. ProviderKeys.Encode(StateKind.Root), .. mark.Key.Span[marks.Length..]])
                ?? throw RowFormat.Unreadable(mark.Key)), token));
        }
        return [.. problems];
    }

    /// <returns>Why some of the states cannot be indexed.</returns>
    public async Task<string[]> UpdateAsync(StateAddress[] states, CancellationToken token)
    {
        bool isDisputed = await IsDisputedAsync(token);
        return await ForEachAsync(states, state => UpdateAsync(state, isDisputed, token), token);
    }

    /// <summary>
    /// Indexes one state if it is marked. If that is not possible, it keeps its mark, and only the entries of values
    /// that it is known to have.
    /// </summary>
    public async Task UpdateIfMarkedAsync(StateAddress state, CancellationToken token)
    {
        if (await Store.GetAsync(index.MarkKey(state), default, token) is null
            || await UpdateAsync([state], token) is []) return;
        var known = new IndexKeeper(rows, index, KnownValuesOf);
        while (await known.TryReleaseAsync(state, token)) continue;
    }

    /// <summary>None if the function fails for the stored state, which the next update of the index reports.</summary>
    public byte[][] KnownValuesOf(StateAddress state, ReadOnlyMemory<byte> stored)
    {
        try
        {
            return valuesOf(state, stored);
        }
        catch (Exception failure) when (IsOfState(failure))
        {
            return [];
        }
    }

    /// <summary>Finds those of the next states to which this function gives other entries than they have.</summary>
    /// <returns>Also where the next part begins; null after the last.</returns>
    public async Task<(StateAddress[] Different, byte[]? Next)> CompareAsync(
        byte[]? after, int limit, CancellationToken token)
    {
        StateAddress[] states = await NextStatesAsync(after, token, limit);
        HashSet<string> paths =
            [.. await ForEachAsync(states, async state => await DiffersAsync(state, token) ? state.Path : null, token)];
        return (Array.FindAll(states, state => paths.Contains(state.Path)),
            states.Length == limit ? states[^1].RowKey : null);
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

    private static bool IsOfState(Exception failure) =>
        failure is not (KeyValueException or OperationCanceledException);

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

    private async Task<StateAddress[]> NextStatesAsync(
        byte[]? after, CancellationToken token, int limit = PageStates) =>
        await index.Kinds.ToAsyncEnumerable()
            .SelectMany(kind => new StateBrowser(Store).ScanAsync(kind, keysOnly: true, after, token))
            .Select(found => found.Address).Take(limit).ToArrayAsync(token);

    private async ValueTask<bool> IsDisputedAsync(CancellationToken token) =>
        await rows.Roles.RoleOfAsync(rows.Catalog.Known, index, token) != IndexRole.Undisputed;

    /// <summary>False also for a state that is marked, cannot be read, or is written meanwhile.</summary>
    private async Task<bool> DiffersAsync(StateAddress state, CancellationToken token) =>
        await PlanAsync(state, token) is (long version, { ChangesEntries: true } ties, null)
        && (await Store.Transaction().RequireVersion(state.RowKey, version).RequireAbsent(index.MarkKey(state))
            .RequireVersion(state.TiesKey, ties.Version ?? 0).CommitAsync(token)).Committed;

    /// <summary>Frees the values that a state has given up under another build, which has only marked it.</summary>
    /// <returns>False if the state's entries are all its own.</returns>
    private async Task<bool> TryReleaseAsync(StateAddress state, CancellationToken token)
    {
        if (await PlanAsync(state, token, onlyRemoves: true) is not (long version, { ChangesEntries: true } ties, null))
            return false;
        await ties.AddTo(new WritePlan().RequireVersion(state.RowKey, version, Reason.Record))
            .CommitAsync(Store, token);
        return true;
    }

    /// <summary>Plans the entries that a state should have at the version that is returned.</summary>
    private async Task<(long Version, TiesChange Ties, string? Problem)> PlanAsync(
        StateAddress state, CancellationToken token, bool onlyRemoves = false)
    {
        TiesChange ties = await TiesChange.BeginAsync(Store, state, token);
        try
        {
            StoredRecord? record = await rows.ReadAsync(state, token);
            IEnumerable<byte[]> entries =
                (record?.Value is { } value ? valuesOf(state, value) : []).Select(one => index.EntryOf(one, state));
            ties.SetEntries(index, onlyRemoves
                ? entries.IntersectBy(ties.EntriesIn(index).Select(Convert.ToHexString), Convert.ToHexString)
                : entries);
            return (record?.Version.Number ?? 0, ties, null);
        }
        catch (Exception failure) when (IsOfState(failure))
        {
            return (0, ties, $"The state {state} cannot be indexed: {failure.Message}");
        }
    }

    /// <returns>Why the state cannot be indexed; null if it is.</returns>
    private async Task<string?> UpdateAsync(StateAddress state, bool isDisputed, CancellationToken token)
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
            if (!index.Shape.IsUnique || isDisputed) update.Delete(index.MarkKey(state), Reason.IndexEntry);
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
                StateAddress? other = StateAddress.Parse(owner.Span);
                // The owner may have given the value up, or another silo may have indexed either state meanwhile.
                if (isDisputed && other is not null && (other.Path == state.Path || await TryReleaseAsync(other, token)
                    || !(await Store.Transaction().RequireValue(conflict.Key, owner).CommitAsync(token)).Committed))
                    continue;
                // A state that cannot get its new value must not keep its old one from others.
                if (isDisputed && await TryReleaseAsync(state, token)) continue;
                return $"The state {state} has the same value as {other}.";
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
