using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Brings the entries of one index up to date with the states, or compares the two. Every change requires the state's
/// version, so any number of silos may do this at once, while grains write.
/// </summary>
/// <param name="valuesOf">Finds the values of a stored state.</param>
internal sealed partial class IndexKeeper(
    StateRows rows, StoredIndex index, Func<StateAddress, ReadOnlyMemory<byte>, byte[][]> valuesOf)
{
    public const int MaxProblems = 20;

    private const int PageStates = 500;
    private const int AtOnce = 128;
    private const int MaxProblemLength = 1000;

    private IKeyValueStore Store => rows.Store;

    /// <summary>Indexes the next states, and returns the index as it is then; null if it has been dropped.</summary>
    /// <remarks>The index's guards must be written.</remarks>
    public async Task<StoredIndex?> BuildPageAsync(CancellationToken token)
    {
        byte[]? after = index.After == "" ? null : ProviderKeys.Encode(index.After);
        StateAddress[] page = await NextStatesAsync(after, token);
        bool isDisputed = await IsDisputedAsync(token);
        string[] problems = await UpdateAsync(page, token);

        long problemCount = index.ProblemCount + problems.Length;
        bool isLastPage = page.Length < PageStates;
        IndexStage endStage = problemCount == 0 ? IndexStage.Ready : IndexStage.Failed;
        StoredIndex next = index with
        {
            Stage = isLastPage ? endStage : IndexStage.Building,
            After = page is [.., var last] ? last.Path : index.After,
            Visited = index.Visited + page.Length,
            ProblemCount = problemCount,
            Problems = [.. index.Problems.Concat(problems).Take(MaxProblems)],
        };
        IndexCatalog changed = await rows.Catalog.ChangeAsync(
            catalog => IsAtSamePage(catalog) ? catalog.Update(next, keepsOlder: isDisputed) : catalog, token);
        return changed.Find(index.Id);
    }

    /// <summary>Indexes the states that were written without this index.</summary>
    /// <exception cref="InvalidDataException">Such a state cannot be indexed.</exception>
    public async Task ResolveMarksAsync(CancellationToken token)
    {
        if (index.Shape.IsUnique && !await IsDisputedAsync(token)) return;
        string[] problems = await UpdateMarkedAsync(token);
        // A duplicate that another build has admitted is reported when that build has ended.
        if (problems.Length > 0 && !index.Shape.IsUnique)
            throw new InvalidDataException($"The index '{index.Shape.Name}' cannot answer. {problems[0]}");
    }

    /// <returns>Why some of the marked states cannot be indexed. They keep their marks.</returns>
    public async Task<string[]> UpdateMarkedAsync(CancellationToken token)
    {
        string prefix = index.Marks(rows.Service);
        List<string> problems = [];
        IAsyncEnumerable<KeyValueEntry> marks = Store.ScanAsync(KeyRange.Prefix(prefix), default, token);
        await foreach (KeyValueEntry[] page in marks.Chunk(PageStates))
            problems.AddRange(await UpdateAsync(Array.ConvertAll(page, StateOf), token));
        return [.. problems];

        StateAddress StateOf(KeyValueEntry mark)
        {
            byte[] rowKey = [.. ProviderKeys.Encode(StateKind.Root), .. mark.Key.Span[prefix.Length..]];
            return StateAddress.Parse(rowKey) ?? throw RowFormat.Unreadable(mark.Key);
        }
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
        bool isMarked = await Store.GetAsync(index.MarkKey(state), default, token) is not null;
        if (!isMarked) return;
        string[] problems = await UpdateAsync([state], token);
        if (problems is []) return;

        // A release can lose against a write of the state, so it is repeated until nothing is left to release.
        var known = new IndexKeeper(rows, index, KnownValuesOf);
        while (await known.TryReleaseAsync(state, token)) continue;
    }

    /// <summary>
    /// The values of a state. It has none if the index's function throws; the next update reports that failure.
    /// </summary>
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

    /// <summary>Whether no other silo has advanced, restarted or dropped the build since this page began.</summary>
    private bool IsAtSamePage(IndexCatalog catalog) =>
        catalog.Find(index.Id) is { Stage: IndexStage.Building } stored
        && stored.After == index.After
        && stored.Kinds.SequenceEqual(index.Kinds);

    private static bool IsOfState(Exception failure) =>
        failure is not (KeyValueException or OperationCanceledException);

    private static async Task<string[]> ForEachAsync<T>(
        T[] items, Func<T, Task<string?>> visit, CancellationToken token)
    {
        List<string> problems = [];
        foreach (T[] some in items.Chunk(AtOnce))
        {
            token.ThrowIfCancellationRequested();
            string?[] found = await Together.AllAsync(some.Select(visit));
            foreach (string problem in found.OfType<string>())
                problems.Add(problem.Length > MaxProblemLength ? problem[..MaxProblemLength] : problem);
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

    /// <summary>Whether this function gives a state other entries than it has.</summary>
    /// <returns>False also for a state that is marked, cannot be read, or is written meanwhile.</returns>
    private async Task<bool> DiffersAsync(StateAddress state, CancellationToken token)
    {
        (long version, TiesChange ties, string? problem) = await PlanAsync(state, token);
        if (problem is not null || !ties.ChangesEntries) return false;

        // The state and its entries were read one after the other. They count only if both are still unchanged.
        TransactionResult unchanged = await Store.Transaction()
            .RequireVersion(state.RowKey, version)
            .RequireAbsent(index.MarkKey(state))
            .RequireVersion(state.TiesKey, ties.Version ?? 0)
            .CommitAsync(token);
        return unchanged.Committed;
    }

    /// <summary>Frees the values that a state has given up under another build, which has only marked it.</summary>
    /// <returns>False if the state's entries are all its own.</returns>
    private async Task<bool> TryReleaseAsync(StateAddress state, CancellationToken token)
    {
        (long version, TiesChange ties, string? problem) = await PlanAsync(state, token, onlyRemoves: true);
        if (problem is not null || !ties.ChangesEntries) return false;

        WritePlan release = new WritePlan().RequireVersion(state.RowKey, version, Reason.Record);
        await ties.AddTo(release).CommitAsync(Store, token);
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
            byte[][] values = record?.Value is { } value ? valuesOf(state, value) : [];
            IEnumerable<byte[]> entries = values.Select(one => index.EntryOf(one, state));
            if (onlyRemoves)
                entries = entries.IntersectBy(ties.EntriesIn(index).Select(Convert.ToHexString), Convert.ToHexString);
            ties.SetEntries(index, entries);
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
        IndexCatalog catalog = rows.Catalog.Known;
        while (catalog.Find(index.Id) is not null)
        {
            (long version, TiesChange ties, string? problem) = await PlanAsync(state, token);
            if (problem is not null) return problem;

            WritePlan update = BeginUpdate(state, version, catalog, isDisputed);
            if (await ties.AddTo(update).CommitAsync(Store, token) is not { } conflict) return null;

            if (conflict.Reason == Reason.Guard) catalog = await RefreshAsync(catalog, state, token);
            if (conflict.Reason != Reason.UniqueValue) continue;

            string? duplicate = await FindDuplicateAsync(state, conflict.Key, isDisputed, token);
            if (duplicate is not null) return duplicate;
        }
        return null;
    }

    private WritePlan BeginUpdate(StateAddress state, long version, IndexCatalog catalog, bool isDisputed)
    {
        // The guard keeps entries from appearing after the index has been dropped.
        var update = new WritePlan();
        update.RequireValue(state.GuardKey, IndexCatalogRow.GuardOf(catalog, state.Kind)!, Reason.Guard);
        if (!rows.Runtime.Faults.Has(FaultPoint.BuildIgnoresVersion))
            update.RequireVersion(state.RowKey, version, Reason.Record);

        // The states of a unique index are marked only while two builds have different functions for it.
        bool mayBeMarked = !index.Shape.IsUnique || isDisputed;
        if (mayBeMarked) update.Delete(index.MarkKey(state), Reason.IndexEntry);
        return update;
    }

    /// <summary>Reads the catalog again, after a state's guard has shown that it has changed.</summary>
    private async Task<IndexCatalog> RefreshAsync(IndexCatalog known, StateAddress state, CancellationToken token)
    {
        IndexCatalog newer = await rows.Catalog.KeepUpAsync(token);
        bool explainsGuard = !ReferenceEquals(newer, known) || known.NeedsUpkeep;
        return explainsGuard ? newer : throw RowFormat.Unreadable(state.GuardKey);
    }

    /// <summary>Looks at the entry of a unique value that a state could not take.</summary>
    /// <returns>The problem if another state really has that value; null if the update should be repeated.</returns>
    private async Task<string?> FindDuplicateAsync(
        StateAddress state, ReadOnlyMemory<byte> entryKey, bool isDisputed, CancellationToken token)
    {
        if (await Store.GetAsync(entryKey, default, token) is not { } entry) return null;
        StateAddress? owner = StateAddress.Parse(entry.Span);
        string problem = $"The state {state} has the same value as {owner}.";
        if (!isDisputed) return problem;

        // Another build only marks the states that it writes, so the entry may be out of date.
        if (owner is not null)
        {
            // Another silo has just indexed this very state.
            if (owner.Path == state.Path) return null;

            bool hasOwnerReleased = await TryReleaseAsync(owner, token);
            if (hasOwnerReleased) return null;

            // Another silo may have indexed the owner since its entry was read.
            TransactionResult unchanged = await Store.Transaction().RequireValue(entryKey, entry).CommitAsync(token);
            if (!unchanged.Committed) return null;
        }

        // A state that cannot get its new value must not keep its old one from others.
        bool hasReleased = await TryReleaseAsync(state, token);
        return hasReleased ? null : problem;
    }
}
