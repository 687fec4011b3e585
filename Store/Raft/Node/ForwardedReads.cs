namespace Orleans.Raft.Core;

/// <summary>A follower's reads, for which it asks its leader for a read index. Thesis §6.4.</summary>
internal sealed class ForwardedReads(RaftOptions options)
{
    // Unanswered requests, oldest first.
    private readonly List<SentRequest> _sent = [];
    private List<ulong> _unsent = [];
    private ulong _lastNumber;

    public bool HasUnsent => _unsent.Count > 0;

    public bool IsEmpty => _unsent.Count == 0 && _sent.Count == 0;

    public void Add(ulong requestId) => _unsent.Add(requestId);

    /// <summary>Creates a single request for all reads added since the previous request.</summary>
    public ReadIndexRequest TakeRequest(Term term, TimeSpan now)
    {
        _sent.Add(new SentRequest(++_lastNumber, now, _unsent));
        _unsent = [];
        return new ReadIndexRequest(term, options.BootNonce, _lastNumber);
    }

    public void HandleReply(ReadIndexReply reply, Ready outbox)
    {
        // An answer to a request from before a restart.
        if (reply.BootNonce != options.BootNonce && !options.Faults.Has(FaultPoint.EarlierLifeAnswered)) return;
        int position = _sent.FindIndex(sent => sent.Number == reply.Number);
        if (position < 0) return; // Late: the request has failed or was already answered.
        foreach (ulong requestId in _sent[position].RequestIds)
        {
            if (reply.Index == LogIndex.Zero) outbox.ReadsFailed.Add(requestId);
            else outbox.ReadsReady.Add(new ReadReady(requestId, reply.Index));
        }

        _sent.RemoveAt(position);
    }

    /// <summary>Fails the reads that the leader has not answered within an election timeout.</summary>
    public void FailOverdue(TimeSpan now, Ready outbox)
    {
        while (_sent.Count > 0 && now - _sent[0].At >= options.ElectionTimeout)
        {
            outbox.ReadsFailed.AddRange(_sent[0].RequestIds);
            _sent.RemoveAt(0);
        }
    }

    public void FailAll(Ready outbox)
    {
        foreach (SentRequest sent in _sent) outbox.ReadsFailed.AddRange(sent.RequestIds);
        _sent.Clear();
        outbox.ReadsFailed.AddRange(_unsent);
        _unsent.Clear();
    }

    private readonly record struct SentRequest(ulong Number, TimeSpan At, List<ulong> RequestIds);
}
