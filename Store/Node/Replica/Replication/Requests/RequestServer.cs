using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Serves callers' batches: queues writes, answers them when they are applied, and serves reads. Used only within the
/// replica's turn.
/// </summary>
internal sealed class RequestServer(
    Replica replica, ReplicaInbox inbox, GroupClock clock, ChangeKeeper changes, LoadMeter meter,
    TurnCounters counters)
{
    public WaitingReads Reads { get; } = new(replica);

    public RowFetcher Fetcher { get; } = new(replica);

    public WriteQueue Writes => field ??= new(replica, clock, Fetcher, meter, counters);

    public PatchPace Pace { get; } = new(replica, meter);

    public bool IsIdle => Writes.IsIdle && Reads.IsEmpty && Fetcher.IsIdle && !Pace.HoldsEntries;

    private RaftNode Core => replica.Core;

    private GroupState State => replica.State;

    public void OnRequest(RequestInput request)
    {
        if (replica.AwaitsBase)
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unavailable));
            return;
        }
        GroupRequest asked = request.Request;
        if (asked.Kind is RequestKind.Write or RequestKind.Restore or RequestKind.LinearizableRead
            or RequestKind.LeaseRead) replica.KeepAwake();
        switch (asked.Kind)
        {
            case RequestKind.Write or RequestKind.Restore: Writes.Add(request); break;
            case RequestKind.Watch: changes.OnRequest(request); break;
            case RequestKind.CountAhead: DeleteCounting.Serve(replica, request); break;
            case RequestKind.AskForRoom when RoomRequest.TryDecode(asked, out RoomRequest room):
                Writes.AskForRoom(request, room);
                break;
            case RequestKind.WaitForLock when LockWaitRequest.TryDecode(asked, out LockWaitRequest wait):
                Writes.AskForLock(request, wait);
                break;
            case RequestKind.ReportBacklog when asked.Batch.Length == 1: NoteBacklog(request); break;
            // The replica has no state to read from yet.
            case RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead or RequestKind.Maintain
                when State.Descriptor.IsUnknown:
                replica.SendElsewhere(request);
                break;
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
            replica.Answer(request, FrozenReply(count));
            return;
        }
        if (Fetcher.TryHold(request)) return;
        AnswerBatchWriter writer = AnswerBatchWriter.Rent();
        State.NotePresent(clock.Present);
        State.Read(batch, writer, isStale: request.Request.Kind == RequestKind.StaleRead);
        byte[] answers = writer.Return();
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
        else Writes.ProposeAlone(request);
        if (Operation.KindOf(operation) == OperationKind.Fill) Writes.NoteRestoring();
        if (isMergeStep) clock.NoteMergeStep();
        return request.Reply;
    }

    /// <summary>Applies an entry, and answers the writes that wait for it.</summary>
    public void ApplyEntry(in LogEntry entry)
    {
        if (!Writes.Proposed.WaitsFor(entry.Id))
        {
            replica.NoteEffects(entry, State.Apply(entry, null, changes.Entry));
            return;
        }
        AnswerBatchWriter answers = AnswerBatchWriter.Rent();
        replica.NoteEffects(entry, State.Apply(entry, answers, changes.Entry));
        Writes.Proposed.Answer(answers.Return(), Writes.LockLine);
    }

    /// <summary>Answers Frozen without proposing or reading. The callers retry, here or at the merge's target.</summary>
    public GroupReply FrozenReply(int count)
    {
        AnswerBatchWriter answers = AnswerBatchWriter.Rent();
        for (int i = 0; i < count; i++) answers.Add(AnswerStatus.Frozen);
        return new GroupReply(GroupReplyStatus.Answered, answers.Return(), replica.LeaderNode);
    }

    private void NoteBacklog(RequestInput notice)
    {
        if (Core.Role == Role.Leader) replica.Host.Counters.Add(StoreCount.LongWaits, 1);
        replica.Answer(notice, GroupReply.Of(GroupReplyStatus.Answered, replica.LeaderNode));
    }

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
    /// Whether this leader may serve reads under its lease. Always false if another process can take over the storage,
    /// because every read must then confirm that this node still owns it.
    /// </summary>
    private bool HasLease() => !replica.Host.Storage.NeedsConfirming && replica.Storage.IsCurrent
        && !replica.IsStalled && Core.HasLease(replica.Now);
}
