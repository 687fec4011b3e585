using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The memory that the nodes of one process share. Thread-safe.</summary>
internal sealed class MemoryPool
{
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

    /// <summary>What the cache outside the nodes takes from the store's limit.</summary>
    internal long BorrowedBytes => _borrower?.BorrowedBytes ?? 0;

    /// <summary>Makes a pool within this process's limit: that of its heap, its container or its machine.</summary>
    public static MemoryPool OfProcess() => new(new ProcessHeap());

    /// <summary>Lets a cache borrow. The nodes then keep its limit up to date, if this process has any.</summary>
    internal void LendTo(IMemoryBorrower borrower, ReplicaOptions options)
    {
        // Without a node, nothing would ask for the memory back, so a high setting must not raise the loan.
        borrower.LimitBorrowing(Math.Min(PatchBytesOf(options), PatchBytesOf(new())));
        _borrower = borrower;

        long PatchBytesOf(ReplicaOptions set) => MemoryShares.OnDisk(set, HeapBytes, nodes: 1).PatchBytes;
    }

    /// <summary>Says why a limit cannot hold in this process; null if it can.</summary>
    internal string? FindProblem(ReplicaOptions options) =>
        _heap?.MachineBytes is { } machine && options.MemoryLimitBytes > machine
            ? $"MemoryLimitBytes is {options.MemoryLimitBytes}, but this machine or container has only {machine} "
                + "bytes of memory. Lower it, leave it out to get a limit that fits, or add memory."
            : null;

    /// <summary>Records a node's use, and returns the budget of all nodes.</summary>
    internal MemoryBudget Measure(object node, MemoryUse use, ReplicaOptions options)
    {
        lock (_lock)
        {
            _nodes[node] = use;
            long held = _nodes.Values.Sum(each => each.DataBytes + each.PooledBytes + each.CacheBytes);
            MeasureOthers(held + _arrivingBytes + BorrowedBytes);
            return new MemoryBudget([.. _nodes.Values], options, HeapBytes, _othersBytes);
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
