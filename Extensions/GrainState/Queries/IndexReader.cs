using System.Buffers.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>What a query needs to know about the class of an index's states.</summary>
internal interface IIndexedClass<T>
{
    /// <summary>Null if this silo does not have the index.</summary>
    ValueTask<IndexKeeper?> FindKeeperAsync(StoredIndex index, CancellationToken token);

    /// <summary>Reads a stored state, and finds its encoded values in the index.</summary>
    (T State, byte[][] Values) Read(StateAddress address, ReadOnlyMemory<byte> stored);
}

/// <summary>A state as a query has read it.</summary>
internal readonly record struct FoundState<T>(StateAddress Address, T State, RecordVersion Version);

/// <summary>The silo's side of a query. It answers one step, and keeps nothing between steps.</summary>
internal sealed class IndexReader<T>(StateRows rows, IndexShape shape, IIndexedClass<T> states, ValueRange values)
{
    private const int PageBytes = 4 << 20;

    /// <summary>Entries are small, so a step that reads no states takes this many pages of them.</summary>
    private const int EntriesPerState = 4;

    /// <returns>Null if this silo does not have the index.</returns>
    /// <exception cref="UnavailableException">The index is being built.</exception>
    /// <exception cref="InvalidOperationException">The index has been dropped, or its build has failed.</exception>
    public async Task<QueryPage<FoundState<T>>?> AnswerAsync(QueryStep step, CancellationToken token)
    {
        // Another silo may have found the rows in a kind that has joined the index since this one looked.
        for (StoredIndex? index = step.Rows is null ? rows.Catalog.Known.Find(shape) : null; ;)
        {
            if (index is not { Stage: IndexStage.Ready })
                index = RequireReady((await rows.Catalog.ReadAsync(token)).Find(shape));
            if (await states.FindKeeperAsync(index, token) is not { } keeper) return null;
            await keeper.ResolveMarksAsync(token);
            StoredIndex used = index;
            QueryPage<FoundState<T>> page = await (step.Rows is { } keys ? ReadRowsAsync(index, keys, step.After, token)
                : step.Cursor is { } cursor ? FindMissedAsync(index, QueryCursor.Decode(cursor), token)
                : ReadPageAsync(index, step, token));
            if (values.FindsOne && page.Hits.Length > 0) return new(page.Hits[..1], Next: null);

            // What is missing counts only if the index was complete all the while.
            index = (await rows.Catalog.ReadAsync(token)).Find(shape);
            if (index is { Stage: IndexStage.Ready } && index.Id == used.Id && index.Kinds.SequenceEqual(used.Kinds))
                return page;
        }
    }

    private StoredIndex RequireReady(StoredIndex? index) => index switch
    {
        { Stage: IndexStage.Ready } => index,
        { Stage: IndexStage.Building } => throw new UnavailableException(
            $"The index '{shape.Name}' is being built, and has {index.Visited} states so far. Try again."),
        null => throw new InvalidOperationException($"The index '{shape.Name}' has been dropped."),
        _ => throw new InvalidOperationException($"The build of the index '{shape.Name}' has met problems "
            + $"({index.ProblemCount}). Fix them, and run: kv state rebuild {shape.Name}. "
            + $"{string.Join(' ', index.Problems.Take(3))}"),
    };

    private async Task<QueryPage<FoundState<T>>> ReadPageAsync(
        StoredIndex index, QueryStep step, CancellationToken token)
    {
        var entries = new IndexEntries(rows, index, values);
        (KeyValueEntry[]? whole, QueryCursor? cursor) = (null, null);
        // The entries of one value never move.
        if (step.IsExact && !values.FindsOne && !IndexEntries.IsEmpty(entries.Range)
            && rows.Store is KvClient client && await client.CanCatchUpAsync(token))
        {
            whole = await client.TryReadAtOnceAsync(entries.Range, values.Limit, token);
            cursor = QueryCursor.Of(index, whole is null ? await client.MarkAsync(entries.Range, token) : null);
        }
        KeyValueEntry[] found = whole
            ?? await entries.ReadAsync(
                step.After is null ? null : IndexEntries.ParsePlace(step.After), values.Limit, token);
        (QueryHit<FoundState<T>>[] hits, int done) = await ReadStatesAsync(
            index, Array.ConvertAll(found, entry => (IndexEntries.StateOf(entry), entries.PlaceOf(entry))), token);
        bool hasMore = done < found.Length || (whole is null && found.Length == values.Limit);
        return new(hits, hasMore ? Base64Url.EncodeToString(entries.PlaceOf(found[done - 1])) : null)
        {
            Cursor = whole is null || hasMore ? cursor?.Encode() : null,
        };
    }

    private async Task<QueryPage<FoundState<T>>> FindMissedAsync(
        StoredIndex index, QueryCursor cursor, CancellationToken token)
    {
        if (rows.Runtime.Faults.Has(FaultPoint.QuerySkipsMovedStates)) return new([], Next: null) { Rows = [] };
        if (rows.Store is not KvClient client) return new([], Next: null);
        (byte[][] keys, QueryCursor? next) = await new MissedStates(
            client, index, new IndexEntries(rows, index, values), EntriesPerState * values.Limit)
                .FindAsync(cursor, token);
        return new([], Next: null) { Rows = keys, Cursor = next?.Encode() };
    }

    private async Task<QueryPage<FoundState<T>>> ReadRowsAsync(
        StoredIndex index, byte[][] keys, string? after, CancellationToken token)
    {
        byte[] place = IndexEntries.ParsePlace(after ?? "");
        StateAddress[] addresses = Array.ConvertAll(keys, key =>
            StateAddress.Parse(key) is { OldHash: null } address && index.Kinds.Contains(address.Kind.Prefix)
                ? address
                : throw new ArgumentException($"The index '{shape.Name}' has no such state.", nameof(keys)));
        (QueryHit<FoundState<T>>[] hits, int done) =
            await ReadStatesAsync(index, Array.ConvertAll(addresses, address => (address, place)), token);
        return new(hits, Next: null) { Rows = keys[done..] };
    }

    /// <summary>Reads states until a page is full. The first reads are few, in case the states are large.</summary>
    /// <returns>Those that match, and how many were read.</returns>
    private async Task<(QueryHit<FoundState<T>>[] Hits, int Done)> ReadStatesAsync(
        StoredIndex index, (StateAddress Address, byte[] Place)[] found, CancellationToken token)
    {
        List<QueryHit<FoundState<T>>> hits = [];
        int done = 0;
        for (long bytes = 0; done < found.Length && bytes < PageBytes;)
        {
            int count = done == 0 ? 8 : (int)Math.Clamp((long)done * PageBytes / (bytes + 1), 8, 512);
            (StateAddress Address, byte[] Place)[] part = found[done..Math.Min(found.Length, done + count)];
            StoredRecord?[] records = await Together.AllAsync(part.Select(one => rows.ReadAsync(one.Address, token)));
            done += part.Length;
            foreach (((StateAddress address, byte[] place), StoredRecord? record) in part.Zip(records))
            {
                if (record?.Value is not { } stored) continue;
                bytes += stored.Length;
                (T state, byte[][] all) = states.Read(address, stored);
                // A state may have changed since its entry was read. Then any of its values may match.
                byte[][] own =
                    all.Length > 1 ? Array.FindAll(all, one => index.EntryOf(one, address).SequenceEqual(place)) : [];
                if (!Array.Exists(own.Length > 0 ? own : all, values.Contains)) continue;
                hits.Add(new(new(address, state, record.Version), address.RowKey, Base64Url.EncodeToString(place),
                    MayRepeat: all.Length > 1));
            }
        }
        return ([.. hits], done);
    }
}
