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

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(RequestInput request, EntryId entry)
    {
        request.Entry = entry;
        _waiting.Enqueue(request);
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
            _waiting.Dequeue();
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown));
        }
        request = null;
        return false;
    }

    /// <summary>Removes the write that <see cref="TryFind"/> found.</summary>
    public void RemoveFound() => _waiting.Dequeue();

    /// <summary>
    /// Answers all waiting writes with Unknown, because another leader will decide whether they are applied.
    /// </summary>
    public void Abandon()
    {
        while (_waiting.TryDequeue(out RequestInput? request))
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown, replica.LeaderNode));
    }
}
