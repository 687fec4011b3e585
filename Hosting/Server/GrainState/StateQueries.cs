using System.Buffers.Text;
using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Reads pages of states, by their type or by an index.</summary>
internal sealed class StateQueries(SiloStates states, EmptyAnswers empty)
{
    private const int PageStates = 1024;
    private const int ListedStates = 4096;
    private const int PageBytes = 4 << 20;

    private readonly ConcurrentDictionary<IndexShape, QueryValues> _values = [];

    private StateRows Rows => states.Rows;

    public async Task<StatePage<T>?> ListAsync<T>(StateKind kind, string? after, CancellationToken token)
    {
        if (states.OptionsOf(kind) is null) return null;
        await states.Moves.RequireReadableAsync(states.StorageOf(kind), token);
        byte[]? start = after is null ? null : [.. ProviderKeys.Encode(kind.Prefix), .. IndexEntries.ParsePlace(after)];
        StatePage<T> page = await ReadListAsync<T>(kind, start, token);
        if (after is null && page is { States: [], Next: null }) await empty.RequireDeclaredAsync(kind, token);
        return page;
    }

    public async Task<StatePage<T>?> QueryAsync<T>(IndexQuery query, CancellationToken token)
    {
        if (await AnswerAsync<T>(query, parsesText: false, token) is not { } page) return null;
        List<StoredState<T>> found = [];
        foreach (((StateAddress address, T state, RecordVersion version), _, string place, _) in page.Hits)
            found.Add(await DescribeAsync(address, state, version, place, token));
        return PageOf(query, page, [.. found]);
    }

    /// <summary>Queries for a caller that has neither the class nor the types of its values.</summary>
    public async Task<StatePage<byte[]>?> FindKeysAsync<T>(IndexQuery query, CancellationToken token) =>
        await AnswerAsync<T>(query, parsesText: true, token) is { } page
            ? PageOf(
                query, page,
                Array.ConvertAll(page.Hits, hit => new StoredState<byte[]>(default, hit.RowKey, "", hit.Place)))
            : null;

    private static StatePage<TState> PageOf<T, TState>(IndexQuery query, QueryPage<T> page, StoredState<TState>[] found) =>
        new(found, page.Next)
        {
            Hits = Array.ConvertAll(page.Hits, hit => (hit.RowKey, hit.MayRepeat)),
            Cursor = page.Cursor,
            Rows = page.Rows,
            Count = query.Counts ? page.Count ?? 0 : null,
        };

    private async Task<StatePage<T>> ReadListAsync<T>(StateKind kind, byte[]? start, CancellationToken token)
    {
        if (await Rows.Layout.IsUnusedAsync(token)) return new StatePage<T>([], Next: null);
        await Rows.Layout.RequireMovedAsync(token);
        List<StoredState<T>> page = [];
        (int prefix, int rows, long bytes) = (kind.Prefix.Length, 0, 0);
        await foreach ((StateAddress address, KeyValueEntry row) in
            new StateBrowser(Rows.Store).ScanAsync(kind.Prefix, keysOnly: false, start, token))
        {
            if (await RecordOfAsync(address, row, token) is { Value: { } value } record)
            {
                bytes += value.Length;
                page.Add(await DescribeAsync(address, Deserialize<T>(address, value)!, record.Version,
                    Base64Url.EncodeToString(row.Key.Span[prefix..]), token));
            }
            if (++rows == ListedStates || bytes >= PageBytes)
                return new StatePage<T>([.. page], Base64Url.EncodeToString(row.Key.Span[prefix..]));
        }
        return new StatePage<T>([.. page], Next: null);
    }

    private async Task<QueryPage<FoundState<T>>?> AnswerAsync<T>(
        IndexQuery query, bool parsesText, CancellationToken token)
    {
        QueryPage<FoundState<T>>? page = await ReadIndexAsync<T>(query, parsesText, token);
        if (query.After is null && page is { Hits: [], Next: null, Count: null or 0 })
            await empty.RequireStoredHereAsync(typeof(T), token);
        return page;
    }

    private async Task<QueryPage<FoundState<T>>?> ReadIndexAsync<T>(
        IndexQuery query, bool parsesText, CancellationToken token)
    {
        if (states.RulesOf<T>() is not { } rules
            || rules.Indexes.Find(index => index.Shape.Name == query.Index) is not ({ } own, var valueOf))
            return null;
        if (!await states.HaveArrivedAsync(token))
            throw new UnavailableException($"The index '{own.Name}' is built once the states' migration has finished.");
        if (await Rows.Layout.IsUnusedAsync(token)) return new([], Next: null);
        await Rows.Layout.RequireMovedAsync(token);
        await states.Indexes.RegisterAsync(rules, token);
        IndexShape shape = await states.Names.ShapeOfAsync(typeof(T), own, token);
        if (states.Indexes.Waits(shape)) throw new UnavailableException(IndexRegistrar.ExplainWait(shape));
        var indexed = new IndexedClass<T>(this, states, valueOf);
        QueryValues checks = _values.GetOrAdd(shape, _ => new QueryValues(Rows, shape, indexed.ValuesOf));
        query = await checks.FitAsync(query, parsesText, token);
        var values = new ValueRange(
            query.First, query.Before, query.FindsOne, Math.Clamp(query.Limit ?? PageStates, 1, PageStates))
        {
            IsReversed = query.IsReversed,
        };
        QueryPage<FoundState<T>>? page = await new IndexReader<T>(Rows, shape, indexed, values).AnswerAsync(
            new QueryStep(query.After) { IsExact = query.IsExact, Cursor = query.Cursor, Rows = query.Rows, Counts = query.Counts }, token);
        if (query.FindsOne && page is { Hits: [], Next: null }) await checks.RequireWholeAsync(query.First, token);
        return page;
    }

    /// <summary>Reads the state again only if the scanned row does not tell all.</summary>
    private ValueTask<StoredRecord?> RecordOfAsync(StateAddress address, KeyValueEntry row, CancellationToken token) =>
        row.Version != 0 && RecordHead.Decode(row.Key, row.Value) is { Chunks: null } head
            ? new(new StoredRecord(head.Value, new(row.Version, HasChunks: false), new(row.Value, row.Version)))
            : new(Rows.ReadAsync(address, token));

    private T? Deserialize<T>(StateAddress address, ReadOnlyMemory<byte> value)
    {
        try
        {
            return states.OptionsOf(address.Kind)!.Deserialize<T>(value);
        }
        catch (Exception failure) when (failure is not KeyValueException)
        {
            throw new InvalidDataException($"The state {address} cannot be read as {typeof(T)}: {failure.Message}");
        }
    }

    private async ValueTask<StoredState<T>> DescribeAsync<T>(
        StateAddress address, T state, RecordVersion version, string place, CancellationToken token)
    {
        (GrainId id, bool isShortened) = await states.FindIdAsync(address, token);
        return new(id, state, version.ETag!, place) { IsIdShortened = isShortened };
    }

    private sealed class IndexedClass<T>(StateQueries queries, SiloStates states, Func<T, object?> valueOf)
        : IIndexedClass<T>
    {
        public ValueTask<IndexKeeper?> FindKeeperAsync(StoredIndex index, CancellationToken token) =>
            states.FindKeeperAsync(index, token);

        public (T State, byte[][] Values) Read(StateAddress address, ReadOnlyMemory<byte> stored) =>
            queries.Deserialize<T>(address, stored) is { } state
                ? (state, IndexValues.EncodeAll(valueOf(state)))
                : (default!, []);

        /// <summary>What the index's function returns for a stored state; null if this silo lacks its storage.</summary>
        public object? ValuesOf(StateAddress address, ReadOnlyMemory<byte> stored) =>
            states.OptionsOf(address.Kind) is not null && queries.Deserialize<T>(address, stored) is { } state
                ? valueOf(state)
                : null;
    }
}
