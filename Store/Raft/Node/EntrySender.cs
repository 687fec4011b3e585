namespace Orleans.Raft.Core;

/// <summary>Sends a leader's log to its followers: probe, pipeline, back off. Raft §5.3; Thesis §10.2.1.</summary>
internal sealed class EntrySender(RaftNode node, RaftOptions options, HeartbeatRounds rounds, Outbox outbox)
{
    private readonly RaftLog _log = node.Log;

    // The last AppendEntries that was built. Followers that need the same entries share it.
    private AppendEntries? _sharedAppend;

    /// <summary>Whether some follower may need entries.</summary>
    public bool IsDue { get; set; }

    // Called once per Ready, so that all proposals since the previous Ready are sent together.
    public void Replicate(Followers followers)
    {
        IsDue = false;
        foreach (Progress progress in followers.All)
        {
            switch (progress.State)
            {
                case ReplicationState.Probe: SendProbe(progress); break;
                case ReplicationState.Replicate: SendPipelined(progress); break;
                case ReplicationState.Snapshot: break; // The driver is sending a snapshot.
            }
        }

        _sharedAppend = null;
    }

    public void HandleRejection(Progress progress, AppendEntriesRejection rejection, TimeSpan now)
    {
        progress.LastHeard = now;
        if (rejection.ConflictFirst == LogIndex.Zero)
        {
            bool isAnswer = progress.State == ReplicationState.Probe
                && rejection.Rejected == progress.Next.Previous();
            if (isAnswer && progress.Match == LogIndex.Zero) NeedSnapshot(progress);
            return;
        }

        bool isStale = rejection.Rejected <= progress.Match || rejection.Rejected > _log.LastIndex
            || progress.State switch
        {
            ReplicationState.Probe => rejection.Rejected != progress.Next.Previous(),
            ReplicationState.Replicate => rejection.Rejected >= progress.Next,
            _ => true,
        };
        if (isStale) return;
        progress.BecomeProbe(LogIndex.Min(NextAfterConflict(rejection), rejection.Rejected));
        IsDue = true;
    }

    /// <summary>Resends entries if the answer to a heartbeat shows that earlier messages did not arrive.</summary>
    public void ResendIfLost(Progress progress, HeartbeatReply reply)
    {
        LogIndex agreed = LogIndex.Min(reply.LastIndex, _log.LastIndex);
        switch (progress.State)
        {
            case ReplicationState.Probe when progress.ProbeIsOut && reply.Round > progress.ProbeRound:
                progress.BecomeProbe(LogIndex.Max(progress.Next, agreed.Next()));
                IsDue = true;
                break;
            case ReplicationState.Replicate when progress.CheckRound != 0 && reply.Round >= progress.CheckRound:
                CompareWithSent(progress, agreed);
                break;
            // The answer to the snapshot was lost.
            case ReplicationState.Snapshot when agreed >= _log.Compacted.Index && agreed > LogIndex.Zero:
                progress.BecomeProbe(agreed.Next());
                IsDue = true;
                break;
        }
    }

    private void SendProbe(Progress progress)
    {
        if (progress.ProbeIsOut) return;
        if (!_log.TryTermAt(progress.Next.Previous(), out _))
        {
            NeedSnapshot(progress);
            return;
        }

        outbox.Send(progress.Id, MakeAppend(progress.Next, options.MaxAppendBytes));
        progress.ProbeSent(rounds.Latest);
    }

    private void SendPipelined(Progress progress)
    {
        while (progress.Next <= _log.LastIndex && progress.InFlightAppends < options.MaxInFlightAppends)
        {
            if (!_log.TryTermAt(progress.Next.Previous(), out _))
            {
                NeedSnapshot(progress);
                return;
            }

            long room = options.MaxInFlightBytes - progress.InFlightBytes;
            if (progress.InFlightBytes > 0 && _log[progress.Next].Payload.Length > room) return;
            AppendEntries append = MakeAppend(progress.Next, Math.Min(options.MaxAppendBytes, room));
            outbox.Send(progress.Id, append);
            LogIndex last = append.Previous.Index + (ulong)append.Entries.Length;
            progress.AppendSent(last, RaftLog.PayloadBytes(append.Entries.Span));
        }
    }

    private AppendEntries MakeAppend(LogIndex next, long maxBytes)
    {
        LogIndex previous = next.Previous();
        ReadOnlyMemory<LogEntry> entries = next > _log.LastIndex ? default : _log.Slice(next, _log.LastIndex, maxBytes);
        if (_sharedAppend is not { } shared || shared.Previous.Index != previous || !shared.Entries.Equals(entries))
        {
            var after = new EntryId(_log.TermAt(previous), previous);
            _sharedAppend = new AppendEntries(node.Term, after, entries, node.CommitIndex);
        }

        return _sharedAppend;
    }

    private void NeedSnapshot(Progress progress)
    {
        progress.BecomeSnapshot();
        outbox.Next.SnapshotsToSend.Add(progress.Id);
    }

    // Raft §5.3: one rejection skips a whole term. The follower may agree up to our last entry of the conflicting term.
    // If we have no entry of that term, all the follower's entries of that term are wrong.
    private LogIndex NextAfterConflict(AppendEntriesRejection rejection)
    {
        LogIndex first = LogIndex.Max(rejection.ConflictFirst, new LogIndex(1));
        if (rejection.ConflictTerm == Term.Zero) return first;
        LogIndex? ours = _log.LastAtMost(rejection.ConflictTerm, rejection.Rejected.Previous());
        bool haveTerm = ours is { } index && _log.TermAt(index) == rejection.ConflictTerm;
        return haveTerm ? ours!.Value.Next() : first;
    }

    // Entries sent before the round should have arrived by now. Missing ones were lost or overtaken, and resending them
    // is harmless. If they arrived but are not acknowledged, the disk is slow or the answer was lost. An empty append
    // then asks for the acknowledgement again.
    private void CompareWithSent(Progress progress, LogIndex agreed)
    {
        LogIndex sent = progress.CheckIndex;
        progress.EndCheck();
        bool isKnown = _log.TryTermAt(sent, out Term term);
        if (!isKnown || (agreed < sent && progress.Match < sent))
        {
            progress.BecomeProbe(agreed.Next());
            IsDue = true;
        }
        else if (agreed < sent || progress.Match < sent)
        {
            outbox.Send(progress.Id, new AppendEntries(node.Term, new EntryId(term, sent), default, node.CommitIndex));
        }
    }
}
