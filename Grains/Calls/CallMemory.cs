using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Bounds the bytes of clients' calls in flight. A call that finds no room is refused: if it waited, it would hold its
/// bytes meanwhile. Thread-safe.
/// </summary>
/// <param name="capacityBytes">A call that needs more than this runs alone.</param>
/// <param name="gateway">Counts the calls on their way to the grain, and their replies.</param>
internal sealed class CallMemory(long capacityBytes, GatewayLoad? gateway = null)
{
    /// <summary>What a call costs beside its keys and values.</summary>
    private const int CallBytes = 512;

    /// <summary>A message of this size is too small to be worth counting.</summary>
    public const int SmallBytes = 32 << 10;

    public const string WhyRefused =
        "The silo's memory for calls is in use; nothing was changed. Try again, with fewer large calls at a time.";

    private long _heldBytes;

    /// <summary>Makes the client library send its batch again.</summary>
    public static GroupReply Busy =>
        GroupReply.Of(GroupReplyStatus.Busy, reason: "the silo's memory for calls is in use");

    public static long HeapBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long CapacityBytes => capacityBytes;

    public long HeldBytes => Interlocked.Read(ref _heldBytes);

    private bool HasTooManyReplies => gateway is { HasTooManyReplies: true };

    /// <exception cref="UnavailableException">There is no room.</exception>
    public Share Reserve(long bytes) => TryReserve(bytes) ?? throw new UnavailableException(WhyRefused);

    /// <summary>Takes memory for a call that has reached the grain; null if there is no room.</summary>
    public Share? TryReserve(long bytes)
    {
        gateway?.NoteStarted(CallBytes + bytes);
        return TryTake(CallBytes + bytes);
    }

    /// <returns>Null if there is no room.</returns>
    public Share? TryTake(long bytes)
    {
        var share = new Share(this);
        return share.TryGrow(bytes) ? share : null;
    }

    /// <summary>The bytes that one call may use until it disposes this. It may be disposed more than once.</summary>
    internal sealed class Share(CallMemory memory) : ICallShare
    {
        private long _bytes;

        public long Bytes => Interlocked.Read(ref _bytes);

        public bool TryGrow(long bytes)
        {
            long own = Interlocked.Add(ref _bytes, bytes), all = Interlocked.Add(ref memory._heldBytes, bytes);
            if (all <= memory.CapacityBytes || all == own) return true;
            Interlocked.Add(ref _bytes, -bytes);
            Interlocked.Add(ref memory._heldBytes, -bytes);
            return false;
        }

        public void CountResult(long bytes)
        {
            if (!TryGrow(bytes) || (Bytes > SmallBytes && memory.HasTooManyReplies)) throw new UnavailableException(WhyRefused);
        }

        public void Dispose() => Interlocked.Add(ref memory._heldBytes, -Interlocked.Exchange(ref _bytes, 0));
    }
}
