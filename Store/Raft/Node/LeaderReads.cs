using System.Runtime.InteropServices;

namespace Orleans.Raft.Core;

/// <summary>
/// The reads for which a leader must confirm its leadership: its own and those forwarded by followers. Only one
/// heartbeat round for reads is in flight at a time. Reads that arrive meanwhile share the next round. Thesis §6.4.
/// </summary>
internal sealed class LeaderReads
{
    // Forwarded reads are refused while this many reads are waiting. The driver limits the leader's own reads.
    private const int MaxWaiting = 4_096;

    private List<PendingRead> _waiting = [];
    private List<PendingRead> _inRound = [];

    // The round that the reads in _inRound wait for (0 if none), and the commit index when that round started.
    private ulong _round;
    private LogIndex _readIndex;

    public bool IsEmpty => _round == 0 && _waiting.Count == 0;

    public bool NeedsRound => _round == 0 && _waiting.Count > 0;

    public void AddOwn(ulong requestId) => _waiting.Add(new PendingRead(ReplicaId.None, 0, requestId));

    /// <summary>Adds a follower's request; false if too many reads wait.</summary>
    public bool TryAddForwarded(ReplicaId from, ReadIndexRequest request)
    {
        if (_waiting.Count >= MaxWaiting) return false;
        _waiting.Add(new PendingRead(from, request.BootNonce, request.Number));
        return true;
    }

    /// <summary>Ties all waiting reads to a round that has just started.</summary>
    public void WaitFor(ulong round, LogIndex commitIndex)
    {
        (_waiting, _inRound) = (_inRound, _waiting);
        _round = round;
        _readIndex = commitIndex;
    }

    /// <summary>
    /// Called when a quorum has confirmed a round. Answers the reads that wait for that round or an earlier one.
    /// </summary>
    public void Confirm(ulong round, Term term, Ready outbox)
    {
        if (_round != 0 && _round <= round) EndRound(_readIndex, term, outbox);
    }

    public void FailAll(Term term, Ready outbox)
    {
        _inRound.AddRange(_waiting);
        _waiting.Clear();
        EndRound(readIndex: null, term, outbox);
    }

    private void EndRound(LogIndex? readIndex, Term term, Ready outbox)
    {
        foreach (ref readonly PendingRead read in CollectionsMarshal.AsSpan(_inRound))
        {
            if (!read.From.IsNone)
            {
                var reply = new ReadIndexReply(term, read.BootNonce, read.Number, readIndex ?? LogIndex.Zero);
                outbox.Messages.Add(new OutboundMessage(read.From, reply));
            }
            else if (readIndex is { } index) outbox.ReadsReady.Add(new ReadReady(read.Number, index));
            else outbox.ReadsFailed.Add(read.Number);
        }

        _inRound.Clear();
        _round = 0;
    }

    private readonly record struct PendingRead(ReplicaId From, ulong BootNonce, ulong Number);
}
