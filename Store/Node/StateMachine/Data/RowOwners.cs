namespace Orleans.Raft.Node;

/// <summary>
/// Counts a node's rows and views that are not disposed yet, so that tests find one that has lost its owner.
/// Thread-safe.
/// </summary>
internal sealed class RowOwners
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove() => Interlocked.Decrement(ref _count);
}
