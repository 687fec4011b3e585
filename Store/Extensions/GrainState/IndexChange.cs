using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Notices that one build has another function for an index, and replaces the index.</summary>
/// <remarks>
/// Only values show a change, because a function can change in the code that it calls. A build compares a sample before
/// it uses the index, and all states once no other build runs. A difference adds a successor. Both indexes then stay
/// until the builds of one have ended, so a deployment or its rollback rebuilds an index at most once.
/// </remarks>
/// <param name="valuesOf">This build's function, for a stored state.</param>
internal sealed class IndexChange(
    StateRows rows, IndexShape shape, string build, Func<StateAddress, ReadOnlyMemory<byte>, byte[][]> valuesOf)
{
    private const int SampledStates = 256, SampledKinds = 16, PageStates = 2000;

    private readonly byte[] _key = ComparisonRow.KeyOf(rows.Service, shape);

    /// <summary>Must come before the build writes a state or answers a query.</summary>
    /// <returns>Whether this call has added a successor.</returns>
    public async Task<bool> CheckSampleAsync(CancellationToken token)
    {
        IndexCatalog catalog = await rows.Catalog.KeepUpAsync(token);
        if (catalog.FindOldest(shape) is not { } index) return false;
        // This build's writes may differ too, so a rollback must compare all states again.
        if (await ReadAsync(default, token) is { } compared && compared.Build != build)
            await rows.Store.Transaction().Delete(_key).UseReserve().CommitAsync(token);
        if (index.Stage != IndexStage.Ready
            || (await rows.Roles.ListDifferingAsync(catalog, shape, token)).Contains(build)) return false;

        // The keys of a kind begin with a hash, so its first states are a random sample.
        foreach (string kind in index.Kinds.Take(SampledKinds))
        {
            IndexKeeper keeper = KeeperOf(index with { Kinds = [kind] });
            if ((await keeper.CompareAsync(null, SampledStates, token)).Different is not [])
                return await AddSuccessorAsync(index, token);
        }
        return false;
    }

    /// <summary>Whether <see cref="AdvanceAsync"/> has work. Its stale read wakes no idle group.</summary>
    /// <inheritdoc cref="AdvanceAsync"/>
    public async Task<bool> IsDueAsync(IndexCatalog catalog, string[]? running, CancellationToken token)
    {
        if (catalog.Find(shape) is not { } index) return false;
        if (await rows.Roles.ListDifferingAsync(catalog, shape, token) is [_, ..] differing)
            return FindWinner(catalog, differing, running) is not null;
        return MayCompare(catalog, running)
            && !(await ReadAsync(Consistency.Stale, token) is { IsDone: true } row && IsAbout(row, index));
    }

    /// <summary>Ends a replacement, or compares the next states.</summary>
    /// <param name="running">The builds of the function on the active silos; null if some are not known.</param>
    /// <returns>The index that this call has added, or has found to have problems; otherwise null.</returns>
    public async Task<StoredIndex?> AdvanceAsync(string[]? running, CancellationToken token)
    {
        IndexCatalog catalog = await rows.Catalog.KeepUpAsync(token);
        if (await rows.Roles.ListDifferingAsync(catalog, shape, token) is [_, ..] differing)
        {
            return FindWinner(catalog, differing, running) is { } winner
                ? await KeepOnlyAsync(catalog, winner, differing, token)
                : null;
        }
        return MayCompare(catalog, running) ? await ComparePageAsync(catalog.Find(shape)!, token) : null;
    }

    /// <summary>Indexes the states that other builds have written, so that queries and writes find few of them.
    /// </summary>
    public async Task CatchUpAsync(IndexCatalog catalog, CancellationToken token)
    {
        foreach (StoredIndex index in catalog.Indexes.Where(index => index.Shape == shape))
        {
            if (await rows.Roles.RoleOfAsync(catalog, index, token) == IndexRole.Own)
                await KeeperOf(index).UpdateMarkedAsync(token);
        }
    }

    private static IndexCatalog Fail(IndexCatalog catalog, long id, string[] problems) =>
        problems is [] || !catalog.Find(id)!.Shape.IsUnique ? catalog : catalog.Update(catalog.Find(id)! with
        {
            Stage = IndexStage.Failed,
            ProblemCount = problems.Length,
            Problems = [.. problems.Take(IndexKeeper.MaxProblems)],
        });

    private IndexKeeper KeeperOf(StoredIndex index) => new(rows, index, valuesOf);

    private bool IsAbout(ComparisonRow row, StoredIndex index) => (row.Index, row.Build) == (index.Id, build);

    private bool MayCompare(IndexCatalog catalog, string[]? running) => running?.All(one => one == build) == true
        && catalog.Find(shape) is { Stage: IndexStage.Ready } index && catalog.FindOldest(shape)!.Id == index.Id;

    /// <summary>The index that all running builds use, once it can stand alone.</summary>
    private StoredIndex? FindWinner(IndexCatalog catalog, string[] differing, string[]? running) =>
        running?.Append(build).Count(differing.Contains) switch
        {
            0 => catalog.FindOldest(shape),
            int count when count > running!.Length && catalog.Find(shape) is { Stage: IndexStage.Ready } ready => ready,
            _ => null,
        };

    private async Task<ComparisonRow?> ReadAsync(Consistency consistency, CancellationToken token) =>
        await rows.Store.GetAsync(_key, new ReadOptions(Consistency: consistency), token) is { } row
            ? ComparisonRow.Decode(_key, row)
            : null;

    private async Task<bool> AddSuccessorAsync(StoredIndex index, CancellationToken token)
    {
        bool isAdded = false;
        while (await rows.Catalog.ReadAsync(token) is var seen && seen.FindOldest(shape)?.Id == index.Id
            && !(await rows.Roles.ListDifferingAsync(seen, shape, token)).Contains(build))
        {
            // Another silo of this build may add the successor first.
            await rows.Catalog.ChangeAsync(
                catalog => (isAdded = catalog.Epoch == seen.Epoch) ? catalog.Rebuild(shape) : catalog, token,
                (_, next, write) =>
                {
                    write.Put(rows.Roles.KeyOf(index, build), "1"u8.ToArray())
                        .Put(_key, new ComparisonRow(next.Find(shape)!.Id, build, Repairs: true).Encode());
                    return Task.CompletedTask;
                });
        }
        await rows.Catalog.KeepUpAsync(token);
        return isAdded;
    }

    /// <summary>A successor that has got duplicates from other builds fails, and the older index stays.</summary>
    private async Task<StoredIndex?> KeepOnlyAsync(
        IndexCatalog seen, StoredIndex winner, string[] differing, CancellationToken token)
    {
        (StoredIndex older, StoredIndex newest) = (seen.FindOldest(shape)!, seen.Find(shape)!);
        string[] problems = await KeeperOf(winner).UpdateMarkedAsync(token);
        await rows.Catalog.ChangeAsync(catalog =>
        {
            if (catalog.Epoch != seen.Epoch) return catalog;
            IndexCatalog next = Fail(catalog, winner.Id, problems);
            // The older index must get the kinds of states that only its successor has got.
            return winner.Id == older.Id ? next.Drop(newest).Add(shape, newest.Kinds, reguardsAllKinds: true)
                : ReferenceEquals(next, catalog) ? catalog.Drop(older)
                : next;
        }, token, (_, _, write) =>
        {
            foreach (string one in winner.Id == older.Id ? differing : []) write.Delete(rows.Roles.KeyOf(older, one));
            return Task.CompletedTask;
        });
        return (await rows.Catalog.KeepUpAsync(token)).Find(winner.Id) is { Stage: IndexStage.Failed } failed
            ? failed
            : null;
    }

    private async Task<StoredIndex?> ComparePageAsync(StoredIndex index, CancellationToken token)
    {
        VersionedValue? stored = await rows.Store.ReadAsync(_key, default, token);
        ComparisonRow row = stored is not null && ComparisonRow.Decode(_key, stored.Value) is var known
            && IsAbout(known, index) ? known : new(index.Id, build, Repairs: false);
        if (row.IsDone) return null;
        (StateAddress[] different, byte[]? next) =
            await KeeperOf(index).CompareAsync(row.After is [] ? null : row.After, PageStates, token);
        if (different is not [] && !row.Repairs)
            return await AddSuccessorAsync(index, token) ? rows.Catalog.Known.Find(shape) : null;

        string[] problems = await KeeperOf(index).UpdateAsync(different, token);
        IndexCatalog catalog = await rows.Catalog.ChangeAsync(
            now => now.Find(index.Id) is null ? now : Fail(now, index.Id, problems), token);
        // The condition fails if another build has started meanwhile.
        await rows.Store.Transaction().RequireVersion(_key, stored?.Version ?? 0).UseReserve()
            .Put(_key, (row with { After = next ?? [], IsDone = next is null }).Encode()).CommitAsync(token);
        return catalog.Find(index.Id) is { Stage: IndexStage.Failed } failed ? failed : null;
    }
}
