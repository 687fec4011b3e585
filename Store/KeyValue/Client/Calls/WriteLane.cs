using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A client's writes to one group, in one session. Each write has a sequence number and is retried under the same
/// number, so it is applied at most once. After a merge the retry goes to the target, which has inherited the session
/// and its answers.
/// </summary>
internal sealed class WriteLane(KvClient client, GroupId group) : GroupLane(client, group, RequestKind.Write)
{
    private SessionId? _session;
    private ulong _lastSequence;
    private TimeSpan _attemptedAt;
    private int _clustersReplaced = client.ClustersReplaced;

    // The lowest key that this group is known to have owned. A split never takes away a group's lowest key. So if
    // another group now owns this key, this group has been merged away.
    private byte[]? _start;
    private RangeMap? _startSeen;

    private volatile Admission _admission = Admission.Open;

    // The writes in flight. A request without writes is a question for room, or else opens a session.
    private PendingOperation[] _sent = [];

    /// <summary>What the lane knows about the room in its leader's queue.</summary>
    private enum Admission
    {
        /// <summary>The lane sends its batches without asking.</summary>
        Open,

        /// <summary>The queue is full, so the lane asks for room before its next batch.</summary>
        MustAsk,

        /// <summary>The question is in flight.</summary>
        Asking,

        /// <summary>The leader keeps room for one batch. The lane asks again before the batch after that.</summary>
        RoomKept,

        /// <summary>The question got no answer. The batch is sent, and meets the same trouble.</summary>
        Unanswered,
    }

    public override bool IsBehind => base.IsBehind || _admission is Admission.MustAsk or Admission.Asking;

    protected override bool MayTakeLong => _admission == Admission.Asking;

    /// <summary>If the leader's queue was full, the next batch waits until the leader has room for it.</summary>
    protected override GroupRequest? AskForRoom()
    {
        // The last question has ended with an exception.
        if (_admission == Admission.Asking) _admission = Admission.Unanswered;
        if (_admission != Admission.MustAsk || Calls.PlanForFullLeader() is not (> 0 and var bytes)) return null;
        // The leader knows waiting clients by their sessions, so a lane without one cannot ask.
        _admission = _session is null ? Admission.Unanswered : Admission.Asking;
        return _session is { } session ? new RoomRequest(session, bytes).Encode() : null;
    }

    protected override GroupRequest Encode(IReadOnlyList<PendingOperation> batch)
    {
        // A new cluster may give the number of the old session to another client.
        if (_clustersReplaced != Client.ClustersReplaced) (_session, _clustersReplaced) = (null, Client.ClustersReplaced);
        DropIdleSession();
        NoteStart();
        _sent = _session is { } session ? Number(batch, session) : Numbered(batch);
        if (_sent.Length == 0) return OpenSession(batch);
        bool usesReserve = Array.Exists(_sent, static operation => operation.Refusal is not null);
        _sent = LimitSent(usesReserve ? KeepRefused(_sent) : _sent);

        var writer = new CommandBatchWriter(_sent.Sum(static operation => CommandBatchWriter.LengthOf(
            operation.Session, operation.Sequence, operation.FirstUnacknowledged, operation.Encoded.Length)));
        foreach (PendingOperation operation in _sent)
            writer.Add(operation.Session, operation.Sequence, operation.FirstUnacknowledged, operation.Encoded);
        return new GroupRequest(usesReserve ? RequestKind.WriteFromReserve : Kind, writer.Finish());
    }

    protected override Retry? Distribute(in GroupReply reply)
    {
        if (_admission == Admission.Asking)
        {
            _admission = RoomRequest.StatusOf(reply) switch
            {
                RoomStatus.Free => Admission.Open,
                RoomStatus.Full => Admission.MustAsk,
                RoomStatus.Kept => Admission.RoomKept,
                _ => Admission.Unanswered,
            };
            return Retry.WhenRoom;
        }
        (PendingOperation[] sent, _sent) = (_sent, []);
        if (sent.Length == 0) return NoteSession(reply);
        bool isFull = RoomRequest.IsFull(reply);
        // If the batch is refused although the lane has asked, asking has not helped, so the lane backs off too.
        bool waitsForRoom = isFull && _admission == Admission.Open;
        _admission = isFull || _admission == Admission.RoomKept ? Admission.MustAsk : Admission.Open;
        switch (reply.Status)
        {
            case GroupReplyStatus.Answered:
                RecordWellFormed();
                return Distribute(sent, reply);
            case GroupReplyStatus.Malformed:
                IsolateMalformed(sent, FailureOfMalformed);
                return null;
            case GroupReplyStatus.Unknown:
                foreach (PendingOperation operation in sent) operation.MayBeApplied = true;
                break;
        }
        Retry retry = NoteFailure(reply);
        return waitsForRoom ? Retry.WhenRoom : retry;
    }

    private static Exception FailureOfMalformed(PendingOperation write) => write.MayBeApplied
        ? new OutcomeUnknownException("The group rejected a retry of the write; it may or may not be applied.")
        : new KeyValueArgumentException(
            "BadArgument", "The group refused the write as malformed or beyond its limits; nothing was changed.");

    /// <summary>Forgets a session that has probably expired. In such a session, one slow attempt would make a write's outcome unknown.</summary>
    private void DropIdleSession()
    {
        TimeSpan now = Client.Now;
        if (_session is not null && (now - _attemptedAt).TotalMilliseconds >= Client.Limits.SessionTimeoutMilliseconds) _session = null;
        _attemptedAt = now;
    }

    /// <summary>Picks the writes that ask for the reserve. The others wait for the next attempt.</summary>
    private static PendingOperation[] KeepRefused(PendingOperation[] numbered)
    {
        foreach (PendingOperation operation in numbered) operation.IsSent = operation.Refusal is not null;
        return Array.FindAll(numbered, static operation => operation.IsSent);
    }

    /// <summary>Numbers new writes up to the session's window. The rest wait for the next attempt.</summary>
    /// <returns>The writes that have a number.</returns>
    private PendingOperation[] Number(IReadOnlyList<PendingOperation> batch, SessionId session)
    {
        // Only one batch is in flight, so it holds all the session's unanswered writes.
        ulong first = _lastSequence + 1;
        foreach (PendingOperation operation in batch)
            if (operation.Session == session) first = Math.Min(first, operation.Sequence);
        var sent = new List<PendingOperation>(batch.Count);
        foreach (PendingOperation operation in batch)
        {
            if (operation.Sequence == 0)
            {
                if (_lastSequence + 1 - first >= (ulong)Client.Limits.SessionWindow)
                {
                    operation.IsSent = false;
                    continue;
                }
                operation.Number(session, ++_lastSequence);
            }
            // A write that came here through a merge belongs to another session, so its acknowledgement stays as it is.
            if (operation.Session == session) operation.FirstUnacknowledged = first;
            sent.Add(operation);
        }
        return [.. sent];
    }

    /// <summary>
    /// The writes that can be sent before this lane has a session. They already have a session and a sequence number
    /// from a group that was merged into this group.
    /// </summary>
    private static PendingOperation[] Numbered(IReadOnlyList<PendingOperation> batch)
    {
        foreach (PendingOperation operation in batch)
            if (operation.Sequence == 0) operation.IsSent = false;
        return [.. batch.Where(operation => operation.Sequence != 0)];
    }

    /// <summary>
    /// Records the group's lowest key before each attempt. If the group then leaves the map, retries go to that key's
    /// new owner.
    /// </summary>
    private void NoteStart()
    {
        if (ReferenceEquals(_startSeen, Client.Ranges)) return;
        _startSeen = Client.Ranges;
        _start = Client.LeastStart(Group, _start);
    }

    protected override GroupId FindHeir()
    {
        NoteStart();
        if (_start is null || Client.OwnerOf(_start) is var heir && heir == Group) return Group;
        // Use this session for no new writes. Only the retries that move to the merge target still need it.
        _session = null;
        return heir;
    }

    private GroupRequest OpenSession(IReadOnlyList<PendingOperation> batch)
    {
        // This attempt sends none of the batch, so a call that expires meanwhile counts as not sent.
        foreach (PendingOperation operation in batch) operation.IsSent = false;
        var writer = new CommandBatchWriter();
        writer.AddUnsessioned(Operation.OpenSession(Client.Limits.SessionTimeoutMilliseconds));
        return new GroupRequest(Kind, writer.ToArray());
    }

    private Retry? NoteSession(in GroupReply reply)
    {
        if (reply.Status != GroupReplyStatus.Answered) return NoteFailure(reply);
        OperationAnswer answer = OperationAnswer.ReadAll(reply.Answers.Span)[0];
        if (answer.Status == AnswerStatus.SessionOpened)
        {
            _session = answer.Session;
            _lastSequence = Client.FirstNumber;
            Client.TransactionIds.NoteSession(answer.Session);
            return null;
        }
        bool isFrozen = answer.Status == AnswerStatus.Frozen;
        Calls.LastProblem = isFrozen ? BeingMerged : $"opening a session failed with status {answer.Status}";
        return isFrozen ? Retry.Merging : Retry.Later;
    }

    /// <summary>
    /// Fails a write that was refused for lack of room, or lets its next attempt ask for the reserve. Returns false if
    /// the write must wait.
    /// </summary>
    private bool SettleIfFull(PendingOperation operation, string? reason, bool usedReserve)
    {
        if (SpaceRefusal.ToException(reason) is not { } refusal
            || !SpaceRefusal.StoresValue(operation.Encoded, Client.Limits)) return false;
        if (operation.MayUseReserve && !usedReserve) operation.Refusal = refusal;
        else if (operation.MayBeApplied) return false;
        else operation.Fail(refusal);
        return true;
    }

    private Retry? Distribute(PendingOperation[] sent, in GroupReply reply)
    {
        OperationAnswer[] read = OperationAnswer.ReadAll(reply.Answers.Span);
        Invariant.Require(read.Length == sent.Length, $"{Group} gave {read.Length} answers to {sent.Length} writes");
        int refused = 0;
        var retry = Retry.Later;
        for (int i = 0; i < sent.Length; i++)
        {
            PendingOperation operation = sent[i];
            bool usedReserve = operation.Refusal is not null;
            operation.Refusal = null;
            switch (read[i].Status)
            {
                case AnswerStatus.SessionExpired:
                    if (operation.Session == _session) _session = null;
                    if (operation.MayBeApplied)
                        operation.Fail(new OutcomeUnknownException("The session expired before the write's outcome "
                            + "was known; it may or may not be applied. Read before writing again."));
                    operation.ForgetNumber();
                    Calls.LastProblem = "the session expired";
                    refused++;
                    break;
                case AnswerStatus.SequenceTooOld:
                    // Only another client can have acknowledged this number; see KvClient.FirstNumber.
                    if (operation.Session == _session) _session = null;
                    operation.Fail(new OutcomeUnknownException("The group no longer keeps the write's outcome; it may "
                        + "or may not be applied. Read before writing again."));
                    break;
                case AnswerStatus.Frozen:
                    Calls.LastProblem = BeingMerged;
                    retry = Retry.Merging;
                    refused++;
                    break;
                case AnswerStatus.WrongRange:
                    // Rerouting is safe: had an earlier attempt been applied, the session would have returned that
                    // answer. The session also records WrongRange, so a delayed duplicate cannot be applied.
                    Release(operation, read[i].Descriptor!);
                    break;
                case AnswerStatus.Busy or AnswerStatus.WindowExceeded:
                    Calls.LastProblem = reply.Reason ?? "the other writes of its batch left no room for it";
                    if (!SettleIfFull(operation, reply.Reason, usedReserve)) refused++;
                    break;
                default:
                    operation.End(read[i]);
                    break;
            }
        }
        // Acknowledging the answered writes makes room for the refused ones, so wait only if all were refused.
        return refused == sent.Length ? retry : null;
    }
}
