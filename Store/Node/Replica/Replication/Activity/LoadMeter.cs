namespace Orleans.Raft.Node;

/// <summary>Measures a leader's load, second by second. Used only within the replica's turn.</summary>
internal sealed class LoadMeter
{
    private const double MostOfCore = 0.7;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private TimeSpan _since;
    private (long Writes, long WriteBytes, long Reads, double ReadLoad, TimeSpan InTurns) _counted;

    public KeySample Keys { get; } = new();

    public GroupLoad Load { get; private set; }

    public double OperationsPerSecond { get; private set; }

    /// <summary>The rate that a configured threshold is compared with. It ignores sizes.</summary>
    public double WeightedPerSecond { get; private set; }

    public void CountWrites(int count, int bytes)
    {
        _counted.Writes += count;
        _counted.WriteBytes += bytes;
    }

    public void CountReads(ReadOnlySpan<byte> batch, int count, int answerBytes)
    {
        double load = GroupLoad.Weigh(count, answerBytes) / GroupLoad.ReadsPerWrite;
        _counted.Reads += count;
        _counted.ReadLoad += load;
        Keys.OfferReads(batch, load);
    }

    public void CountTurn(TimeSpan duration) => _counted.InTurns += duration;

    /// <summary>Forgets what was measured as a follower, or for another range.</summary>
    public void Restart(TimeSpan now)
    {
        Keys.Clear();
        (_since, _counted) = (now, default);
        NoteSilence();
        Load = new GroupLoad { IsUnknown = true };
    }

    /// <summary>Sets the load to zero now, because nothing is measured while a group is silent.</summary>
    public void NoteSilence() => (Load, OperationsPerSecond, WeightedPerSecond) = (default, 0, 0);

    /// <param name="threshold">The configured rate above which even a quiet group needs a split key.</param>
    public void Measure(TimeSpan now, double threshold, Func<bool>? hasIdleCores, Predicate<byte[]> maySplitAt)
    {
        if (now - _since < Period) return;
        double seconds = (now - _since).TotalSeconds;
        OperationsPerSecond = (_counted.Writes + _counted.Reads) / seconds;
        WeightedPerSecond = (_counted.Writes + ((double)_counted.Reads / GroupLoad.ReadsPerWrite)) / seconds;
        var load = new GroupLoad(Math.Round(GroupLoad.Weigh(_counted.Writes, _counted.WriteBytes) / seconds),
            Math.Round(_counted.ReadLoad / seconds));
        Keys.Load = load.Total;
        Load = load with
        {
            NeedsCore = _counted.InTurns.TotalSeconds > MostOfCore * seconds && hasIdleCores?.Invoke() == true,
            Advice = load.Total >= GroupLoad.Quiet || WeightedPerSecond > threshold ? Keys.Advise(maySplitAt) : default,
        };
        (_since, _counted) = (now, default);
    }
}
