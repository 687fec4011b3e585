namespace Orleans.Raft.Node;

/// <summary>
/// Bounds what a full node still takes: registrations, fences and renewals. The bound counts from the moment at which
/// the node became full, so a node has its reserve even if something else filled its disk or memory. Not thread-safe.
/// </summary>
internal sealed class WriteReserve
{
    public const long MostBytes = 16 << 20;

    // What the node held when it became full; null while it has room.
    private long? _startBytes;

    /// <summary>Called while the node has room, or while replicas grow for another reason than writes.</summary>
    public void Refill() => _startBytes = null;

    /// <summary>Called while the node is full.</summary>
    public bool IsUsedUp(long heldBytes, long reserveBytes) => heldBytes - (_startBytes ??= heldBytes) > reserveBytes;
}
