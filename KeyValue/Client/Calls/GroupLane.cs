using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Batches one client's calls to one group. Only one batch is in flight at a time. Calls that arrive meanwhile form the
/// next batch, so batches grow with the load.
/// </summary>
internal abstract class GroupLane(KvClient client, GroupId group, RequestKind kind)
{
    private const int FailuresBeforeLooking = 8;
    private const string NotSent = "not sent yet";

    private readonly Lock _lock = new();
    private readonly Queue<PendingOperation> _queue = new();
    private readonly List<PendingOperation> _batch = [];
    private volatile bool _pumping;

    // Completes when the next batch should be sent.
    private Task _together = Task.CompletedTask;

    // The range map against which failed calls were last checked for rerouting.
    private RangeMap? _seen;

    // Null while all waiting calls fit into one batch.
    private volatile Backlog? _backlog;

    /// <summary>Whether calls wait for more than the batch that is in flight.</summary>
    public bool IsBehind => _backlog is not null || MustAskForRoom;

    protected KvClient Client { get; } = client;

    protected GroupId Group { get; } = group;

    protected RequestKind Kind { get; } = kind;

    private bool IsWrite => Kind == RequestKind.Write;

    /// <summary>Null while this lane sends its batches without waiting for other lanes.</summary>
    private Convoy? Convoy => Client.ConvoyOf(Kind);

    /// <summary>Why the last attempt did not succeed; for the message of a call that expires.</summary>
    protected string LastProblem { get; set; } = NotSent;

    public void Enqueue(PendingOperation operation)
    {
        lock (_lock)
        {
            if (_backlog is not null && operation.MayBeShed && _queue.TryPeek(out PendingOperation? oldest)
                && _backlog.IsTooLong(_queue.Count, oldest.Deadline - Client.Now))
            {
                SharedWork.Start(refused => ShedLaterAsync((PendingOperation)refused!), operation,
                    TaskCreationOptions.DenyChildAttach, Client.Scheduler);
                return;
            }
            _queue.Enqueue(operation);
            if (_pumping) return;
            _pumping = true;
        }
        // A lane that was idle waits with the other lanes. Otherwise it would send its first call alone.
        Client.Starter.Start(this, Convoy?.Boarding);
    }

    /// <summary>Ends overdue calls, whether queued or in flight.</summary>
    public void Sweep(TimeSpan now)
    {
        // An idle lane is empty, except for a call that is just being added and cannot be overdue.
        if (!_pumping && now < TimeSpan.MaxValue) return;
        lock (_lock)
        {
            // Visit each call once, and drop those that have ended, for example by cancellation.
            for (int left = _queue.Count; left > 0; left--)
            {
                PendingOperation operation = _queue.Dequeue();
                EndIfOverdue(operation, now);
                if (!operation.IsEnded) _queue.Enqueue(operation);
            }
            foreach (PendingOperation operation in _batch) EndIfOverdue(operation, now);
        }
    }

    private void EndIfOverdue(PendingOperation operation, TimeSpan now)
    {
        if (now >= operation.Deadline && !operation.IsEnded && now >= Client.Prolong(operation.Deadline))
            operation.Expire(IsWrite, operation.LockWaits > 0 ? KvClient.KeysLocked : LastProblem);
    }

    /// <summary>Ends a call that is about to be sent, unless its answer can come in time.</summary>
    private void EndIfLate(PendingOperation operation, TimeSpan now)
    {
        EndIfOverdue(operation, now);
        if (_backlog is not null && operation.Deadline + Client.Options.ExtraWait - now < _backlog.LeastTimeLeft
            && operation is { IsEnded: false, MayBeShed: true })
            Shed(operation);
    }

    private async Task ShedLaterAsync(PendingOperation operation)
    {
        await Client.PauseBeforeRefusalAsync(operation.Deadline, CancellationToken.None);
        Shed(operation);
    }

    private void Shed(PendingOperation operation) => operation.Fail(new UnavailableException(
        $"{Group} has more calls than it can serve in time; nothing was changed. Send fewer at a time, or add silos."));

    /// <summary>Sends the batch once and deals with the reply.</summary>
    /// <returns>Null if the batch made progress; else how urgently to try again.</returns>
    protected abstract Task<Retry?> AttemptAsync(IReadOnlyList<PendingOperation> batch);

    /// <summary>Whether the leader's queue was full, so that a batch waits until the leader has room for it.</summary>
    protected virtual bool MustAskForRoom => false;

    /// <summary>Asks the leader once, which may clear <see cref="MustAskForRoom"/>.</summary>
    protected virtual Task AskForRoomAsync(int bytes) => Task.CompletedTask;

    /// <summary>Whether the reply to a batch may take far longer than those of other lanes.</summary>
    protected virtual bool MayTakeLong(IReadOnlyList<PendingOperation> batch) => false;

    /// <summary>Sends the encoded batch to the group.</summary>
    protected Task<GroupReply> ExecuteAsync(byte[] encoded, RequestKind? asKind = null) =>
        Client.Connection.ExecuteAsync(
            Group, new GroupRequest(asKind ?? Kind, encoded) { MayShareMessage = Client.WaitingCalls > _batch.Count });

    /// <summary>Sends one batch until it has made progress, and then leaves the next one to the client's starter.</summary>
    /// <remarks>Invariant: while <c>_pumping</c> is set, exactly one call of this runs or is about to.</remarks>
    public async Task SendAsync()
    {
        for (int failures = 0; ;)
        {
            try
            {
                while (MustAskForRoom && PlanNextBatch() is > 0 and var bytes) await AskForRoomAsync(bytes);
                if (!TakeBatch(hasFailed: failures > 0)) return;
                Retry? retry = await SendOnceAsync(failures);
                Settle();
                if (retry is not { } urgency)
                {
                    NoteProgress();
                    break;
                }
                if (urgency != Retry.WhenRoom) await PrepareNextAsync(urgency, ++failures);
            }
            // The reply is invalid or the connection object is broken. Fail the calls now, so that they do not wait for
            // their deadline.
#pragma warning disable CA1031
            catch (Exception failure)
#pragma warning restore CA1031
            {
                FailBatch(failure);
                Settle();
                break;
            }
        }
        if (_backlog is not null && _together.IsCompleted) Client.Starter.StartFull(this);
        else Client.Starter.Start(this, _together);
    }

    private void NoteProgress()
    {
        TimeSpan waited = IsBehind ? Client.Backlogs.NoteServed(_batch is [var oldest, ..] ? oldest.Deadline : Client.NextDeadline()) : default;
        if (Kind != RequestKind.StaleRead) Client.Backlogs.TellOfLongWait(Group, waited);
        lock (_lock)
        {
            if (_batch.RemoveAll(static o => o.IsEnded) is > 0 and var ended) _backlog?.NoteAnswered(ended, Client.Now);
        }
        LastProblem = IsBehind ? "it waited behind other calls" : NotSent;
    }

    /// <summary>Notes that the leader is full, and returns about how large the next batch will be; 0 if no call waits.</summary>
    private int PlanNextBatch()
    {
        lock (_lock)
        {
            if (!Client.Options.Faults.Has(FaultPoint.BacklogIgnored)) (_backlog ??= new Backlog(Client.Options, Client.Now)).NoteFull();
            int bytes = 0, most = _backlog?.BatchBytes ?? Client.Options.MaxBatchBytes;
            foreach (PendingOperation operation in _batch.Concat(_queue))
                if (!operation.IsEnded && (bytes += operation.Encoded.Length) >= most) break;
            return bytes;
        }
    }

    /// <summary>Sends the batch, and determines when the next batch should be sent.</summary>
    private async Task<Retry?> SendOnceAsync(int failures)
    {
        _together = Task.CompletedTask;
        // Other lanes must not wait for a group that keeps failing, or for a batch that takes long.
        if (Convoy is not { } convoy || failures > 0 || MayTakeLong(_batch)) return await AttemptAsync(_batch);
        convoy.Depart(this);
        bool succeeded = false;
        try
        {
            Retry? retry = await AttemptAsync(_batch);
            succeeded = retry is null;
            return retry;
        }
        finally
        {
            _together = convoy.ReturnAsync(this, mayWait: succeeded && _backlog is null && !HasFullBatch());
        }
    }

    /// <summary>Whether the queued calls are enough to fill a batch.</summary>
    private bool HasFullBatch()
    {
        lock (_lock)
        {
            if (_queue.Count >= Client.Options.MaxBatchOperations) return true;
            int bytes = 0;
            foreach (PendingOperation operation in _queue)
                if ((bytes += operation.Encoded.Length) >= Client.Options.MaxBatchBytes) return true;
            return false;
        }
    }

    private async Task PrepareNextAsync(Retry retry, int failures)
    {
        // Follow the first redirect at once. A second failure in a row has another cause, so back off.
        if (retry == Retry.AtOnce && failures == 1) return;
        await Client.BackOffAsync(failures);
        // The group may have moved to other nodes, or another group may own its keys now.
        bool looks = retry == Retry.Merging ? failures % 2 == 1 : failures % FailuresBeforeLooking == 0;
        if (looks) await Client.LookForRoutesAsync();
        else if (ReferenceEquals(_seen, Client.Ranges)) return;
        _seen = Client.Ranges;
        LeaveToOthers();
    }

    /// <summary>Reroutes calls whose keys now belong to other groups.</summary>
    private void LeaveToOthers()
    {
        GroupId heir = FindHeir();
        List<PendingOperation> leaving = [];
        lock (_lock)
        {
            leaving.AddRange(_batch.Where(operation => IsElsewhere(operation, heir)));
            for (int left = _queue.Count; left > 0; left--)
            {
                PendingOperation operation = _queue.Dequeue();
                if (IsElsewhere(operation, heir)) leaving.Add(operation);
                else _queue.Enqueue(operation);
            }
            _batch.RemoveAll(leaving.Contains);
        }
        foreach (PendingOperation operation in leaving) Leave(operation, heir);
    }

    private bool IsElsewhere(PendingOperation operation, GroupId heir) => !operation.IsEnded
        && (operation.MayBeApplied ? heir : Client.OwnersOf(operation, Kind).Owner.Group) != Group;

    /// <summary>The group that has taken over this one and its sessions, or this group if it still exists.</summary>
    protected virtual GroupId FindHeir() => Group;

    private void Leave(PendingOperation operation, GroupId heir)
    {
        if (operation.MayBeApplied) Client.Enqueue(heir, Kind, operation);
        else SendAgain(operation, refuser: null);
    }

    /// <summary>Sends a call that has left this lane to the group that owns its keys.</summary>
    private void SendAgain(PendingOperation operation, GroupDescriptor? refuser)
    {
        operation.ForgetNumber();
        if (operation.CanMove) Client.Reroute(operation, Group, Kind, refuser);
        else operation.End(new OperationAnswer(AnswerStatus.WrongRange,
            Descriptor: Client.OwnersOf(operation, Kind).Owner));
    }

    /// <summary>Fills the batch from the queue. Returns false if no calls are left, which ends the send loop.</summary>
    private bool TakeBatch(bool hasFailed)
    {
        lock (_lock)
        {
            // A call that has ended must not be resent much later, when its session may be gone.
            TimeSpan now = Client.Now;
            foreach (PendingOperation operation in _batch) EndIfLate(operation, now);
            _batch.RemoveAll(static o => o.IsEnded);
            if (hasFailed) _backlog?.NoteFailure();
            int maxBytes = _backlog?.BatchBytes ?? Client.Options.MaxBatchBytes;
            int bytes = _batch.Sum(static o => o.Encoded.Length);
            while (_batch.Count < Client.Options.MaxBatchOperations && _queue.TryPeek(out PendingOperation? next))
            {
                if (!next.IsEnded && _batch.Count > 0 && bytes + next.Encoded.Length > maxBytes) break;
                _queue.Dequeue();
                EndIfLate(next, now);
                if (next.IsEnded) continue;
                bytes += next.Encoded.Length;
                _batch.Add(next);
            }
            bool isBehind = _queue.Count > 0 && !Client.Options.Faults.Has(FaultPoint.BacklogIgnored);
            _backlog = isBehind ? _backlog ?? new Backlog(Client.Options, now) : null;
            if (_batch.Count > 0)
            {
                foreach (PendingOperation operation in _batch) operation.IsSent = true;
                return true;
            }
            _pumping = false;
            return false;
        }
    }

    private void FailBatch(Exception failure)
    {
        lock (_lock)
        {
            foreach (PendingOperation operation in _batch)
                operation.Fail(IsWrite ? new OutcomeUnknownException("The write may or may not be applied: "
                    + $"{failure.Message}", failure) : failure);
        }
    }

    private void Settle()
    {
        lock (_lock)
        {
            foreach (PendingOperation operation in _batch) operation.IsSent = false;
        }
    }

    /// <summary>
    /// Removes a call that the group did not apply from this lane, so that it can be retried later or in another group.
    /// </summary>
    /// <param name="refuser">The descriptor that the group sent with its refusal.</param>
    protected void Release(PendingOperation operation, GroupDescriptor refuser)
    {
        Client.Learn(refuser);
        lock (_lock)
        {
            _batch.Remove(operation);
            operation.IsSent = false;
        }
        SendAgain(operation, refuser);
    }

    protected static string Describe(in GroupReply reply) => reply.Status switch
    {
        GroupReplyStatus.NotLeader => "no leader found yet",
        GroupReplyStatus.Busy => reply.Reason ?? "the group is busy",
        GroupReplyStatus.Unknown => "no answer",
        GroupReplyStatus.Unavailable => reply.Reason ?? "the replica that got the request is not running",
        _ => reply.Status.ToString(),
    };

    protected const string BeingMerged = "the group is about to be merged into its neighbour, or the cluster is retired";

    protected static Retry RetryAfter(in GroupReply reply) => reply.IsRedirect ? Retry.AtOnce : Retry.Later;

    internal enum Retry
    {
        AtOnce,
        Later,

        /// <summary>The leader's queue is full, and it says when that has changed.</summary>
        WhenRoom,

        /// <summary>The group is frozen for a merge, so another group may soon own its keys.</summary>
        Merging,
    }
}
