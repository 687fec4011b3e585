using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

internal enum IndexRole
{
    /// <summary>No build is known to have another function.</summary>
    Undisputed,

    /// <summary>The entries come from this build's function. Other builds mark the states that they write.</summary>
    Own,

    /// <summary>The entries come from another build's function, so this build marks the states that it writes.
    /// </summary>
    Foreign,
}

/// <summary>Says what an index is to this build, while builds with different functions for it run. Thread-safe.
/// </summary>
/// <remarks>A build whose function differs from an index stores a row below that index, in the transaction that adds a
/// successor. The successor belongs to the builds with such a row, and the older index to all others.</remarks>
internal sealed class IndexRoles(IKeyValueStore store, string service)
{
    /// <summary>By the id of the successor. The rows change only together with it.</summary>
    private readonly ConcurrentDictionary<long, string[]> _differing = [];

    /// <summary>Names this process's build of an index's function. Null in a process without functions.</summary>
    public Func<IndexShape, CancellationToken, ValueTask<string?>>? BuildOf { get; set; }

    public byte[] KeyOf(StoredIndex older, string build) => ProviderKeys.Encode(PrefixOf(older) + build);

    public async ValueTask<IndexRole> RoleOfAsync(IndexCatalog catalog, StoredIndex index, CancellationToken token)
    {
        if (BuildOf is null || await ListDifferingAsync(catalog, index.Shape, token) is not [_, ..] differing)
            return IndexRole.Undisputed;
        bool isOlder = catalog.FindOldest(index.Shape)!.Id == index.Id;
        string? build = await BuildOf(index.Shape, token);
        return isOlder == (build is not null && differing.Contains(build)) ? IndexRole.Foreign : IndexRole.Own;
    }

    /// <summary>The builds whose functions differ from the oldest index of a shape.</summary>
    public async ValueTask<string[]> ListDifferingAsync(IndexCatalog catalog, IndexShape shape, CancellationToken token)
    {
        if (catalog.Find(shape) is not { } newest || catalog.FindOldest(shape) is not { } older
            || older.Id == newest.Id) return [];
        if (_differing.TryGetValue(newest.Id, out string[]? known)) return known;
        string prefix = PrefixOf(older);
        return _differing[newest.Id] = await store.ScanAsync(KeyRange.Prefix(prefix), default, token)
            .Select(row => ProviderKeys.Describe(row.Key[prefix.Length..])).ToArrayAsync(token);
    }

    /// <summary>Finds the index that answers this build's queries. The older one does while the successor is built.
    /// </summary>
    public async ValueTask<(StoredIndex? Index, IndexRole Role)> FindAnsweringAsync(
        IndexCatalog catalog, IndexShape shape, CancellationToken token)
    {
        if (catalog.Find(shape) is not { } newest) return (null, IndexRole.Undisputed);
        IndexRole role = await RoleOfAsync(catalog, newest, token);
        if (role == IndexRole.Undisputed || (role == IndexRole.Own && newest.Stage != IndexStage.Building))
            return (newest, role);

        StoredIndex older = catalog.FindOldest(shape)!;
        // Only the successor gets new kinds of states.
        if (!older.Kinds.SequenceEqual(newest.Kinds)) return (newest with { Stage = IndexStage.Building }, role);
        return (older, role == IndexRole.Own ? IndexRole.Foreign : IndexRole.Own);
    }

    private string PrefixOf(StoredIndex older) => $"{StoredIndex.PrefixOf(service, older.Id)}differs/";
}
