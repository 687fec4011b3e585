using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The writes that this replica appended to the log as leader, oldest first, until each is answered. Used only within
/// the replica's turn.
/// </summary>
internal sealed class ProposedWrites(Replica replica)
{
    private readonly Queue<RequestInput> _waiting = new();
    private long _waitingBytes;

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>
    /// Whether the writes fill half of what may be in flight to a follower. With the other half, a follower that lags
    /// catches up. Further writes would also delay heartbeats, and their callers would give up and send them again.
    /// </summary>
    public bool IsFull => _waitingBytes >= replica.Options.MaxInFlightBytes / 2;

    public void Add(RequestInput request, EntryId entry)
    {
        request.Entry = entry;
        _waiting.Enqueue(request);
        _waitingBytes += request.Request.Batch.Length;
    }

    /// <summary>
    /// Finds the write that an entry was appended for. Older waiting writes were overwritten by another leader, and are
    /// answered Unknown.
    /// </summary>
    public bool TryFind(EntryId entry, [NotNullWhen(true)] out RequestInput? request)
    {
        while (_waiting.TryPeek(out request) && request.Entry.Index <= entry.Index)
        {
            bool isFor = request.Entry == entry
                || (replica.Faults.Has(FaultPoint.WriteAnsweredByIndex) && request.Entry.Index == entry.Index);
            if (isFor) return true;
            Dequeue();
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown));
        }
        request = null;
        return false;
    }

    /// <summary>Removes the write that <see cref="TryFind"/> found.</summary>
    public void RemoveFound() => Dequeue();

    /// <summary>
    /// Answers all waiting writes with Unknown, because another leader will decide whether they are applied.
    /// </summary>
    public void Abandon()
    {
        _waitingBytes = 0;
        while (_waiting.TryDequeue(out RequestInput? request))
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown, replica.LeaderNode));
    }

    private void Dequeue() => _waitingBytes -= _waiting.Dequeue().Request.Batch.Length;
}
