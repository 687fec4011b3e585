using System.Runtime.InteropServices;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A key's requests for each second.</summary>
/// <param name="Key">Its first 160 bytes.</param>
/// <param name="IsCut">Whether the key may be longer.</param>
internal sealed record HotKey(ReadOnlyMemory<byte> Key, double Reads, double Writes, double Conflicts, bool IsCut);

/// <summary>The keys with the most conflicts and requests in the last seconds, from the nodes' samples.</summary>
/// <param name="Keys">Those with conflicts first, and then the busiest.</param>
/// <param name="Conflicts">For each second, on all keys.</param>
/// <param name="Missing">The nodes that have not answered.</param>
internal sealed record HotKeys(IReadOnlyList<HotKey> Keys, double Conflicts, IReadOnlyList<NodeName> Missing)
{
    public const int Seconds = 10;

    private const int MaxKeys = 10;
    private const int KeysPerSlice = 128;

    /// <summary>Under an even load each sampled key stands for many requests, although it may have had one.</summary>
    private const int MinSamples = 5;

    /// <summary>Idle silos read some of the store's own rows a few times a second.</summary>
    private const int MinPolledRate = 100;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <param name="nodes">Each node to ask, with a group that has a replica there.</param>
    /// <exception cref="AccessDeniedException">The client is no administrator.</exception>
    public static async Task<HotKeys> AskAsync(KvClient client, IEnumerable<(NodeName Node, GroupId Group)> nodes,
        TimeProvider time, CancellationToken token)
    {
        Task<(NodeName Node, NodeActivity? Told)>[] answers = [.. nodes.Select(AskNodeAsync)];
        await Tasks.AwaitAllAsync(answers);
        return Of([.. answers.Select(answer => answer.Result)], time.GetUtcNow());

        async Task<(NodeName, NodeActivity?)> AskNodeAsync((NodeName Node, GroupId Group) asked)
        {
            var question = new ActivityQuestion(Span: 0, Since: -1000 * Seconds, KeysPerSlice);
            try
            {
                return (asked.Node,
                    await question.AskAsync(client, asked.Node, asked.Group).WaitAsync(s_timeout, time, token));
            }
            catch (TimeoutException)
            {
                return (asked.Node, null);
            }
        }
    }

    /// <param name="now">Stands in for the clock of a node that does not tell its time.</param>
    public static HotKeys Of(IReadOnlyList<(NodeName Node, NodeActivity? Told)> answers, DateTimeOffset now)
    {
        long end = now.ToUnixTimeMilliseconds() - (now.ToUnixTimeMilliseconds() % NodeActivity.SliceMilliseconds[0]);
        ActivitySlice[] slices = [.. answers.Select(answer => answer.Told).OfType<NodeActivity>().SelectMany(
            told => told.Slices.Where(slice => slice.Start >= (told.End ?? end) - (1000 * Seconds)))];
        Dictionary<SampledKey, double> reads = RatesOf(slices.Select(slice => slice.Reads));
        Dictionary<SampledKey, double> writes = RatesOf(slices.Select(slice => slice.Writes));
        OperationSample[] refused = [.. slices.Select(slice => slice.Conflicts).OfType<OperationSample>()];
        Dictionary<SampledKey, double> conflicts = RatesOf(refused);
        IEnumerable<HotKey> keys =
            from key in conflicts.Keys.Concat(writes.Keys).Concat(reads.Keys).Distinct()
            let hot = new HotKey(key.Start, reads.GetValueOrDefault(key), writes.GetValueOrDefault(key),
                conflicts.GetValueOrDefault(key), key.IsCut)
            where hot.Conflicts > 0 || hot.Reads + hot.Writes >= (IsPolled(key.Start) ? MinPolledRate : 1)
            orderby hot.Conflicts descending, hot.Reads + hot.Writes descending
            select hot;
        return new HotKeys([.. keys.Take(MaxKeys)], (double)refused.Sum(sample => sample.Count) / Seconds,
            [.. answers.Where(answer => answer.Told is null).Select(answer => answer.Node)]);
    }

    private static bool IsPolled(ReadOnlySpan<byte> key) => key.StartsWith("~orleans/"u8) && !StateSplits.IsState(key);

    private static Dictionary<SampledKey, double> RatesOf(IEnumerable<OperationSample> samples)
    {
        Dictionary<SampledKey, (int Samples, double Count)> found = [];
        foreach (OperationSample sample in samples)
        {
            foreach (SampledKey key in sample.ListKeys())
            {
                ref (int Samples, double Count) sum = ref CollectionsMarshal.GetValueRefOrAddDefault(found, key, out _);
                sum = (sum.Samples + 1, sum.Count + ((double)sample.Count / sample.Keys.Count));
            }
        }
        return found.Where(key => key.Value.Samples >= MinSamples)
            .ToDictionary(key => key.Key, key => key.Value.Count / Seconds);
    }
}
