using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The batches that this replica appended to the log as leader, oldest first, until each is answered. Several can share
/// an entry. Used only within the replica's turn.
/// </summary>
internal sealed class ProposedWrites(Replica replica)
{
    private readonly Queue<RequestInput> _waiting = new();

    public bool IsEmpty => _waiting.Count == 0;

    public long Bytes { get; private set; }

    public WriteWindow Window { get; } = new(replica.Options.MaxInFlightBytes);

    public void Add(RequestInput request, EntryId entry)
    {
        request.Entry = entry;
        _waiting.Enqueue(request);
        Bytes += request.Request.Batch.Length;
    }

    /// <summary>
    /// Whether the oldest batches are those of this entry. Older ones were overwritten by another leader, and are
    /// answered Unknown.
    /// </summary>
    public bool WaitsFor(EntryId entry)
    {
        while (_waiting.TryPeek(out RequestInput? request) && request.Entry.Index <= entry.Index)
        {
            if (request.Entry == entry
                || (replica.Faults.Has(FaultPoint.WriteAnsweredByIndex) && request.Entry.Index == entry.Index)) return true;
            replica.Answer(Dequeue(), GroupReply.Of(GroupReplyStatus.Unknown));
        }
        return false;
    }

    /// <summary>Gives each batch of the oldest entry its part of that entry's answers.</summary>
    public void Answer(byte[] answers, LockLine line)
    {
        EntryId entry = _waiting.Peek().Entry;
        var reader = new AnswerBatchReader(answers);
        for (bool isFirst = true; HasNext(entry); isFirst = false)
        {
            RequestInput request = Dequeue();
            if (request.QueuedAt is { } queued) Window.NoteAnswered(request.Request.Batch.Length, replica.Now - queued);
            byte[] own = isFirst && !HasNext(entry) ? answers
                : replica.Faults.Has(FaultPoint.JoinedBatchesShareAnswers) ? new AnswerBatchReader(answers).TakeSlice(CountOf(request))
                : reader.TakeSlice(CountOf(request));
            line.NoteAnswers(request.Request.Batch.Span, own);
            replica.Answer(request, new GroupReply(GroupReplyStatus.Answered, own, replica.Host.Name));
        }
    }

    /// <summary>
    /// Answers all waiting writes with Unknown, because another leader will decide whether they are applied.
    /// </summary>
    public void Abandon()
    {
        while (!IsEmpty) replica.Answer(Dequeue(), GroupReply.Of(GroupReplyStatus.Unknown, replica.LeaderNode));
    }

    private static int CountOf(RequestInput request) => new CommandBatchReader(request.Request.Batch.Span).Count;

    private bool HasNext(EntryId entry) => _waiting.TryPeek(out RequestInput? next) && next.Entry == entry;

    private RequestInput Dequeue()
    {
        RequestInput request = _waiting.Dequeue();
        Bytes -= request.Request.Batch.Length;
        return request;
    }
}
