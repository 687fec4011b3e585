using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The leader's one queue of writes. The batches of all clients wait in the order of their arrival, and become one log
/// entry together. Used only within the replica's turn.
/// </summary>
internal sealed class WriteQueue(Replica replica, GroupClock clock, RowFetcher fetcher, LoadMeter meter, TurnCounters counters)
{
    /// <summary>An entry of this size gains nothing by waiting for further batches.</summary>
    private const int FullEntryBytes = 256 << 10;

    private readonly Queue<RequestInput> _waiting = new();
    private readonly PatchJudge _patches = new(replica);
    private readonly WaitingLine _line = new(replica);

    // The batches of the entry that is being put together, with the verdicts on their patches and prepares.
    private readonly List<(RequestInput Request, ReadOnlyMemory<byte> Batch)> _joined = [];
    private long _waitingBytes;

    // The last two entries that the queue has made.
    private (LogIndex Older, LogIndex Newer) _latest;

    public ProposedWrites Proposed { get; } = new(replica);

    public LockLine LockLine { get; } = new(replica);

    public bool IsIdle => _waiting.Count == 0 && Proposed.IsEmpty && _line.IsEmpty && LockLine.IsEmpty;

    private long RoomBytes => Proposed.Window.Bytes - _waitingBytes - Proposed.Bytes;

    /// <summary>
    /// While two entries are uncommitted, a third would only be smaller and commit no sooner. Batches also wait while the
    /// leader's own disk is far behind, because refused ones would come again with all their bytes.
    /// </summary>
    private bool IsEntryDue => (_waitingBytes >= FullEntryBytes || _latest.Older <= replica.Core.CommitIndex)
        && replica.Core.HasRoomFor(Math.Max(FullEntryBytes, _waiting.Peek().Request.Batch.Length));

    private GroupState State => replica.State;

    /// <summary>Queues a client's writes. Those of a restore and of the node itself are proposed at once.</summary>
    public void Add(RequestInput request)
    {
        if (IsRefusedByRole(request)) return;
        (RequestKind kind, ReadOnlyMemory<byte> batch) = request.Request;
        bool waits = !request.IsOwn && kind == RequestKind.Write;
        // Writes are held back until a backup has reached all leaders. A held write then comes through here again.
        if (!waits && replica.Maintenance.Hold.TryHold(request)) return;
        if (waits && !request.IsFetched && !_line.TryAdmit(request, RoomBytes)) return;
        if (!request.IsOwn && !MayPropose(batch.Span, kind))
        {
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed));
            return;
        }
        request.Needs = BatchNeeds.Of(batch.Span, State.Limits);
        if (request.Needs.Verdicts && fetcher.TryHoldWrite(request)) return;
        if (kind == RequestKind.Write) meter.Keys.OfferWrites(batch.Span, State.Limits);
        counters.CountWriteRequest();
        if (waits)
        {
            LockLine.NoteQueued(request);
            _waiting.Enqueue(request);
            _waitingBytes += batch.Length;
            // The time of a few small writes says nothing about the window.
            if (2 * RoomBytes < Proposed.Window.Bytes) request.QueuedAt = replica.Now;
            return;
        }
        long built = 0;
        if (TryJoin(request, ref built)) ProposeJoined();
        if (kind == RequestKind.Restore) _patches.NoteRestoring();
    }

    /// <summary>Holds a client's question until its next batch would be admitted.</summary>
    public void AskForRoom(RequestInput request, RoomRequest asked)
    {
        if (!IsRefusedByRole(request)) _line.Ask(request, asked, RoomBytes);
    }

    /// <inheritdoc cref="LockLine.Ask"/>
    public void AskForLock(RequestInput request, LockWaitRequest asked)
    {
        if (!IsRefusedByRole(request)) LockLine.Ask(request, asked);
    }

    /// <summary>Makes entries of the waiting batches. Call it whenever the inputs or the applied entries may have changed.</summary>
    public void ProposeWaiting()
    {
        if (_waiting.Count == 0 && _line.IsEmpty && LockLine.IsEmpty) return;
        if (!replica.CanPropose) SendAllElsewhere();
        LockLine.Serve();
        while (_waiting.Count > 0 && IsEntryDue && !replica.Maintenance.Hold.IsOn)
        {
            long bytes = 0, built = 0;
            while (built < PatchJudge.MostBuiltBytes && _waiting.TryPeek(out RequestInput? next)
                && (_joined.Count == 0 || bytes + next.Request.Batch.Length <= FullEntryBytes))
            {
                if (TryJoin(next, ref built)) bytes += next.Request.Batch.Length;
                // Only now, so that the batch is still answered if a check throws.
                _waitingBytes -= _waiting.Dequeue().Request.Batch.Length;
            }
            if (_joined.Count > 0 && ProposeJoined()) _latest = (_latest.Newer, replica.Core.LastEntry.Index);
        }
        _line.Serve(RoomBytes);
    }

    /// <summary>Proposes a batch of the leader's own as it is, in an entry of its own.</summary>
    public void ProposeAlone(RequestInput request)
    {
        _joined.Add((request, request.Request.Batch));
        ProposeJoined();
    }

    /// <inheritdoc cref="PatchJudge.NoteRestoring"/>
    public void NoteRestoring() => _patches.NoteRestoring();

    /// <summary>Answers all writes, because this replica no longer leads. Those that only waited were not applied.</summary>
    public void Abandon()
    {
        Proposed.Abandon();
        // Only an exception leaves these behind.
        foreach ((RequestInput request, _) in _joined) replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unknown));
        _joined.Clear();
        SendAllElsewhere();
    }

    private void SendAllElsewhere()
    {
        (_waitingBytes, _latest) = (0, default);
        while (_waiting.TryDequeue(out RequestInput? request)) replica.SendElsewhere(request);
        _line.Abandon();
        LockLine.Clear();
    }

    private bool IsRefusedByRole(RequestInput request)
    {
        if (replica.CanPropose) return false;
        // The caller may have tried every node without finding a leader. Wake up to detect a lost leader.
        replica.Silence.SuspectDisconnectedLeader();
        replica.Core.Wake(replica.Now);
        replica.SendElsewhere(request);
        return true;
    }

    /// <summary>Adds a batch to the next entry, or answers it if the group's present state forbids that.</summary>
    /// <param name="built">The bytes that the entry's patches build so far.</param>
    private bool TryJoin(RequestInput request, ref long built)
    {
        (RequestKind kind, ReadOnlyMemory<byte> batch) = request.Request;
        if (FindRefusal(request) is { } refusal)
        {
            replica.Answer(request, refusal);
            return false;
        }
        batch = LockLine.Judge(batch);
        _joined.Add((request, request.Needs.Verdicts ? _patches.Judge(batch, kind, ref built) : batch));
        return true;
    }

    private GroupReply? FindRefusal(RequestInput request)
    {
        ReadOnlySpan<byte> batch = request.Request.Batch.Span;
        if (State.IsFrozen && !request.IsOwn) return replica.FrozenReply(new CommandBatchReader(batch).Count);
        // A silent group may still be queued for the cluster's new level.
        if (replica.Core.IsSilent) replica.Level.Raise();
        return ExceedsSession(batch) || replica.Level.IsTooLowFor(batch, request.Needs) || (request.Needs.Time && LacksTime())
            ? GroupReply.Of(GroupReplyStatus.Busy)
            : null;
    }

    private bool ProposeJoined()
    {
        clock.CatchUp();
        ProposeOutcome outcome = replica.Core.Propose(Join(), replica.Now, out EntryId entry);
        foreach ((RequestInput request, _) in _joined)
        {
            if (outcome == ProposeOutcome.Appended) Proposed.Add(request, entry);
            else if (outcome == ProposeOutcome.NotLeader) replica.SendElsewhere(request);
            else replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
        }
        _joined.Clear();
        if (outcome != ProposeOutcome.Appended) return false;
        counters.CountProposal();
        replica.Maintenance.Hold.NoteProposal();
        return true;
    }

    private ReadOnlyMemory<byte> Join()
    {
        if (_joined.Count == 1) return _joined[0].Batch;
        int bytes = 0;
        foreach ((_, ReadOnlyMemory<byte> batch) in _joined) bytes += batch.Length - BatchPrefix.Bytes;
        var commands = new CommandBatchWriter(bytes);
        foreach ((_, ReadOnlyMemory<byte> batch) in _joined) commands.AddAll(batch.Span);
        return commands.Finish();
    }

    /// <summary>
    /// Whether a client may propose this batch. Clients may neither write to the meta group nor send operations that
    /// are reserved for the leader.
    /// </summary>
    private bool MayPropose(ReadOnlySpan<byte> batch, RequestKind kind) => replica.Group != GroupId.Meta
        && CommandBatchReader.IsWellFormed(batch, State.Limits, out _, out _) && !IsReserved(batch, kind);

    /// <summary>
    /// Whether a batch holds a reserved operation. Only the leader may advance the group's time, split it, merge it
    /// or make a prepare yield. Only a restore may set versions.
    /// </summary>
    private static bool IsReserved(ReadOnlySpan<byte> batch, RequestKind kind)
    {
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            OperationKind? operation = Operation.KindOf(commands.Operation);
            if (commands.Session.IsNone && operation >= OperationKind.AdvanceTime) return true;
            if (operation == OperationKind.Yield) return true;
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
}
