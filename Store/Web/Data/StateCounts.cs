using System.Diagnostics;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Counts the states of each kind, once for all callers, and only while somebody asks.</summary>
/// <remarks>A hash spreads the states of a kind over its buckets, so the first buckets are a fair sample.</remarks>
internal sealed class StateCounts(Backend backend)
{
    private const int SampleRows = 2000;

    /// <summary>Only its value shows that a row is cleared. Beyond this many bytes, the same share is assumed.</summary>
    private const int SampleBytes = 2 << 20;

    /// <summary>A count is kept this many times as long as it took, within the two limits below.</summary>
    private const int RestPerWork = 30;

    private static readonly TimeSpan LeastAge = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MostAge = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private Task<(StateCensus Census, long EndedAt, TimeSpan Took)>? _last;

    public Route Route => Route.Get("/v1/state-counts",
        $"Counts the states of each grain type and state name. Above {SampleRows} a count is estimated.", GetAsync);

    internal static async Task<KindCount> CountAsync(IKeyValueStore store, StateKind kind, int sampleRows)
    {
        var states = new StateBrowser(store);
        (long rows, long read, long cleared, long bytes, int bucket) = (0, 0, 0, 0, 0);
        byte[]? after = null;
        for (bool keysOnly = false; ; keysOnly = true)
        {
            await foreach ((StateAddress address, KeyValueEntry row) in states.ScanAsync(kind.Prefix, keysOnly, after, default))
            {
                if (rows >= sampleRows && address.Bucket != bucket) return Result(address.Bucket);
                (rows, bucket) = (rows + 1, address.Bucket);
                if (keysOnly) continue;
                (read, bytes) = (read + 1, bytes + row.Value.Length);
                if (RecordHead.IsCleared(row.Value.Span)) cleared++;
                if (bytes < SampleBytes) continue;
                after = row.Key.ToArray();
                break;
            }
            if (keysOnly || after is null) return Result(StateKind.Buckets);
        }

        KindCount Result(int buckets) => new(StateRow.Of(kind),
            (long)Math.Round((double)rows * (read - cleared) / Math.Max(1, read) * StateKind.Buckets / buckets),
            Estimated: buckets < StateKind.Buckets || (cleared > 0 && read < rows));
    }

    private async Task<StateCensus> GetAsync(Call call)
    {
        Task<(StateCensus Census, long EndedAt, TimeSpan Took)> last;
        lock (_lock)
        {
            if (_last is null or { IsCompleted: true, IsCompletedSuccessfully: false }
                || (_last.IsCompleted && IsOld(_last.Result)))
                _last = Task.Run(CountAllAsync, CancellationToken.None);
            last = _last;
        }
        return (await last.WaitAsync(call.Token)).Census;

        static bool IsOld((StateCensus, long EndedAt, TimeSpan Took) count) => Stopwatch.GetElapsedTime(count.EndedAt).Ticks
            > Math.Clamp(count.Took.Ticks * RestPerWork, LeastAge.Ticks, MostAge.Ticks);
    }

    private async Task<(StateCensus, long, TimeSpan)> CountAllAsync()
    {
        long start = Stopwatch.GetTimestamp();
        var states = new StateBrowser(backend.Store);
        List<KindCount> kinds = [];
        await foreach (StateKind kind in states.KindsAsync(new StateFilter(), default).Take(StateNames.MostTypes))
            kinds.Add(await CountAsync(backend.Store, kind, SampleRows));
        bool hasOld = await states.ScanOldAsync(service: null, keysOnly: true, after: null, default).AnyAsync();
        return (new StateCensus(DateTimeOffset.UtcNow, kinds, hasOld), Stopwatch.GetTimestamp(), Stopwatch.GetElapsedTime(start));
    }

    internal sealed record KindCount(StateRow Kind, long Count, bool Estimated);

    /// <param name="HasOldKeys">Whether some states still have the keys of version 0.2.0. Those are not counted.</param>
    private sealed record StateCensus(DateTimeOffset Time, IReadOnlyList<KindCount> Rows, bool HasOldKeys);
}
