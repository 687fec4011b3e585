namespace Orleans.Raft.Web;

/// <summary>
/// Bounds the bytes of the large bodies and answers in flight. Requests get their shares in the order of their arrival.
/// Thread-safe.
/// </summary>
/// <param name="capacityBytes">A request that needs more than this runs alone.</param>
/// <param name="mostWaiting">The server buffers about a MiB for each waiting request.</param>
internal sealed class RequestMemory(long capacityBytes, int mostWaiting, TimeProvider time)
{
    /// <summary>A body or an answer of this size needs no share, so that it never waits behind large ones.</summary>
    public const int FreeBytes = 32 << 10;

    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    /// <summary>A request that has had its share for longer is aborted as soon as another has waited in vain.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly List<Share> _waiting = [];
    private readonly HashSet<Share> _holding = [];
    private long _heldBytes;

    /// <summary>Text, parsed objects and log entries make a request take about ten times its size.</summary>
    public static RequestMemory OfProcess { get; } = new(Math.Max(Limits.JsonBytes, HeapBytes / 32),
        (int)Math.Clamp(HeapBytes / (16 << 20), 16, 1000), TimeProvider.System);

    public int Waiting
    {
        get
        {
            lock (_lock) return _waiting.Count;
        }
    }

    public long HeldBytes => Interlocked.Read(ref _heldBytes);

    private static long HeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <param name="abort">Ends the request, which must then dispose its share.</param>
    /// <param name="alwaysWaits">For requests whose number has a limit of its own.</param>
    /// <exception cref="Refusal">Too many requests wait, or this one has waited too long.</exception>
    public async Task<Share> TakeAsync(long bytes, Action abort, bool alwaysWaits, CancellationToken token)
    {
        var share = new Share(this, Math.Min(bytes, capacityBytes), abort);
        lock (_lock)
        {
            if (!alwaysWaits && _waiting.Count >= mostWaiting) throw Busy();
            _waiting.Add(share);
            Grant();
        }
        try
        {
            await share.Granted.Task.WaitAsync(LongestWait, time, token);
            return share;
        }
        catch (Exception failure)
        {
            share.Dispose();
            if (failure is not TimeoutException) throw;
            AbortSlowHolders();
            throw Busy();
        }
    }

    private static Refusal Busy() => new(503, "Unavailable",
        "The server's memory for large requests and answers is in use. Nothing was written. Try again.");

    /// <summary>A caller that sends or reads very slowly would otherwise keep all others out.</summary>
    private void AbortSlowHolders()
    {
        // Under the lock, because a request's context is used for another request once its share is disposed.
        lock (_lock)
        {
            foreach (Share slow in _holding.Where(held => time.GetElapsedTime(held.GrantedAt) > LongestHold).ToArray())
                slow.Abort();
        }
    }

    private void Resize(Share share, long bytes)
    {
        lock (_lock)
        {
            long freed = Math.Max(0, share.Bytes - bytes);
            share.Bytes -= freed;
            if (_holding.Contains(share)) _heldBytes -= freed;
            if (share.Bytes == 0 && !_holding.Remove(share)) _waiting.Remove(share);
            Grant();
        }
    }

    // The caller holds the lock.
    private void Grant()
    {
        while (_waiting is [var first, ..] && _heldBytes + first.Bytes <= capacityBytes)
        {
            _waiting.RemoveAt(0);
            _holding.Add(first);
            _heldBytes += first.Bytes;
            first.GrantedAt = time.GetTimestamp();
            first.Granted.SetResult();
        }
    }

    /// <summary>The bytes that one request may use until it disposes this.</summary>
    internal sealed class Share(RequestMemory memory, long bytes, Action abort) : IDisposable
    {
        public long Bytes { get; set; } = bytes;

        public long GrantedAt { get; set; }

        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Abort() => abort();

        public void ShrinkTo(long usedBytes) => memory.Resize(this, usedBytes);

        public void Dispose() => ShrinkTo(0);
    }
}
