namespace Orleans.Raft.KeyValue;

/// <summary>The memory that the nodes of one process share. Thread-safe.</summary>
internal sealed class MemoryPool
{
    /// <summary>The rest of the heap is for garbage, for messages, and for rows that backups keep.</summary>
    private const double UsableShare = 0.75;

    /// <summary>Above this share of the heap, the collector can no longer be expected to find room.</summary>
    private const double FittingShare = 0.9;

    private readonly Lock _lock = new();
    private readonly Dictionary<object, MemoryUse> _nodes = [];
    private readonly IHeap? _heap;
    private volatile IMemoryBorrower? _borrower;
    private long _arrivingBytes;
    private long _othersBytes;
    private long _collection;
    private long _heldBefore;

    /// <param name="heap">Null if only <see cref="ReplicaOptions.MemoryLimitBytes"/> limits the nodes.</param>
    internal MemoryPool(IHeap? heap) => _heap = heap;

    /// <summary>The limit of the heap; null if it is unknown.</summary>
    internal long? HeapBytes => _heap?.LimitBytes;

    /// <summary>Null if nobody borrows.</summary>
    internal IMemoryBorrower? Borrower => _borrower;

    /// <summary>Makes a pool within this process's limit: that of its heap, its container or its machine.</summary>
    public static MemoryPool OfProcess() => new(new ProcessHeap());

    /// <summary>Lets a cache borrow. The nodes then keep its limit up to date, if this process has any.</summary>
    internal void LendTo(IMemoryBorrower borrower, ReplicaOptions options)
    {
        // Without a node, nothing would ask for the memory back, so a high setting must not raise the loan.
        borrower.LimitBorrowing(Math.Min(
            EngineBudget.Of(options, this, nodes: 1).PatchBytes, EngineBudget.Of(new(), this, nodes: 1).PatchBytes));
        _borrower = borrower;
    }

    /// <summary>Records a node's use, and returns the budget of all nodes; null if they have no limit.</summary>
    internal MemoryBudget? Measure(object node, MemoryUse use, long? settingBytes)
    {
        lock (_lock)
        {
            _nodes[node] = use;
            if (_heap is null && settingBytes is null) return null;
            long held = _nodes.Values.Sum(each => each.DataBytes + each.LogBytes + each.CacheBytes) + _arrivingBytes;
            MeasureOthers(held + (_borrower?.BorrowedBytes ?? 0));
            long setting = settingBytes ?? long.MaxValue;
            long heap = _heap?.LimitBytes ?? long.MaxValue / 2;
            long usable = (long)(heap * UsableShare);
            return new MemoryBudget([.. _nodes.Values])
            {
                LimitBytes = Math.Clamp(usable - _othersBytes, 0, setting),
                LimitAloneBytes = Math.Min(usable, setting),
                FittingBytes = Math.Min((long)(heap * FittingShare), setting),
            };
        }
    }

    internal void Remove(object node)
    {
        lock (_lock) _nodes.Remove(node);
    }

    /// <summary>Lets the heap be measured anew soon, because the application may have freed memory.</summary>
    internal void Remeasure() => _heap?.Collect();

    /// <summary>Sets memory aside for a snapshot that arrives, until the result is disposed; null if it does not fit.
    /// </summary>
    /// <param name="fitsAlone">Whether the snapshot is accepted if no other one is arriving.</param>
    internal IDisposable? TryHold(long bytes, long freeBytes, bool fitsAlone)
    {
        lock (_lock)
        {
            if (_arrivingBytes == 0 ? !fitsAlone : _arrivingBytes + bytes > freeBytes) return null;
            _arrivingBytes += bytes;
            return new Hold(this, bytes);
        }
    }

    /// <summary>The application uses what survived the last full collection and does not belong to the nodes.</summary>
    private void MeasureOthers(long held)
    {
        // The collection happened at some moment since the last measurement.
        if (_heap?.LastFullCollection is { } last && last.Number != _collection)
            (_collection, _othersBytes) = (last.Number, Math.Max(0, last.LiveBytes - Math.Max(held, _heldBefore)));
        _heldBefore = held;
    }

    private sealed class Hold(MemoryPool pool, long bytes) : IDisposable
    {
        public void Dispose()
        {
            lock (pool._lock) pool._arrivingBytes -= bytes;
        }
    }
}
