using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <content>Reads and watches.</content>
internal sealed partial class KvCalls
{
    private const int MaxPageRows = 10_000, MaxPageBytes = 1 << 20;
    private const int MaxReadKeys = 10_000, MaxReadBytes = 16 << 20;

    /// <summary>Limits how many values a call reads after its result has become too large.</summary>
    private const int ReadsAtOnce = 128;

    // The most frequent read does without GuardAsync, which would cost it a closure and a second task.
    public async Task<byte[]?> Get(byte[] key, KvFamily family, KvConsistency consistency)
    {
        RequestMeasurement measured = RequestMetrics.Begin();
        try
        {
            using ICallShare? share = reserve?.Invoke(SizeOf(key));
            ReadOnlyMemory<byte>? value = await store.GetAsync(key, OptionsOf(family, consistency));
            if (value is { } counted) share?.CountResult(counted.Length);
            measured.End(Answered);
            return value is { } found ? Payload.Of(found) : null;
        }
        catch (Exception failure)
        {
            EndWith(measured, failure);
            throw;
        }
    }

    public Task<KvVersionedValue?> Read(byte[] key, KvFamily family, KvConsistency consistency) =>
        GuardAsync(async () =>
    {
        using ICallShare? share = reserve?.Invoke(SizeOf(key));
        KvVersionedValue? row = await ReadRowAsync(key, family, consistency);
        share?.CountResult(row?.Value.Length ?? 0);
        return row;
    });

    public Task<KvVersionedValue?[]> ReadMany(byte[][] keys, KvFamily family, KvConsistency consistency) =>
        GuardAsync(async () =>
    {
        if (keys is null) throw BadArgument("The list of keys is null.");
        if (keys.Length > MaxReadKeys)
            throw new KeyValueArgumentException("BatchTooLarge",
                $"There are {keys.Length} keys; one call reads at most {MaxReadKeys}.");
        var rows = new List<KvVersionedValue?>(keys.Length);
        long bytes = 0;
        using ICallShare? share = reserve?.Invoke(keys.Sum(key => SizeOf(key)));
        // The first part is read at once.
        if (keys.Length > ReadsAtOnce) keys = Array.ConvertAll(keys, key => Copy(key));
        foreach (byte[][] part in keys.Chunk(ReadsAtOnce)) rows.AddRange(await Task.WhenAll(part.Select(CountAsync)));
        return rows.ToArray();

        // Each value is counted as it arrives, so that none is kept beyond the limits.
        async Task<KvVersionedValue?> CountAsync(byte[] key)
        {
            if (await ReadRowAsync(key, family, consistency) is not { } row) return null;
            if (Interlocked.Add(ref bytes, row.Value.Length) > MaxReadBytes)
                throw new KeyValueArgumentException("BatchTooLarge",
                    $"The values have more than {MaxReadBytes} bytes; read fewer keys in one call.");
            share?.CountResult(row.Value.Length);
            return row;
        }
    });

    public Task<KvPage> Scan(KvScan scan) => GuardAsync(async () =>
    {
        if (scan is null) throw BadArgument("The scan is null; it must name a range.");
        if (scan.PageRows is < 1 or > MaxPageRows)
            throw BadArgument($"PageRows is {scan.PageRows}; it must be 1 to {MaxPageRows}.");
        using ICallShare? share = reserve?.Invoke(SizeOf(scan.Start, scan.End));
        if (scan.WithStamp) return await ScanWithStampAsync(scan, share);
        scan = scan with { Start = Copy(scan.Start), End = Copy(scan.End) };
        var rows = new List<KvRow>();
        int bytes = 0;
        // Read one extra row to find out whether another page follows.
        var options = new ScanOptions((ColumnFamily)scan.Family, (Consistency)scan.Consistency, scan.PageRows + 1,
            scan.Reverse);
        await foreach (KeyValueEntry row in store.ScanAsync(scan.Start, scan.End,
            options with { KeysOnly = scan.KeysOnly }))
        {
            int size = row.Key.Length + row.Value.Length;
            if (rows.Count == scan.PageRows || (rows.Count > 0 && bytes + size > MaxPageBytes))
                return new KvPage([.. rows], scan.Reverse
                    ? scan with { End = [.. rows[^1].Key] }
                    : scan with { Start = Payload.Of(row.Key) });
            share?.CountResult(size);
            rows.Add(new KvRow(Payload.Of(row.Key), Payload.Of(row.Value)));
            bytes += size;
        }
        return new KvPage([.. rows], null);
    });

    public Task<long> Count(KvRange range, KvFamily family, KvConsistency consistency) =>
        GuardAsync(() => ForLongCalls.CountAsync(RangeOf(range), OptionsOf(family, consistency)));

    public Task<KvChangePage> GetChanges(KvWatch watch) => GuardAsync(async () =>
    {
        KvWatch asked = WithOwnBounds(watch ?? throw BadArgument("The watch is null; it must name a range."));
        // An open watch outlives the call, so it must not run on the caller's scheduler.
        KvChangePage page = await Task.Run(() => watches.GetChangesAsync(asked));
        return page with { Next = WithOwnBounds(page.Next) };

        static KvWatch WithOwnBounds(KvWatch watch) => watch with { Start = Copy(watch.Start), End = Copy(watch.End) };
    });

    private async Task<KvPage> ScanWithStampAsync(KvScan scan, ICallShare? share)
    {
        StampedRows found = await store.ScanWithStampAsync(new KeyRange(scan.Start, scan.End),
            new ScanOptions((ColumnFamily)scan.Family, (Consistency)scan.Consistency,
                Reverse: scan.Reverse) { KeysOnly = scan.KeysOnly });
        share?.CountResult(found.Rows.Sum(row => row.Key.Length + row.Value.Length));
        return new KvPage([.. found.Rows.Select(row => new KvRow(Payload.Of(row.Key), Payload.Of(row.Value)))],
            null) { Stamp = found.Stamp };
    }

    private static ReadOptions OptionsOf(KvFamily family, KvConsistency consistency) =>
        new((ColumnFamily)family, (Consistency)consistency);

    private async Task<KvVersionedValue?> ReadRowAsync(byte[] key, KvFamily family, KvConsistency consistency) =>
        await store.ReadAsync(key, OptionsOf(family, consistency)) is { } row
            ? new KvVersionedValue(Payload.Of(row.Value), row.Version, row.TimeLeft)
            : null;
}
