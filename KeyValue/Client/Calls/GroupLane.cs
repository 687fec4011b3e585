using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Batches one client's calls to one group. Only one batch is in flight at a time. Calls that arrive meanwhile form the
/// next batch, so batches grow with the load.
/// </summary>
internal abstract class GroupLane(KvClient client, GroupId group, RequestKind kind)
{
    private const int FailuresBeforeLooking = 8;

    private readonly Lock _lock = new();
    private readonly Queue<PendingOperation> _queue = new();
    private readonly List<PendingOperation> _batch = [];
    private volatile bool _pumping;

    // Completes when the next batch should be sent.
    private Task _together = Task.CompletedTask;

    // The range map against which failed calls were last checked for rerouting.
    private RangeMap? _seen;

    // Null while all waiting calls fit into one batch.
    private Backlog? _backlog;

    protected KvClient Client { get; } = client;

    protected GroupId Group { get; } = group;

    protected RequestKind Kind { get; } = kind;

    private bool IsWrite => Kind == RequestKind.Write;

    /// <summary>Null while this lane sends its batches without waiting for other lanes.</summary>
    private Convoy? Convoy => Client.ConvoyOf(Kind);

    /// <summary>Why the last attempt did not succeed; for the message of a call that expires.</summary>
    protected string LastProblem { get; set; } = "not sent yet";

    public void Enqueue(PendingOperation operation)
    {
        lock (_lock)
        {
            if (_backlog is not null && operation.MayBeShed && _queue.TryPeek(out PendingOperation? oldest)
                && _backlog.IsTooLong(_queue.Count, oldest.Deadline - Client.Now))
            {
                // The refusal waits its turn. A caller that tries again at once would otherwise never give up its thread.
                SharedWork.Start(refused => Shed((PendingOperation)refused!), operation,
                    TaskCreationOptions.PreferFairness, Client.Scheduler);
                return;
            }
            _queue.Enqueue(operation);
            if (_pumping) return;
            _pumping = true;
        }
        StartPump(Client.Scheduler);
    }

    // It starts at the end of the scheduler's queue, so that callers about to run still get into the first batch.
    private void StartPump(TaskScheduler scheduler) => SharedWork.Start(static lane => ((GroupLane)lane!).PumpAsync(),
        this, TaskCreationOptions.DenyChildAttach | TaskCreationOptions.PreferFairness, scheduler);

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
        if (now >= operation.Deadline && !operation.IsEnded)
            operation.Expire(IsWrite, operation.LockWaits > 0 ? KvClient.KeysLocked : LastProblem);
    }

    /// <summary>Ends a call that is about to be sent, unless its answer can come in time.</summary>
    private void EndIfLate(PendingOperation operation, TimeSpan now)
    {
        EndIfOverdue(operation, now);
        if (_backlog is not null && operation.Deadline - now < _backlog.LeastTimeLeft
            && operation is { IsEnded: false, MayBeShed: true })
            Shed(operation);
    }

    private void Shed(PendingOperation operation) => operation.Fail(new UnavailableException(
        $"{Group} has more calls than it can serve in time; nothing was changed. Send fewer at a time, or add silos."));

    /// <summary>Sends the batch once and deals with the reply.</summary>
    /// <returns>Null if the batch made progress; else how urgently to try again.</returns>
    protected abstract Task<Retry?> AttemptAsync(IReadOnlyList<PendingOperation> batch);

    /// <summary>Whether the reply to a batch may take far longer than those of other lanes.</summary>
    protected virtual bool MayTakeLong(IReadOnlyList<PendingOperation> batch) => false;

    /// <summary>Sends the encoded batch to the group.</summary>
    protected Task<GroupReply> ExecuteAsync(byte[] encoded, RequestKind? asKind = null) =>
        Client.Connection.ExecuteAsync(
            Group, new GroupRequest(asKind ?? Kind, encoded) { MayShareMessage = Client.WaitingCalls > _batch.Count });

    private async Task PumpAsync()
    {
        // A lane that was idle waits with the other lanes. Otherwise it would send its first call alone.
        if (_batch.Count == 0 && Convoy?.Boarding is { } boarding)
        {
            await boarding;
            await Task.Yield();
        }
        int failures = 0;
        while (TakeBatch(hasFailed: failures > 0))
        {
            if (failures == 0 && TryChangeScheduler()) return;
            Retry? retry = null;
            try
            {
                retry = await SendAsync(failures);
                Settle();
                if (retry is { } urgency) await PrepareNextAsync(urgency, ++failures);
            }
            // The reply is invalid or the connection object is broken. Fail the calls now, so that they do not wait for
            // their deadline.
#pragma warning disable CA1031
            catch (Exception failure)
#pragma warning restore CA1031
            {
                FailBatch(failure);
                Settle();
                retry = null;
            }
            if (retry is not null) continue;
            failures = 0;
            await _together;
            // Let the callers that were just answered run first, so that their next calls make it into the next batch.
            await Task.Yield();
        }
    }

    /// <summary>Leaves the batch to a new send loop if a backlog has begun or ended.</summary>
    private bool TryChangeScheduler()
    {
        if (Client.BacklogScheduler is not { } forBacklog) return false;
        TaskScheduler wanted = _backlog is null ? Client.Scheduler : forBacklog;
        if (wanted == TaskScheduler.Current) return false;
        // A call that expires meanwhile has not been sent.
        Settle();
        StartPump(wanted);
        return true;
    }

    /// <summary>Sends the batch, and determines when the next batch should be sent.</summary>
    private async Task<Retry?> SendAsync(int failures)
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
            _together = convoy.ReturnAsync(this, mayWait: succeeded && !HasFullBatch());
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
            int ended = _batch.RemoveAll(static o => o.IsEnded);
            if (hasFailed) _backlog?.NoteFailure();
            else if (ended > 0) _backlog?.NoteAnswered(ended, now);
            int mostBytes = _backlog?.BatchBytes ?? Client.Options.MaxBatchBytes;
            int bytes = _batch.Sum(static o => o.Encoded.Length);
            while (_batch.Count < Client.Options.MaxBatchOperations && _queue.TryPeek(out PendingOperation? next))
            {
                if (!next.IsEnded && _batch.Count > 0 && bytes + next.Encoded.Length > mostBytes) break;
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

        /// <summary>The group is frozen for a merge, so another group may soon own its keys.</summary>
        Merging,
    }
}
