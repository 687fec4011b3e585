using System.Diagnostics;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>
/// Says what takes up the store's space. Callers share a measurement, and it outlasts their requests.
/// </summary>
internal sealed class UsageRoute(Backend backend, CancellationToken stopping)
{
    private const int Prefixes = 50;
    private const int MaxRunning = 4;

    /// <summary>A measurement is kept this many times as long as it took, so an open page adds little load.</summary>
    private const int RestPerWork = 30;

    private static readonly TimeSpan ReadingTime = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, Task<Measurement>> _byPrefix = new(BytesComparer.Instance);

    public Route Route => Route.Get("/v1/usage",
        "Lists the largest prefixes and, without a prefix, the parts of each node's directory. An answer is reused "
        + $"for {RestPerWork} times as long as it took.", GetAsync,
        Parameter.Bytes("prefix", "What the keys begin with."));

    private static bool IsOver(Task<Measurement> task) => task.IsCompleted
        && (!task.IsCompletedSuccessfully
            || Stopwatch.GetElapsedTime(task.Result.EndedAt) > RestPerWork * task.Result.Took);

    private async Task<UsageReport> GetAsync(Call call)
    {
        byte[] prefix = call.Bytes("prefix") ?? [];
        Task<Measurement>? task;
        lock (_lock)
        {
            foreach ((ReadOnlyMemory<byte> key, Task<Measurement> known) in _byPrefix)
                if (IsOver(known)) _byPrefix.Remove(key);
            if (!_byPrefix.TryGetValue(prefix, out task))
            {
                if (_byPrefix.Values.Count(other => !other.IsCompleted) >= MaxRunning)
                    throw new Refusal(503, "Unavailable", "This server is measuring other prefixes. Try again later.");
                _byPrefix[prefix] = task = Task.Run(() => MeasureAsync(prefix), CancellationToken.None);
            }
        }
        return (await task.WaitAsync(call.Token)).Report;
    }

    private async Task<Measurement> MeasureAsync(byte[] prefix)
    {
        long start = Stopwatch.GetTimestamp();
        StoreUsage usage = await new UsageSurvey(
            backend.Client.Connection, backend.Administration.GetStatusAsync, TimeProvider.System)
        {
            Prefix = prefix,
            Limit = Prefixes,
            ReadingTime = ReadingTime,
        }.RunAsync(stopping);
        var report = new UsageReport(DateTimeOffset.UtcNow, usage.Bytes,
            [.. usage.Prefixes.Select(one =>
                new PrefixRow(one.Keys, one.Bytes, Wire.Text(one.Prefix), Wire.Base64(one.Prefix)))],
            usage.Others.Keys, usage.Others.Bytes, usage.UnreadBytes, usage.Data,
            [.. usage.Nodes.Select(node => new DirectoryRow(node.Node.Value, node.Bytes, node.Parts))], usage.Missing);
        return new Measurement(report, Stopwatch.GetTimestamp(), Stopwatch.GetElapsedTime(start));
    }

    private sealed record Measurement(UsageReport Report, long EndedAt, TimeSpan Took);

    /// <summary>See <see cref="StoreUsage"/>.</summary>
    private sealed record UsageReport(DateTimeOffset Time, long Bytes, PrefixRow[] Prefixes, long OtherKeys,
        long OtherBytes, long UnreadBytes, IReadOnlyList<UsagePart> Data, DirectoryRow[] Nodes,
        IReadOnlyList<string> Missing);

    private sealed record PrefixRow(long Keys, long Bytes, string? Prefix = null, string? PrefixBase64 = null);

    private sealed record DirectoryRow(string Node, long Bytes, IReadOnlyList<UsagePart> Parts);
}
