using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Encodes equal replies of one turn only once. One large change would otherwise be copied for every watcher that waits
/// for it, at the same moment.
/// </summary>
internal sealed class SharedWatchReplies : IEqualityComparer<WatchReply>
{
    private Dictionary<WatchReply, byte[]>? _encoded;

    public byte[] Encode(WatchReply reply)
    {
        if (reply.Changes.Count == 0) return reply.Encode();
        _encoded ??= new Dictionary<WatchReply, byte[]>(this);
        return _encoded.TryGetValue(reply, out byte[]? bytes) ? bytes : _encoded[reply] = reply.Encode();
    }

    // The changes come from one ring, so equal ones refer to the same arrays, and no bytes are compared.
    public bool Equals(WatchReply? x, WatchReply? y) =>
        x! with { Changes = y!.Changes } == y && x.Changes.SequenceEqual(y.Changes);

    public int GetHashCode(WatchReply obj) => HashCode.Combine(obj.Changes.Count, obj.Changes[0], obj.Changes[^1]);
}
