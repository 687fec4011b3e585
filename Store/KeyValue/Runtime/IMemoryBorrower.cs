namespace Orleans.Raft.KeyValue;

/// <summary>A cache outside the nodes that borrows from the store's memory. Thread-safe.</summary>
internal interface IMemoryBorrower
{
    long BorrowedBytes { get; }

    /// <summary>Sets how much may be borrowed, and returns any excess at once.</summary>
    void LimitBorrowing(long bytes);
}
