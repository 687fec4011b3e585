namespace Orleans.Raft.Node;

/// <summary>The managed heap that the store shares with its application.</summary>
internal interface IHeap
{
    long LimitBytes { get; }

    /// <summary>The memory of the container, or of the machine if no container limits the process.</summary>
    long MachineBytes { get; }

    /// <summary>Identifies the last collection of the whole heap, and says what survived it; zero before the first.
    /// </summary>
    (long Number, long LiveBytes) LastFullCollection { get; }

    /// <summary>Begins a collection of the whole heap, in the background if possible.</summary>
    void Collect();
}

/// <summary>This process's heap.</summary>
internal sealed class ProcessHeap : IHeap
{
    private const int DefaultHighMemoryPercent = 90;

    /// <summary>
    /// The heap's hard limit, which is three quarters of a container's memory by default. Without one, this is the
    /// machine's memory.
    /// </summary>
    public long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <remarks>The runtime knows this size on every system, but tells only a percentage of it.</remarks>
    public long MachineBytes
    {
        get
        {
            const double Mebibyte = 1 << 20;
            double percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") is long set and > 0
                ? Math.Min(set, 99)
                : DefaultHighMemoryPercent;
            double bytes = GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 100 / percent;
            return (long)Math.Round(bytes / Mebibyte) << 20;
        }
    }

    public (long Number, long LiveBytes) LastFullCollection
    {
        get
        {
            GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
            GCMemoryInfo background = GC.GetGCMemoryInfo(GCKind.Background);
            GCMemoryInfo last = blocking.Index > background.Index ? blocking : background;
            return (last.Index, last.PromotedBytes);
        }
    }

    public void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
}
