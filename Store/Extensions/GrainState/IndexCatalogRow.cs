using System.Globalization;
using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reads and changes one service's <see cref="IndexCatalog"/>, and remembers the latest that it has seen.
/// </summary>
internal sealed class IndexCatalogRow(IKeyValueStore store, string service, ProviderRuntime? runtime = null)
{
    private static readonly int[][] AllBuckets = [.. Enumerable.Range(0, StateKind.Buckets).Chunk(512)];

    private readonly byte[] _key = IndexCatalog.KeyOf(service);
    private readonly Lock _lock = new();
    private Task _upkeep = Task.CompletedTask;
    private volatile Seen _seen = new(IndexCatalog.Empty, 0);

    /// <summary>The catalog, or an earlier one.</summary>
    public IndexCatalog Known => _seen.Catalog;

    /// <summary>The buckets whose guards one write holds. A simulation names only those of its few states.</summary>
    public int[][] GuardWrites { get; set; } = AllBuckets;

    /// <summary>The content of a kind's guards for a catalog; null if it has never had an index or a recorder.</summary>
    public static byte[]? GuardOf(IndexCatalog catalog, StateKind kind)
    {
        if (catalog.Kinds.Length == 0) return null;
        string prefix = kind.Prefix;
        return Array.Find(catalog.Kinds, guarded => guarded.Prefix == prefix) is { } found
            ? ProviderKeys.Encode(found.Epoch.ToString(CultureInfo.InvariantCulture))
            : null;
    }

    /// <summary>Reads the catalogs of all services.</summary>
    public static async IAsyncEnumerable<(string Service, IndexCatalog Catalog)> ReadAllAsync(
        IKeyValueStore store, [EnumeratorCancellation] CancellationToken token)
    {
        await foreach (KeyValueEntry row in store.ScanAsync(KeyRange.Prefix(StateLayout.Root), default, token))
        {
            string service = ProviderKeys.Describe(row.Key[StateLayout.Root.Length..]);
            yield return (service, await new IndexCatalogRow(store, service).ReadAsync(token));
        }
    }

    /// <summary>Lists the indexes of all services.</summary>
    public static IAsyncEnumerable<(string Service, StoredIndex Index)> ListAsync(IKeyValueStore store, CancellationToken token) =>
        ReadAllAsync(store, token).SelectMany(one => one.Catalog.Indexes.Select(index => (one.Service, index)));

    public async Task<IndexCatalog> ReadAsync(CancellationToken token, Consistency consistency = default) =>
        (await SeeAsync(consistency, token)).Catalog;

    /// <param name="change">Returns its argument to change nothing. It may be called several times.</param>
    /// <param name="also">Gets the old and the new catalog, and adds to their transaction.</param>
    public async Task<IndexCatalog> ChangeAsync(Func<IndexCatalog, IndexCatalog> change, CancellationToken token,
        Func<IndexCatalog, IndexCatalog, StoreTransaction, Task>? also = null)
    {
        while (true)
        {
            Seen seen = await SeeAsync(default, token);
            IndexCatalog next = change(seen.Catalog);
            if (ReferenceEquals(next, seen.Catalog)) return next;
            StoreTransaction write = store.Transaction().RequireVersion(_key, seen.Version).Put(_key, next.Encode());
            if (also is not null) await also(seen.Catalog, next, write);
            if (await write.UseReserve().CommitAsync(token) is { Committed: true, Versions: [long version, ..] })
                return Note(new Seen(next, version)).Catalog;
        }
    }

    /// <summary>Makes an operator's changes in one commit, and then does the upkeep.</summary>
    public async Task ChangeAndKeepUpAsync<T>(
        IEnumerable<T> items, Func<IndexCatalog, T, IndexCatalog> change, CancellationToken token)
    {
        await ChangeAsync(catalog => items.Aggregate(catalog, change), token);
        try
        {
            await KeepUpAsync(token);
        }
        catch (KeyValueException failure)
        {
            // Any other code would say that nothing has changed.
            throw new OutcomeUnknownException(
                $"The change is stored, and the silos will finish it. A later step failed: {failure.Message}", failure);
        }
    }

    /// <summary>Writes the guards that are due, and then deletes dropped indexes. Any silos may do that at once.
    /// </summary>
    public async Task<IndexCatalog> KeepUpAsync(CancellationToken token)
    {
        IndexCatalog catalog;
        while ((catalog = await ReadAsync(token)).NeedsUpkeep)
        {
            Task shared;
            lock (_lock)
            {
                if (_upkeep.IsCompleted) _upkeep = (runtime ?? ProviderRuntime.System).Start(() => DoUpkeepAsync(default));
                shared = _upkeep;
            }
            try
            {
                await shared.WaitAsync(token);
            }
            catch (OutcomeUnknownException)
            {
                // Every step may be repeated. The caller must not take this for the outcome of its own write.
            }
        }
        return catalog;
    }

    private async Task DoUpkeepAsync(CancellationToken token)
    {
        while (await SeeAsync(default, token) is { Catalog.NeedsUpkeep: true } seen)
        {
            if (Array.Find(seen.Catalog.Kinds, kind => !kind.AreGuardsWritten) is { } due)
            {
                if (!await TryWriteGuardsAsync(seen, StateKind.Parse(due.Prefix), token)) continue;
                await ChangeAsync(catalog => catalog with
                {
                    Kinds = Array.ConvertAll(
                        catalog.Kinds, kind => kind == due ? due with { AreGuardsWritten = true } : kind),
                }, token);
                continue;
            }
            long id = seen.Catalog.Dropped[0];
            await store.DeleteRangeAsync(KeyRange.Prefix(StoredIndex.PrefixOf(service, id)), default, token);
            await ChangeAsync(catalog => catalog with { Dropped = [.. catalog.Dropped.Except([id])] }, token);
        }
    }

    private async Task<bool> TryWriteGuardsAsync(Seen seen, StateKind kind, CancellationToken token)
    {
        byte[] guard = GuardOf(seen.Catalog, kind)!;
        foreach (int[] buckets in GuardWrites)
        {
            // Without this condition, a slow silo could give the guards an earlier epoch again.
            StoreTransaction write = store.Transaction().RequireVersion(_key, seen.Version).UseReserve();
            foreach (int bucket in buckets) write.Put(kind.GuardKey(bucket), guard);
            if (!(await write.CommitAsync(token)).Committed) return false;
        }
        return true;
    }

    private async Task<Seen> SeeAsync(Consistency consistency, CancellationToken token) =>
        await store.ReadAsync(_key, new ReadOptions(Consistency: consistency), token) is { } row
            && row.Version > _seen.Version
            ? Note(new Seen(IndexCatalog.Decode(_key, row.Value), row.Version))
            : _seen;

    private Seen Note(Seen seen)
    {
        lock (_lock) return _seen = seen.Version > _seen.Version ? seen : _seen;
    }

    private sealed record Seen(IndexCatalog Catalog, long Version);
}
