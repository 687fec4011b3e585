namespace Orleans.Raft.KeyValue;

/// <summary>The managed heap that the store shares with its application.</summary>
internal interface IHeap
{
    long LimitBytes { get; }

    /// <summary>Identifies the last collection of the whole heap, and says what survived it; zero before the first.
    /// </summary>
    (long Number, long LiveBytes) LastFullCollection { get; }

    /// <summary>Begins a collection of the whole heap, in the background if possible.</summary>
    void Collect();
}

/// <summary>This process's heap.</summary>
internal sealed class ProcessHeap : IHeap
{
    /// <summary>
    /// The heap's hard limit, which is three quarters of a container's memory by default. Without one, this is the
    /// machine's memory.
    /// </summary>
    public long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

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
