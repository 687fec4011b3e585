using System.Buffers.Text;
using System.Text;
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
        if ((values.IsReversed || step.Counts) && values.First.AsSpan().SequenceCompareTo(values.Before) > 0)
            throw new ArgumentException("The range's first value is above its end. Give the lower bound first, also in reverse order.");
        // Another silo may have found the rows in a kind that has joined the index since this one looked.
        (StoredIndex? index, IndexRole role) =
            step.Rows is null ? await rows.Roles.FindAnsweringAsync(rows.Catalog.Known, shape, token) : default;
        while (true)
        {
            if (index is not { Stage: IndexStage.Ready }) (index, role) = await ReadAnsweringAsync(token);
            index = RequireReady(index);
            if (role != IndexRole.Foreign)
            {
                if (await states.FindKeeperAsync(index, token) is not { } keeper) return null;
                await keeper.ResolveMarksAsync(token);
            }
            (StoredIndex used, IndexRole usedRole) = (index, role);
            QueryPage<FoundState<T>> page = await (step.Rows is { } keys ? ReadRowsAsync(index, keys, step.After, token)
                : step.Cursor is { } cursor ? FindMissedAsync(index, QueryCursor.Decode(cursor), token)
                : step.Counts ? CountAsync(index, token)
                : values.IsReversed ? ReadHighestAsync(index, step, token)
                : ReadPageAsync(index, step, token));
            if (values.FindsOne && page.Hits.Length > 0) return new(page.Hits[..1], Next: null);

            // What is missing counts only if the index was complete all the while.
            (index, role) = await ReadAnsweringAsync(token);
            if (index is not { Stage: IndexStage.Ready } || (index.Id, role) != (used.Id, usedRole)
                || !index.Kinds.SequenceEqual(used.Kinds)) continue;
            return !values.FindsOne || role != IndexRole.Foreign ? page
                : throw new UnavailableException($"The index '{shape.Name}' is being rebuilt for its changed function, "
                    + "so it cannot tell yet that no state has the value. Try again.");
        }
    }

    private async Task<(StoredIndex? Index, IndexRole Role)> ReadAnsweringAsync(CancellationToken token) =>
        await rows.Roles.FindAnsweringAsync(await rows.Catalog.ReadAsync(token), shape, token);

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
            && rows.Store is KvClient client)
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

    private async Task<QueryPage<FoundState<T>>> CountAsync(StoredIndex index, CancellationToken token)
    {
        if (Math.Max(values.First.Length, values.Before.Length) > StoredIndex.MostKeyedBytes)
            throw new ArgumentException($"A count takes values of fewer than {StoredIndex.MostKeyedBytes} bytes. "
                + "For a longer value, count the results of FindAllAsync or RangeAsync.");
        var counter = new MatchCounter(rows, RequireClient("A count"), index, new IndexEntries(rows, index, values));
        return new([], Next: null) { Count = await counter.CountAsync(token) };
    }

    /// <summary>Each state comes at the places that it has when it is read, if those are within the page.</summary>
    private async Task<QueryPage<FoundState<T>>> ReadHighestAsync(StoredIndex index, QueryStep step, CancellationToken token)
    {
        var entries = new IndexEntries(rows, index, values);
        KvClient client = RequireClient("A query in reverse order");
        QueryCursor? cursor = step.IsExact && !IndexEntries.IsEmpty(entries.Range)
            ? QueryCursor.Of(index, await client.MarkAsync(entries.Range, token))
            : null;
        byte[]? after = step.After is null ? null : IndexEntries.ParsePlace(step.After);
        (KeyValueEntry[] found, bool areLast) =
            await HighestEntries.ReadAsync(client, index, entries.Below(after), values.Limit, rows.Runtime.Faults, token);
        (List<(byte[] Place, QueryHit<FoundState<T>> Hit)> hits, int done) =
            await ReadAtOwnPlacesAsync(index, Array.ConvertAll(found, IndexEntries.StateOf), token);
        byte[]? last = areLast && done == found.Length ? null : entries.PlaceOf(found[done - 1]);
        hits.RemoveAll(hit => hit.Place.AsSpan().SequenceCompareTo(last) < 0 || (after is not null && hit.Place.AsSpan().SequenceCompareTo(after) >= 0));
        hits.Sort((one, other) => other.Place.AsSpan().SequenceCompareTo(one.Place));
        if (hits.Count > values.Limit) last = hits[values.Limit - 1].Place;
        return new([.. hits.Take(values.Limit).Select(hit => hit.Hit)], last is null ? null : Base64Url.EncodeToString(last))
        {
            Cursor = cursor?.Encode(),
        };
    }

    /// <returns>Each state under each of its matching values, and how many were read.</returns>
    private async Task<(List<(byte[] Place, QueryHit<FoundState<T>> Hit)> Hits, int Done)> ReadAtOwnPlacesAsync(
        StoredIndex index, StateAddress[] addresses, CancellationToken token)
    {
        List<(byte[], QueryHit<FoundState<T>>)> hits = [];
        HashSet<string> seen = [];
        return (hits, await VisitAsync(addresses, (_, state, all) =>
        {
            if (!seen.Add(state.Address.Path)) return;
            foreach (byte[] place in all.Where(values.Contains).Select(value => index.EntryOf(value, state.Address)).DistinctBy(Convert.ToHexString))
                hits.Add((place, new(state, state.Address.RowKey, Base64Url.EncodeToString(place), MayRepeat: all.Length > 1)));
        }, token));
    }

    private KvClient RequireClient(string what) =>
        rows.Store as KvClient ?? throw new NotSupportedException($"{what} needs the silo's own store.");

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
                : throw new ArgumentException($"The index '{shape.Name}' does not cover the state '{Encoding.UTF8.GetString(key)}'.", nameof(keys)));
        if (values.IsReversed && await ReadAtOwnPlacesAsync(index, addresses, token) is var (placed, count))
            return new([.. placed.Select(one => one.Hit)], Next: null) { Rows = keys[count..] };
        (QueryHit<FoundState<T>>[] hits, int done) =
            await ReadStatesAsync(index, Array.ConvertAll(addresses, address => (address, place)), token);
        return new(hits, Next: null) { Rows = keys[done..] };
    }

    /// <returns>The states that match, and how many were read.</returns>
    private async Task<(QueryHit<FoundState<T>>[] Hits, int Done)> ReadStatesAsync(
        StoredIndex index, (StateAddress Address, byte[] Place)[] found, CancellationToken token)
    {
        List<QueryHit<FoundState<T>>> hits = [];
        int done = await VisitAsync(Array.ConvertAll(found, one => one.Address), (position, state, all) =>
        {
            (StateAddress address, byte[] place) = found[position];
            // A state may have changed since its entry was read. Then any of its values may match.
            byte[][] own = all.Length > 1 ? Array.FindAll(all, one => index.EntryOf(one, address).SequenceEqual(place)) : [];
            if (Array.Exists(own.Length > 0 ? own : all, values.Contains))
                hits.Add(new(state, address.RowKey, Base64Url.EncodeToString(place), MayRepeat: all.Length > 1));
        }, token);
        return ([.. hits], done);
    }

    /// <summary>Reads states until a page is full. The first reads are few, in case the states are large.</summary>
    /// <param name="visit">Gets the position, the state and its values, unless the state is cleared.</param>
    /// <returns>How many were read.</returns>
    private async Task<int> VisitAsync(StateAddress[] addresses, Action<int, FoundState<T>, byte[][]> visit, CancellationToken token)
    {
        int done = 0;
        for (long bytes = 0; done < addresses.Length && bytes < PageBytes;)
        {
            int count = done == 0 ? 8 : (int)Math.Clamp((long)done * PageBytes / (bytes + 1), 8, 512);
            foreach (StoredRecord? record in await Together.AllAsync(addresses.Skip(done).Take(count).Select(one => rows.ReadAsync(one, token))))
            {
                int position = done++;
                if (record?.Value is not { } stored) continue;
                bytes += stored.Length;
                (T state, byte[][] all) = states.Read(addresses[position], stored);
                visit(position, new(addresses[position], state, record.Version), all);
            }
        }
        return done;
    }
}
