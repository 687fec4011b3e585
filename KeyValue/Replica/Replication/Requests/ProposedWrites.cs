using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The writes that this replica appended to the log as leader, oldest first, until each is answered. Used only within
/// the replica's turn.
/// </summary>
internal sealed class ProposedWrites(Replica replica)
{
    private const long LeastWindowBytes = 4 << 20;

    private readonly Queue<RequestInput> _waiting = new();
    private long _waitingBytes;

    // The bytes that were applied lately. They fade with time.
    private (double Bytes, TimeSpan At) _applied;

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>
    /// Whether more bytes wait than the group applies in two fifths of an election timeout. Further ones would delay
    /// heartbeats, and their callers would give up and send them again.
    /// </summary>
    public bool IsFull()
    {
        if (_waitingBytes < LeastWindowBytes) return false;
        TimeSpan now = replica.Now;
        _applied = (_applied.Bytes * Math.Exp((_applied.At - now) / (0.4 * replica.Options.ElectionTimeout)), now);
        return _waitingBytes > _applied.Bytes;
    }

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
    public void RemoveFound() => _applied.Bytes += Dequeue();

    /// <summary>
    /// Answers all waiting writes with Unknown, because another leader will decide whether they are applied.
    /// </summary>
    public void Abandon()
    {
        _waitingBytes = 0;
        while (_waiting.TryDequeue(out RequestInput? request))
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown, replica.LeaderNode));
    }

    private int Dequeue()
    {
        int bytes = _waiting.Dequeue().Request.Batch.Length;
        _waitingBytes -= bytes;
        return bytes;
    }
}
