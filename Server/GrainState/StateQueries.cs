using System.Buffers.Text;
using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Reads pages of states, by their type or by an index.</summary>
internal sealed class StateQueries(SiloStates states)
{
    private const int PageStates = 1024;
    private const int ListedStates = 4096;
    private const int PageBytes = 4 << 20;

    private StateRows Rows => states.Rows;

    public async Task<StatePage<T>?> ListAsync<T>(StateKind kind, string? after, CancellationToken token)
    {
        if (states.OptionsOf(kind) is null) return null;
        byte[]? start = after is null ? null : [.. ProviderKeys.Encode(kind.Prefix), .. ParsePlace(after)];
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
                page.Add(
                    await DescribeAsync(address, Deserialize<T>(address, value)!, record, row.Key[prefix..], token));
            }
            if (++rows == ListedStates || bytes >= PageBytes)
                return new StatePage<T>([.. page], Base64Url.EncodeToString(row.Key.Span[prefix..]));
        }
        return new StatePage<T>([.. page], Next: null);
    }

    public async Task<StatePage<T>?> QueryAsync<T>(IndexQuery query, CancellationToken token)
    {
        if (states.RulesOf<T>() is not { } rules
            || rules.Indexes.Find(index => index.Shape.Name == query.Index) is not ({ } shape, var valueOf))
            return null;
        if (!await states.HaveArrivedAsync(token))
            throw new UnavailableException(
                $"The index '{shape.Name}' is built once the states have finished moving in.");
        if (await Rows.Layout.IsUnusedAsync(token)) return new StatePage<T>([], Next: null);
        await Rows.Layout.RequireMovedAsync(token);
        await states.Indexes.RegisterAsync(rules, token);
        shape = await states.Names.ShapeOfAsync(typeof(T), shape, token);
        for (StoredIndex? index = Rows.Catalog.Known.Find(shape); ;)
        {
            if (index is not { Stage: IndexStage.Ready })
                index = RequireReady((await Rows.Catalog.ReadAsync(token)).Find(shape), shape);
            if (await states.FindKeeperAsync(index, token) is not { } keeper) return null;
            await keeper.ResolveMarksAsync(token);
            StoredIndex used = index;
            StatePage<T> page = await ReadAsync<T>(await FindEntriesAsync(index, query, token), LimitOf(query),
                (state, address, entry) => state is not null && Matches(IndexValues.EncodeAll(valueOf(state)), query,
                    value => used.EntryOf(value, address).SequenceEqual(entry)), token);
            if (query.FindsOne && page.States.Length > 0) return new StatePage<T>(page.States[..1], Next: null);

            // What is missing counts only if the index was complete all the while.
            index = (await Rows.Catalog.ReadAsync(token)).Find(shape);
            if (index is { Stage: IndexStage.Ready } && index.Id == used.Id && index.Kinds.SequenceEqual(used.Kinds))
                return page;
        }
    }

    private static int LimitOf(IndexQuery query) => Math.Clamp(query.Limit ?? PageStates, 1, PageStates);

    /// <summary>A state may have changed since its entry was read. Then any of its values may match.</summary>
    private static bool Matches(byte[][] values, IndexQuery query, Predicate<byte[]> isOfEntry) =>
        (Array.FindAll(values, isOfEntry) is [_, ..] found ? found : values).Any(value =>
            value.AsSpan().SequenceCompareTo(query.First) >= 0 && value.AsSpan().SequenceCompareTo(query.Before) < 0);

    private static StoredIndex RequireReady(StoredIndex? index, IndexShape shape) => index switch
    {
        { Stage: IndexStage.Ready } => index,
        { Stage: IndexStage.Building } => throw new UnavailableException(
            $"The index '{shape.Name}' is being built, and has {index.Visited} states so far. Try again."),
        null => throw new InvalidOperationException($"The index '{shape.Name}' has been dropped."),
        _ => throw new InvalidOperationException($"The build of the index '{shape.Name}' has met problems "
            + $"({index.ProblemCount}). Mend them, and run: kv state rebuild {shape.Name}. "
            + $"{string.Join(' ', index.Problems.Take(3))}"),
    };

    private static byte[] ParsePlace(string after) => Base64Url.IsValid(after) && after.Length < 4096
        ? Base64Url.DecodeFromChars(after)
        : throw new ArgumentException("This is not the place of a stored state.", nameof(after));

    /// <summary>Reads the state again only if the scanned row does not tell all.</summary>
    private ValueTask<StoredRecord?> RecordOfAsync(StateAddress address, KeyValueEntry row, CancellationToken token) =>
        row.Version != 0 && RecordHead.Decode(row.Key, row.Value) is { Chunks: null } head
            ? new(new StoredRecord(head.Value, new(row.Version, HasChunks: false), new(row.Value, row.Version)))
            : new(Rows.ReadAsync(address, token));

    /// <returns>Each state with its entry's key after the index's prefix.</returns>
    private async Task<(StateAddress, byte[])[]> FindEntriesAsync(
        StoredIndex index, IndexQuery query, CancellationToken token)
    {
        const int Keyed = StoredIndex.MostKeyedBytes;
        byte[] prefix = index.Entries(Rows.Service);
        KeyRange range = query.FindsOne
            ? KeyRange.Prefix((byte[])[.. prefix, .. StoredIndex.KeyOf(query.First)])
            : new KeyRange((byte[])[.. prefix, .. query.First.Take(Keyed)], query.Before.Length <= Keyed
                ? (byte[])[.. prefix, .. query.Before]
                : KeyRange.Prefix((byte[])[.. prefix, .. query.Before[..Keyed]]).End);
        if (query.After is { } after && (byte[])[.. prefix, .. ParsePlace(after), 0] is var next
            && next.AsSpan().SequenceCompareTo(range.Start.Span) > 0) range = range with { Start = next };
        if (range.Start.Span.SequenceCompareTo(range.End.Span) >= 0) return [];

        KeyValueEntry[] entries = !(query.FindsOne && index.Shape.IsUnique)
            ? await Rows.Store.ScanAsync(range, new ScanOptions(Limit: LimitOf(query)), token).ToArrayAsync(token)
            : await Rows.Store.GetAsync(range.Start, default, token) is { } only ? [new(range.Start, only)] : [];
        return Array.ConvertAll(entries, entry =>
            (StateAddress.Parse(entry.Value.Span) ?? throw RowFormat.Unreadable(entry.Key),
                entry.Key[prefix.Length..].ToArray()));
    }

    /// <summary>Reads states until a page is full. The first reads are few, in case the states are large.</summary>
    private async Task<StatePage<T>> ReadAsync<T>((StateAddress Address, byte[] Place)[] found, int limit,
        Func<T?, StateAddress, byte[], bool> matches, CancellationToken token)
    {
        List<StoredState<T>> page = [];
        List<byte[]> keys = [];
        int done = 0;
        for (long bytes = 0; done < found.Length && bytes < PageBytes;)
        {
            int count = done == 0 ? 8 : (int)Math.Clamp((long)done * PageBytes / (bytes + 1), 8, 512);
            (StateAddress Address, byte[] Place)[] part = found[done..Math.Min(found.Length, done + count)];
            StoredRecord?[] records = await Together.AllAsync(part.Select(one => Rows.ReadAsync(one.Address, token)));
            done += part.Length;
            foreach (((StateAddress address, byte[] place), StoredRecord? record) in part.Zip(records))
            {
                if (record?.Value is not { } value) continue;
                bytes += value.Length;
                T? state = Deserialize<T>(address, value);
                if (!matches(state, address, place)) continue;
                page.Add(await DescribeAsync(address, state!, record, place, token));
                keys.Add(address.RowKey);
            }
        }
        bool hasMore = done < found.Length || found.Length == limit;
        return new StatePage<T>([.. page], hasMore ? Base64Url.EncodeToString(found[done - 1].Place) : null)
        {
            RowKeys = [.. keys],
        };
    }

    private T? Deserialize<T>(StateAddress address, ReadOnlyMemory<byte> value)
    {
        try
        {
            return states.OptionsOf(address.Kind)!.Deserialize<T>(value);
        }
        catch (Exception failure)
        {
            throw new InvalidDataException($"The state {address} cannot be read as {typeof(T)}: {failure.Message}");
        }
    }

    private async ValueTask<StoredState<T>> DescribeAsync<T>(
        StateAddress address, T state, StoredRecord record, ReadOnlyMemory<byte> place, CancellationToken token)
    {
        (byte[]? type, byte[]? key) = await new StateBrowser(Rows.Store).FindIdAsync(address, token);
        var id = new GrainId(new GrainType(type ?? Encoding.ASCII.GetBytes(address.Kind.Type)),
            new IdSpan(key ?? Encoding.ASCII.GetBytes(address.Key)));
        return new(id, state, record.Version.ETag!, Base64Url.EncodeToString(place.Span))
        {
            IsIdShortened = type is null || key is null,
        };
    }
}
