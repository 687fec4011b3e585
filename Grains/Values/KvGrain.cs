using System.Runtime.CompilerServices;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Serves clients on their gateway's silo: the client library with <see cref="Execute"/>, and applications with the
/// other calls.
/// </summary>
/// <param name="gateway">Null if the silo does not use <c>Orleans.Raft.Server</c>.</param>
[StoreGrain("kv")]
[StatelessWorker, Reentrant, GrainDirectory(NoDirectory.Name), KnowsVersions]
internal sealed partial class KvGrain(
    SiloNodes nodes, NodePlaces places, SiloAddresses silos, SiloStore store, GatewayLoad? gateway = null)
    : Grain, IKvGrain
{
    private const int MaxPageRows = 10_000;
    private const int MaxPageBytes = 1 << 20;

    private const string Answered = nameof(GroupReplyStatus.Answered);

    public Task Put(byte[] key, byte[] value, KvFamily family) =>
        GuardAsync(SizeOf(key, value), () => store.Client.PutAsync(key, value, (ColumnFamily)family));

    public Task<byte[]?> Get(byte[] key, KvFamily family, KvConsistency consistency) => OutsideTurnsAsync(async () =>
    {
        using CallMemory.Share share = Reserve(SizeOf(key));
        var options = new ReadOptions((ColumnFamily)family, (Consistency)consistency);
        if (await store.Client.GetAsync(key, options) is not { } value) return null;
        CountResult(share, value.Length);
        return Payload.Of(value);
    });

    public Task Delete(byte[] key, KvFamily family) =>
        GuardAsync(SizeOf(key), () => store.Client.DeleteAsync(key, (ColumnFamily)family));

    public Task Append(byte[] key, byte[] suffix, KvFamily family) =>
        GuardAsync(SizeOf(key, suffix), () => store.Client.AppendAsync(key, suffix, (ColumnFamily)family));

    public Task<KvCompareAndSetResult> CompareAndSet(byte[] key, byte[]? expected, byte[]? replacement,
        KvFamily family) => OutsideTurnsAsync(async () =>
    {
        using CallMemory.Share share = Reserve(SizeOf(key, expected, replacement));
        CompareAndSetResult result =
            await store.Client.CompareAndSetAsync(key, expected, replacement, (ColumnFamily)family);
        // Only a mismatch has a value, and it has changed nothing.
        if (result.Current is { } found) CountResult(share, found.Length);
        return new KvCompareAndSetResult(result.Applied, result.Current is { } current ? Payload.Of(current) : null);
    });

    public Task Batch(KvWrite[] writes) => GuardAsync(writes?.Sum(write => SizeOf(write?.Key, write?.Value)) ?? 0, () =>
        writes is null || Array.IndexOf(writes, null) >= 0
            ? throw new KeyValueArgumentException(
                "BadArgument", "The batch, or one of its writes, is null; nothing was changed.")
            : store.Client.BatchAsync(
                [.. writes.Select(w => new WriteOperation(w.Key, w.Value, (ColumnFamily)w.Family))]));

    public Task<KvPage> Scan(KvScan scan) => OutsideTurnsAsync(async () =>
    {
        if (scan is null) throw new KeyValueArgumentException("BadArgument", "The scan is null; it must name a range.");
        if (scan.PageRows is < 1 or > MaxPageRows)
            throw new KeyValueArgumentException("BadArgument",
                $"PageRows is {scan.PageRows}; it must be 1 to {MaxPageRows}.");
        using CallMemory.Share share = Reserve(SizeOf(scan.Start, scan.End));
        var rows = new List<KvRow>();
        int bytes = 0;
        // Read one extra row to find out whether another page follows.
        var options =
            new ScanOptions((ColumnFamily)scan.Family, (Consistency)scan.Consistency, scan.PageRows + 1, scan.Reverse)
            {
                KeysOnly = scan.KeysOnly,
            };
        await foreach (KeyValueEntry row in store.Client.ScanAsync(scan.Start, scan.End, options))
        {
            int size = row.Key.Length + row.Value.Length;
            if (rows.Count == scan.PageRows || (rows.Count > 0 && bytes + size > MaxPageBytes))
                return new KvPage([.. rows], scan.Reverse
                    ? scan with { End = rows[^1].Key }
                    : scan with { Start = Payload.Of(row.Key) });
            CountResult(share, size);
            rows.Add(new KvRow(Payload.Of(row.Key), Payload.Of(row.Value)));
            bytes += size;
        }
        return new KvPage([.. rows], null);
    });

    public Task<long> DeleteRange(KvRange range, KvFamily family) =>
        GuardAsync(() => store.Client.DeleteRangeAsync(RangeOf(range), (ColumnFamily)family));

    public Task<long> Count(KvRange range, KvFamily family, KvConsistency consistency) => GuardAsync(() =>
        store.Client.CountAsync(RangeOf(range), new ReadOptions((ColumnFamily)family, (Consistency)consistency)));

    // Null must not mean "unbounded": a forgotten bound would then delete far too much.
    private static KeyRange RangeOf(KvRange? range) => range is { Start: not null, End: not null }
        ? new KeyRange(range.Start, range.End)
        : throw new KeyValueArgumentException("BadArgument",
            "The range, or one of its bounds, is null; nothing was changed. Pass an empty array for an open bound.");

    /// <summary>
    /// Converts the store's exceptions to <c>KvGrainException</c>, which every Orleans client can deserialize.
    /// </summary>
    /// <param name="bytes">The size of the arguments.</param>
    private async Task GuardAsync(long bytes, Func<Task> call, [CallerMemberName] string operation = "")
    {
        RequestMeasurement measured = RequestMetrics.Begin(operation);
        try
        {
            using CallMemory.Share share = Reserve(bytes);
            await call();
            measured.End(Answered);
        }
        catch (KeyValueException failure)
        {
            measured.End(failure.Code);
            throw new KvGrainException(failure.Code, failure.Message);
        }
        catch
        {
            measured.End(RequestMetrics.UnexpectedError);
            throw;
        }
    }

    internal static async Task<T> GuardAsync<T>(Func<Task<T>> call, [CallerMemberName] string operation = "")
    {
        RequestMeasurement measured = RequestMetrics.Begin(operation);
        try
        {
            T result = await call();
            measured.End(Answered);
            return result;
        }
        catch (KeyValueException failure)
        {
            measured.End(failure.Code);
            throw new KvGrainException(failure.Code, failure.Message);
        }
        catch
        {
            measured.End(RequestMetrics.UnexpectedError);
            throw;
        }
    }
}
