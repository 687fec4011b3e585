using System.Numerics;
using System.Text.Unicode;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Counts the reads, writes or conflicts of one slice of time, and keeps the keys of a few.</summary>
/// <remarks>
/// Each operation has a random rank, and those with the lowest stay. So two samples can be joined, and the lowest of
/// any sample are a fair sample too. Ranks that are too high are never drawn: their operations are skipped.
/// </remarks>
internal sealed class OperationSampler(ulong seed)
{
    private const int MostKeys = 128;
    private const int KeyBytes = OperationSample.KeyBytes;

    private readonly long[] _latencies = new long[OperationSample.LatencySteps];

    // The highest rank leaves first.
    private readonly PriorityQueue<SampledKey, double> _keys = new();
    private SplitMix64 _random = new(seed);
    private long _skip;

    public long Count { get; private set; }

    private double Bound => _keys.Count == MostKeys && _keys.TryPeek(out _, out double highest) ? -highest : 1;

    /// <returns>Whether the batch's keys must be offered.</returns>
    public bool Add(int operations, TimeSpan latency)
    {
        Count += operations;
        _latencies[OperationSample.StepOf(latency)] += operations;
        if (_skip < operations) return true;
        _skip -= operations;
        return false;
    }

    /// <summary>Counts one operation that has no latency.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        Count++;
        if (Wants()) Keep(key);
    }

    /// <summary>Whether the next operation's key must be kept.</summary>
    public bool Wants() => _skip-- <= 0;

    public void Keep(ReadOnlySpan<byte> key)
    {
        Keep(new SampledKey(Shorten(key).ToArray(), DigestOf(key)), Bound * _random.NextUnit());
        _skip = Bound is < 1 and var bound ? (long)(Math.Log(1 - _random.NextUnit()) / Math.Log(1 - bound)) : 0;
    }

    public void Add(OperationSampler other)
    {
        Count += other.Count;
        for (int step = 0; step < _latencies.Length; step++) _latencies[step] += other._latencies[step];
        foreach ((SampledKey key, double negated) in other._keys.UnorderedItems) Keep(key, -negated);
    }

    public OperationSample Describe(int mostKeys)
    {
        SampledKey[] keys = [.. _keys.UnorderedItems.OrderByDescending(item => item.Priority).Take(mostKeys)
            .Select(item => item.Element)];
        bool hasLongKey = keys.Any(key => key.Start.Length >= OperationSample.ShortestCutBytes);
        return new OperationSample(Count, _latencies[..(_latencies.LastIndexOfAnyExcept(0) + 1)],
            [.. keys.Select(key => key.Start)], hasLongKey ? [.. keys.Select(key => key.Digest)] : null);
    }

    private static uint DigestOf(ReadOnlySpan<byte> key)
    {
        if (key.Length <= KeyBytes) return 0;
        uint digest = uint.MaxValue;
        foreach (byte one in key) digest = BitOperations.Crc32C(digest, one);
        return Math.Max(digest, 1);
    }

    /// <summary>Cuts a text before a character, so that it stays a text.</summary>
    private static ReadOnlySpan<byte> Shorten(ReadOnlySpan<byte> key)
    {
        if (key.Length <= KeyBytes) return key;
        for (int length = KeyBytes; length >= OperationSample.ShortestCutBytes; length--)
            if (Utf8.IsValid(key[..length])) return key[..length];
        return key[..KeyBytes];
    }

    private void Keep(SampledKey key, double rank)
    {
        if (_keys.Count < MostKeys) _keys.Enqueue(key, -rank);
        else _keys.EnqueueDequeue(key, -rank);
    }
}
