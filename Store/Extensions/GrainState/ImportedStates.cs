using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Gives the states that were imported from an export of 0.2.0 their new keys. Silos cannot do that once their own move
/// has ended, because they cannot tell such rows from strays. It also tells histories and feeds of imported states.
/// </summary>
internal sealed class ImportedStates(IKeyValueStore store)
{
    private const int PageRows = 1024;

    private static readonly byte[] s_root = ProviderKeys.Encode(StateKind.Root);
    private static readonly byte[] s_oldRoot = ProviderKeys.Encode(StateKind.OldRoot);
    private static readonly byte[] s_layoutRoot = ProviderKeys.Encode(StateLayout.Root);

    /// <summary>The services whose move had ended when the file was exported. Their old rows are strays.</summary>
    private readonly HashSet<string> _moved = [];

    /// <summary>Whether the file has a row under an old key.</summary>
    public bool HasOldRows { get; private set; }

    /// <summary>Whether the file has a state, under a key of any version.</summary>
    public bool HasStates { get; private set; }

    /// <summary>Call this for every row of the file.</summary>
    public void Note(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        HasOldRows |= key.StartsWith(s_oldRoot);
        HasStates |= HasOldRows || key.StartsWith(s_root);
        if (key.StartsWith(s_layoutRoot) && value is [(byte)LayoutStage.Moved])
            _moved.Add(ProviderKeys.Describe(key[s_layoutRoot.Length..].ToArray()));
    }

    /// <summary>The imported states have new versions, and neither history nor events.</summary>
    /// <returns>Whether the store has a history or a feed.</returns>
    public async Task<bool> RestartRecordersAsync(CancellationToken token)
    {
        string[] services = await IndexCatalogRow.ReadAllAsync(store, token).Where(one => one.Catalog.Recorders is not [])
            .Select(one => one.Service).ToArrayAsync(token);
        foreach (string service in services) await new IndexCatalogRow(store, service).ChangeAsync(catalog => catalog.RestartRecorders(), token);
        return services is not [];
    }

    /// <param name="rows">The file's rows, all of which are written.</param>
    /// <returns>How many states were left out, because the store has them already.</returns>
    public async Task<long> MoveAsync(IAsyncEnumerable<KeyValueEntry> rows, CancellationToken token)
    {
        long leftOut = 0;
        var changed = new SortedSet<string>(StringComparer.Ordinal);
        await foreach (KeyValueEntry[] page in rows.Where(row => row.Key.Span.StartsWith(s_oldRoot))
            .Select(StateLayout.Trim).Chunk(PageRows).WithCancellation(token))
        {
            foreach (var group in page.GroupBy(row => StateAddress.Parse(row.Key.Span)?.Kind.Service))
            {
                if (group.Key is not { } service || _moved.Contains(service)) continue;
                var layout = StateLayout.Of(store, service);
                // A move that begins later finds these rows by itself.
                if (await layout.ReadAsync(token) == LayoutStage.Old) continue;
                changed.Add(service);
                if (await layout.MoveAsync([.. group], token) == group.Count()) continue;
                leftOut += (await Together.AllAsync(group.Select(row => store.GetAsync(row.Key, default, token))))
                    .Count(value => value is not null);
            }
        }
        // The moved states have no index entries.
        foreach (string service in changed)
        {
            await new IndexCatalogRow(store, service).ChangeAsync(catalog => catalog.Indexes
                .Select(index => index.Shape).Distinct().Aggregate(catalog, (all, shape) => all.Rebuild(shape)), token);
        }
        return leftOut;
    }
}
