using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Serves callers' batches: checks and proposes writes, answers them when they are applied, and serves reads. Used only
/// within the replica's turn.
/// </summary>
internal sealed class RequestServer(
    Replica replica, ReplicaInbox inbox, GroupClock clock, ChangeKeeper changes, LoadMeter meter,
    TurnCounters counters)
{
    private readonly AnswerBatchWriter _answers = new();
    private readonly ProposedWrites _writes = new(replica);
    private readonly PatchJudge _patches = new(replica);

    public WaitingReads Reads { get; } = new(replica);

    public RowFetcher Fetcher { get; } = new(replica);

    public PatchPace Pace { get; } = new(replica, meter);

    public bool IsIdle => _writes.IsEmpty && Reads.IsEmpty && Fetcher.IsIdle && !Pace.HoldsEntries;

    private RaftNode Core => replica.Core;

    private GroupState State => replica.State;

    public void OnRequest(RequestInput request)
    {
        if (replica.AwaitsBase)
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unavailable));
            return;
        }
        if (request.Request.Kind == RequestKind.Watch)
        {
            if (CountAheadRequest.TryDecode(request.Request, out ReadOnlySpan<byte> delete))
                DeleteCounting.Serve(replica, request, delete);
            else changes.OnRequest(request);
            return;
        }
        if (request.Request.Kind is not (RequestKind.StaleRead or RequestKind.Maintain)) replica.KeepAwake();
        switch (request.Request.Kind)
        {
            case RequestKind.Write or RequestKind.Restore: Propose(request); break;
            // The replica has no state to read from yet.
            case not RequestKind.Write when State.Descriptor.IsUnknown: replica.SendElsewhere(request); break;
            case RequestKind.LinearizableRead: Reads.Add(request); break;
            case RequestKind.LeaseRead when HasLease():
                // A follower may already have served what this leader has committed but not applied.
                if (Fetcher.HoldsEntries || Pace.HoldsEntries) Reads.AddAtCommit(request);
                else ServeRead(request);
                break;
            case RequestKind.LeaseRead: Reads.Add(request); break;
            case RequestKind.Maintain: replica.Maintenance.OnRequest(request); break;
            case RequestKind.StaleRead when MayBeHalfRestored(request): ReadAtLeader(request); break;
            case RequestKind.StaleRead: ServeRead(request); break;
            default: replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed)); break;
        }
    }

    public void ServeRead(RequestInput request)
    {
        if (request.Request.Kind == RequestKind.Watch)
        {
            changes.Begin(request);
            return;
        }
        if (!request.IsFetched) counters.CountRead();
        ReadOnlySpan<byte> batch = request.Request.Batch.Span;
        if (!ReadBatchReader.IsWellFormed(batch, State.Limits, out _, out _))
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed));
            return;
        }
        int count = new ReadBatchReader(batch).Count;
        if (State.IsFrozen && (request.Request.Kind != RequestKind.StaleRead || MayBeHalfRestored(request)))
        {
            AnswerFrozen(request, count);
            return;
        }
        if (Fetcher.TryHold(request)) return;
        _answers.Reset();
        State.NotePresent(clock.Present);
        State.Read(batch, _answers, isStale: request.Request.Kind == RequestKind.StaleRead);
        byte[] answers = _answers.ToArray();
        if (Core.Role == Role.Leader) meter.CountReads(batch, count, answers.Length);
        replica.Answer(request, new GroupReply(GroupReplyStatus.Answered, answers, replica.LeaderNode));
    }

    /// <summary>Proposes an operation that only the leader may issue, never a client.</summary>
    public Task<GroupReply> ProposeOwn(byte[] operation)
    {
        var batch = new CommandBatchWriter();
        batch.AddUnsessioned(operation);
        var request = new RequestInput(new GroupRequest(RequestKind.Write, batch.ToArray()), isOwn: true);
        inbox.Admit(request.Request);
        // A split or merge hands deadlines to another group relative to the logged time, so that time must be current.
        // A merge step needs the time at any level, because a takeover can bring the group's first deadlines. So can a fill.
        bool isMergeStep = Operation.IsMergeStep(Operation.KindOf(operation));
        bool needsTime = isMergeStep || Operation.KindOf(operation) == OperationKind.Fill
            || (State.Level.Number >= FeatureLevel.Versions && clock.IsNeeded);
        if (needsTime && Core.Role == Role.Leader && !clock.BringUpToDate())
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
        else ProposeChecked(request, request.Request.Batch);
        if (Operation.KindOf(operation) == OperationKind.Fill) _patches.NoteRestoring();
        if (isMergeStep) clock.NoteMergeStep();
        return request.Reply;
    }

    /// <summary>Applies an entry, and answers the write that waits for it.</summary>
    public void ApplyEntry(in LogEntry entry)
    {
        if (!_writes.TryFind(entry.Id, out RequestInput? request))
        {
            replica.NoteEffects(entry, State.Apply(entry, null, changes.Entry));
            return;
        }
        _answers.Reset();
        replica.NoteEffects(entry, State.Apply(entry, _answers, changes.Entry));
        // Remove the request only now, so that it is still answered with the other waiting writes if applying throws.
        _writes.RemoveFound();
        replica.Answer(request, new GroupReply(GroupReplyStatus.Answered, _answers.ToArray(), replica.Host.Name));
    }

    /// <inheritdoc cref="ProposedWrites.Abandon"/>
    public void AbandonWrites() => _writes.Abandon();

    /// <summary>Whether a stale read could miss rows of the backup. The store's own records are exempt: they tell silos if the restore has ended.</summary>
    private bool MayBeHalfRestored(RequestInput read) => replica.Host.Restore?.MayBeIncomplete(State.LastVersion) == true
        && replica.Group != GroupId.Meta && !StoreRecords.AreAllRead(read.Request.Batch.Span, State.Limits)
        && !replica.Faults.Has(FaultPoint.StaleReadOfHalfRestoredReplica);

    /// <summary>Serves a stale read like a linearizable one, but only on the leader, because a follower could take long to catch up.</summary>
    private void ReadAtLeader(RequestInput read)
    {
        replica.KeepAwake();
        if (Core.Role == Role.Leader) Reads.Add(read);
        else replica.SendElsewhere(read);
    }

    /// <summary>
    /// Answers Frozen without proposing or reading. The callers retry, here or at the merge's target.
    /// </summary>
    private void AnswerFrozen(RequestInput request, int count)
    {
        _answers.Reset();
        for (int i = 0; i < count; i++) _answers.Add(AnswerStatus.Frozen);
        replica.Answer(request, new GroupReply(GroupReplyStatus.Answered, _answers.ToArray(), replica.LeaderNode));
    }

    private void Propose(RequestInput request)
    {
        ReadOnlyMemory<byte> batch = request.Request.Batch;
        if (Core.Role != Role.Leader || replica.IsStalled)
        {
            // The caller may have tried every node without finding a leader. Wake up to detect a lost leader.
            Core.Wake(replica.Now);
            replica.SendElsewhere(request);
            return;
        }
        // Writes are held back until a backup has reached all leaders. A held write then comes through here again.
        if (replica.Maintenance.Hold.TryHold(request)) return;
        if (!request.IsOwn && request.Request.Kind == RequestKind.Write && _writes.IsFull)
        {
            replica.Host.Counters.Add(StoreCount.BusyRequests, 1);
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
            return;
        }
        if (!request.IsOwn && !MayPropose(batch.Span, request.Request.Kind))
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed));
            return;
        }
        if (State.IsFrozen && !request.IsOwn)
        {
            AnswerFrozen(request, new CommandBatchReader(batch.Span).Count);
            return;
        }
        var needs = BatchNeeds.Of(batch.Span, State.Limits);
        if (needs.Verdicts && Fetcher.TryHoldWrite(request)) return;
        if (request.Request.Kind == RequestKind.Write) meter.Keys.OfferWrites(batch.Span, State.Limits);
        // A silent group may still be queued for the cluster's new level.
        if (replica.Core.IsSilent) replica.Level.Raise();
        if (ExceedsSession(batch.Span) || replica.Level.IsTooLowFor(batch.Span, needs) || (needs.Time && LacksTime()))
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
            return;
        }
        ProposeChecked(request, needs.Verdicts ? _patches.Judge(batch, request.Request.Kind) : batch);
        if (request.Request.Kind == RequestKind.Restore) _patches.NoteRestoring();
    }

    private void ProposeChecked(RequestInput request, ReadOnlyMemory<byte> batch)
    {
        clock.CatchUp();
        switch (Core.Propose(batch, replica.Now, out EntryId entry))
        {
            case ProposeOutcome.Appended:
                counters.CountProposal();
                replica.Maintenance.Hold.NoteProposal();
                _writes.Add(request, entry);
                break;
            case ProposeOutcome.NotLeader:
                replica.SendElsewhere(request);
                break;
            default:
                replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
                break;
        }
    }

    /// <summary>
    /// Whether a client may propose this batch. Clients may neither write to the meta group nor send operations that
    /// are reserved for the leader.
    /// </summary>
    private bool MayPropose(ReadOnlySpan<byte> batch, RequestKind kind) => replica.Group != GroupId.Meta
        && CommandBatchReader.IsWellFormed(batch, State.Limits, out _, out _) && !IsReserved(batch, kind);

    /// <summary>
    /// Whether a batch holds a reserved operation. Only the leader may advance the group's time, split it or merge it.
    /// Only a restore may set versions.
    /// </summary>
    private static bool IsReserved(ReadOnlySpan<byte> batch, RequestKind kind)
    {
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            OperationKind? operation = Operation.KindOf(commands.Operation);
            if (commands.Session.IsNone && operation >= OperationKind.AdvanceTime) return true;
            if ((Operation.IsLoad(operation) || operation == OperationKind.RaiseVersions)
                && kind != RequestKind.Restore)
                return true;
        }
        return false;
    }

    private bool ExceedsSession(ReadOnlySpan<byte> batch)
    {
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            if (!commands.Session.IsNone
                && State.WouldExceedSession(commands.Session, commands.Sequence, commands.FirstUnacknowledged))
                return true;
        }
        return false;
    }

    /// <summary>Whether the current time cannot be written to the log before a batch that sets deadlines.</summary>
    private bool LacksTime() => State.Level.Number >= FeatureLevel.Versions
        && !replica.Faults.Has(FaultPoint.DeadlineFromOldTime) && !clock.BringUpToDate();

    /// <summary>
    /// Whether this leader may serve reads under its lease. Always false if another process can take over the storage,
    /// because every read must then confirm that this node still owns it.
    /// </summary>
    private bool HasLease() => !replica.Host.Storage.NeedsConfirming && replica.Storage.IsCurrent
        && !replica.IsStalled && Core.HasLease(replica.Now);
}
