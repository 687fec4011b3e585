namespace Orleans.Raft.Node;

/// <summary>Bounds the requests that wait for an answer in all replicas of a node. Thread-safe.</summary>
internal sealed class RequestBudget(long limitBytes)
{
    /// <summary>Watchers ask again and again, so they would keep writes out if they could take all the room.</summary>
    private const int BytesPerWatchByte = 4;

    private long _limitBytes = limitBytes;
    private long _bytes;
    private long _watchBytes;

    public void Limit(long bytes) => Interlocked.Exchange(ref _limitBytes, bytes);

    public bool HasRoom(bool isWatch) => Interlocked.Read(ref _limitBytes)
        >= (isWatch ? BytesPerWatchByte * Interlocked.Read(ref _watchBytes) : Interlocked.Read(ref _bytes));

    /// <summary>Counts a request that begins to wait, or with negative bytes one that was answered.</summary>
    public void Count(long bytes, bool isWatch)
    {
        Interlocked.Add(ref _bytes, bytes);
        if (isWatch) Interlocked.Add(ref _watchBytes, bytes);
    }
}
