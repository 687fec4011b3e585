using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The collections of one grain type with one name.</summary>
/// <param name="Name">As a part of a key.</param>
internal sealed record CollectionKind(StateKind Place, string Name)
{
    public CollectionAddress Of(string grainKey) => new(new StateAddress(Place, grainKey), Name);
}

/// <summary>A collection that has entries.</summary>
internal sealed record StoredCollection(CollectionAddress Address, CollectionHead Head);

/// <summary>An entry as an operator sees it.</summary>
/// <param name="Key">Is encoded.</param>
internal readonly record struct StoredEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>Finds, reads and erases the collections of all services, without knowing their classes.</summary>
internal sealed class CollectionBrowser(IKeyValueStore store)
{
    private const int PageRows = 1024, MaxAttempts = 50;

    /// <summary>Lists the kinds that have a place. A null argument stands for any.</summary>
    public IAsyncEnumerable<CollectionKind> ListKindsAsync(
        string? service, string? type, string? name, CancellationToken token) => store
        .ScanAsync(KeyRange.Prefix(CollectionPlaces.Root), default, token)
        .Select(row => new CollectionKind(
            ReceiptPlaces.Decode(row.Key, row.Value), ProviderKeys.Describe(row.Key).Split('/')[^1]))
        .Where(kind => (service ?? kind.Place.Service) == kind.Place.Service)
        .Where(kind => (type ?? kind.Place.Type) == kind.Place.Type && (name ?? kind.Name) == kind.Name);

    /// <summary>Lists a kind's collections in the order of their heads' keys. It reads the keys of the states among
    /// which these lie.</summary>
    /// <param name="after">The key of a head that was listed; null for the start.</param>
    public async IAsyncEnumerable<StoredCollection> ListAsync(
        CollectionKind kind, byte[]? after, [EnumeratorCancellation] CancellationToken token)
    {
        var rest = KeyRange.Prefix(kind.Place.Prefix);
        if (after is not null && !rest.Contains(after)) yield break;
        if (after is not null) rest = rest with { Start = KeyRange.NextKey(after) };
        var options = new ScanOptions(Limit: PageRows) { KeysOnly = true };
        for (int count = PageRows; count == PageRows;)
        {
            KeyValueEntry[] page = await store.ScanAsync(rest, options, token).ToArrayAsync(token);
            IEnumerable<CollectionAddress> heads = page.Select(row => CollectionAddress.ParseHead(row.Key.Span))
                .OfType<CollectionAddress>().Where(address => address.Name == kind.Name);
            foreach (CollectionAddress[] some in heads.Chunk(64))
            {
                StoredCollection?[] found = await Together.AllAsync(some.Select(head => FindAsync(head, token)));
                foreach (StoredCollection collection in found.OfType<StoredCollection>()) yield return collection;
            }
            count = page.Length;
            if (count > 0) rest = rest with { Start = KeyRange.NextKey(page[^1].Key.Span) };
        }
    }

    /// <summary>Lists the collections of one grain. All arguments are parts of keys, and null stands for any.</summary>
    public IAsyncEnumerable<StoredCollection> ListOfGrainAsync(
        string? service, string type, string key, string? name, CancellationToken token) =>
        ListKindsAsync(service, type, name, token)
            .Select(async (CollectionKind kind, CancellationToken ending) => await FindAsync(kind.Of(key), ending))
            .OfType<StoredCollection>();

    /// <returns>Null if the collection is empty.</returns>
    public async Task<StoredCollection?> FindAsync(CollectionAddress address, CancellationToken token) =>
        await store.GetAsync(address.HeadKey, default, token) is { } row
            ? new StoredCollection(address, CollectionHead.Decode(address.HeadKey, row))
            : null;

    /// <param name="limit">0 for all.</param>
    public IAsyncEnumerable<StoredEntry> ReadAsync(
        StoredCollection collection, EntrySpan span, int limit, CancellationToken token)
    {
        if (span.IsEmpty) return AsyncEnumerable.Empty<StoredEntry>();
        byte[] prefix = collection.Address.PrefixOf(collection.Head.Generation);
        byte[] start = [.. prefix, .. span.First.Span], end = [.. prefix, .. span.Before.Span];
        return store.ScanAsync(start, end, new(CollectionAddress.Family, default, limit, span.IsDescending), token)
            .Select(row => new StoredEntry(row.Key[prefix.Length..], EntryRow.Decode(row.Key, row.Value).Value));
    }

    /// <summary>Clears all collections of a grain, and deletes their rows, also those of earlier clears.</summary>
    /// <returns>How many entries the collections had.</returns>
    public async Task<long> EraseAsync(string service, string type, string key, CancellationToken token)
    {
        long count = 0;
        await foreach (CollectionKind kind in ListKindsAsync(service, type, name: null, token))
            count += await ClearAsync(kind.Of(key), token);
        var cleared = new ClearedEntries(store, service);
        await cleared.DeleteAsync(cleared.OfGrain(type, key), token);
        return count;
    }

    private async Task<long> ClearAsync(CollectionAddress address, CancellationToken token)
    {
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (await FindAsync(address, token) is not { Head: var head }) return 0;
            WritePlan clear = new WritePlan { UsesReserve = true }
                .RequireValue(address.HeadKey, head.Encode(), Reason.Collection)
                .Delete(address.HeadKey, Reason.Collection);
            ClearedEntries.Add(clear, address, head.Generation);
            if (await clear.CommitAsync(store, token) is null) return head.Count;
        }
        throw new ConflictException($"The grain kept changing its collection '{address.Name}', which was not cleared.");
    }
}
