using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The keys of some of the last seconds' operations, drawn by their load. It finds the key that divides that load.
/// </summary>
internal sealed class KeySample
{
    // A smaller sample says too little about the load.
    private const int Least = 64;
    private const int LeastKept = 128, MostKept = 1024;
    private const double KeptSeconds = 4;

    // Each of the two groups bears half.
    private const double SpanningCost = GroupLoad.SpanningCost / 2;

    // A split helps if neither group keeps more than this share of the load.
    private const double MostShare = 0.8;

    private static readonly Comparer<byte[]> s_order =
        Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly Queue<Drawn> _drawn = new();
    private SplitMix64 _random = new(1);
    private double _untilNext;

    /// <summary>The group's load, which sets how many operations are drawn and kept.</summary>
    public double Load { get; set; }

    private int Kept => (int)Math.Clamp(Load, LeastKept, MostKept);

    /// <param name="batch">Is well formed.</param>
    public void OfferWrites(ReadOnlySpan<byte> batch, StoreLimits limits)
    {
        var commands = new CommandBatchReader(batch);
        if (Skips(GroupLoad.Weigh(commands.Count, batch.Length))) return;
        while (commands.MoveNext())
        {
            int times = Draw(GroupLoad.Weigh(1, commands.Operation.Length));
            if (times == 0 || commands.Session.IsNone) continue;
            var keys = new OperationKeys(ParsedOperation.Parse(commands.Operation, limits, out _));
            if (!keys.MoveNext()) continue;
            ReadOnlySpan<byte> key = keys.Key, first = key, last = key;
            while (keys.MoveNext())
            {
                if (keys.Key.SequenceCompareTo(first) < 0) first = keys.Key;
                if (keys.Key.SequenceCompareTo(last) > 0) last = keys.Key;
                if (!StateSplits.IsState(key) && StateSplits.IsState(keys.Key)) key = keys.Key;
            }
            Keep(key, first, last, times);
        }
    }

    /// <param name="batch">Is well formed.</param>
    public void OfferReads(ReadOnlySpan<byte> batch, double load)
    {
        if (Skips(load)) return;
        var reads = new ReadBatchReader(batch);
        while (reads.MoveNext())
        {
            ReadOnlySpan<byte> key = reads.IsScan ? reads.Start : reads.Key;
            Keep(key, key, key, Draw(load / reads.Count));
        }
    }

    public void Clear() => _drawn.Clear();

    /// <summary>A key must divide both the older and the newer half of the sample, or the load is passing by.</summary>
    public SplitAdvice Advise(Predicate<byte[]> maySplitAt)
    {
        if (_drawn.Count < Least) return default;
        Drawn[] all = [.. _drawn];
        Sweep older = new(all[..(all.Length / 2)]), newer = new(all[(all.Length / 2)..]);
        (byte[]? best, double least) = (null, MostShare);
        foreach (byte[] key in newer.Firsts)
        {
            double share = Math.Max(older.LargerShareAt(key), newer.LargerShareAt(key));
            if (share < least && maySplitAt(key)) (best, least) = (key, share);
        }
        if (best is not null) return new SplitAdvice(SplitVerdict.Helps, best);

        byte[] median = all.Select(one => one.Key).Order(s_order).ElementAt(all.Length / 2);
        if (3 * all.Count(one => one.Key.AsSpan().SequenceEqual(median)) > all.Length)
            return new SplitAdvice(SplitVerdict.HotKey, median);
        if (8 * CountSpanning(median) <= all.Length) return new SplitAdvice(SplitVerdict.AscendingKeys);
        // One split makes both groups busier than this one is. The controller knows if further ones would pay.
        byte[][] firsts = [.. all.Select(one => one.First).Order(s_order)];
        return new SplitAdvice(SplitVerdict.SpanningCommits, maySplitAt(firsts[all.Length / 2]) ? firsts[all.Length / 2] : null)
        {
            SpanningTenths = (int)Math.Ceiling(10.0 * Math.Max(CountSpanning(median), CountSpanning(firsts[all.Length * 19 / 20])) / all.Length),
        };

        int CountSpanning(byte[] key) => all.Count(one => s_order.Compare(one.First, key) <= 0 && s_order.Compare(one.Last, key) > 0);
    }

    private bool Skips(double load)
    {
        if (_untilNext < load) return false;
        _untilNext -= load;
        return true;
    }

    /// <returns>How often an operation is drawn. Random steps keep a caller's pattern from hiding keys.</returns>
    private int Draw(double load)
    {
        int times = 0;
        for (_untilNext -= load; _untilNext < 0; times++)
            _untilNext += 2 * _random.NextUnit() * KeptSeconds * Math.Max(1, Load / MostKept);
        return times;
    }

    private void Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> first, ReadOnlySpan<byte> last, int times)
    {
        if (times == 0) return;
        byte[] named = QueueKeys.ForSplit(key).ToArray();
        first = StateSplits.ForSplit(QueueKeys.ForSplit(first));
        var drawn = new Drawn(named, first.SequenceEqual(named) ? named : first.ToArray(),
            last.SequenceEqual(named) ? named : last.ToArray());
        for (; times > 0; times--) _drawn.Enqueue(drawn);
        while (_drawn.Count > Kept) _drawn.Dequeue();
    }

    /// <summary>An operation. A split above its first key, and not above its last, divides it.</summary>
    /// <param name="Key">The key by which people know it.</param>
    private readonly record struct Drawn(byte[] Key, byte[] First, byte[] Last);

    /// <summary>Judges split keys, which must come in ascending order.</summary>
    private sealed class Sweep(Drawn[] drawn)
    {
        private readonly byte[][] _lasts = [.. drawn.Select(one => one.Last).Order(s_order)];
        private int _begun, _ended;

        public byte[][] Firsts { get; } = [.. drawn.Select(one => one.First).Order(s_order)];

        public double LargerShareAt(byte[] key)
        {
            int count = _lasts.Length;
            while (_begun < count && s_order.Compare(Firsts[_begun], key) < 0) _begun++;
            while (_ended < count && s_order.Compare(_lasts[_ended], key) < 0) _ended++;
            return (Math.Max(_ended, count - _begun) + (SpanningCost * (_begun - _ended))) / count;
        }
    }
}
