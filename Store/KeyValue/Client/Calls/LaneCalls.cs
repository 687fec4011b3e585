using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The calls of one lane: the batch that is being sent, and those that wait for a later one. Thread-safe.
/// </summary>
/// <remarks>
/// The call whose time runs out first is sent first. Among calls with the same options, that is the oldest call, so a
/// later step of a transaction or a scan does not queue again behind newer calls.
/// </remarks>
internal sealed class LaneCalls(KvClient client, GroupId group)
{
    public const string NotSent = "not sent yet";

    /// <summary>A sweep visits every call, so a long queue rests for this time for each of its calls.</summary>
    private static readonly TimeSpan SweepRest = TimeSpan.FromMicroseconds(1);

    private readonly Lock _lock = new();
    private readonly PriorityQueue<PendingOperation, (long End, long Arrival)> _waiting = new();
    private readonly List<PendingOperation> _batch = [];
    private long _arrivals, _waitingBytes;

    // The waiting calls that have no time to queue. Only these are ahead of the next such call.
    private int _hurried;
    private TimeSpan _sweepAt;
    private volatile bool _isActive;

    // Null while all waiting calls fit into one batch.
    private volatile Backlog? _backlog;

    /// <summary>Only the lane's one attempt reads or changes the batch.</summary>
    public IReadOnlyList<PendingOperation> Batch => _batch;

    public bool HasBacklog => _backlog is not null;

    /// <summary>Whether the waiting calls are enough to fill a batch.</summary>
    public bool IsFull => _waiting.Count >= Options.MaxBatchOperations || _waitingBytes >= Options.MaxBatchBytes;

    /// <summary>Why the last attempt did not succeed; for the message of a call that expires.</summary>
    public string LastProblem { get; set; } = NotSent;

    private KvClientOptions Options => client.Options;

    /// <returns>
    /// True if the lane was idle. It now counts as active, until <see cref="TakeBatch"/> finds no call.
    /// </returns>
    public bool Add(PendingOperation call)
    {
        lock (_lock)
        {
            // A call that may queue is refused only when its time is over, because its caller would come back sooner.
            if (_backlog is not null && call is { Options.QueueTime.Ticks: 0, MayBeShed: true }
                && _waiting.TryPeek(out PendingOperation? first, out _)
                && _backlog.IsTooLong(_hurried, first.LatestEnd - client.Now))
            {
                SharedWork.Start(refused => ShedLaterAsync((PendingOperation)refused!), call,
                    TaskCreationOptions.DenyChildAttach, client.Scheduler);
                return false;
            }
            long end = call.LatestEnd.Ticks;
            _waiting.Enqueue(call, (Options.Faults.Has(FaultPoint.NewestCallGoesFirst) ? -end : end, ++_arrivals));
            Count(call, 1);
            return !_isActive && (_isActive = true);
        }
    }

    /// <summary>
    /// Fills the batch from the waiting calls, and marks its calls as sent. False if no calls are left.
    /// </summary>
    public bool TakeBatch(bool hasFailed)
    {
        lock (_lock)
        {
            // A call that has ended must not be resent much later, when its session may be gone.
            TimeSpan now = client.Now;
            foreach (PendingOperation call in _batch) EndIfLate(call, now);
            _batch.RemoveAll(static call => call.IsEnded);
            if (hasFailed) _backlog?.NoteFailure();
            int room = (_backlog?.BatchBytes ?? Options.MaxBatchBytes) - _batch.Sum(static call => call.Encoded.Length);
            while (_batch.Count < Options.MaxBatchOperations && _waiting.TryPeek(out PendingOperation? next, out _)
                && (next.IsEnded || _batch.Count == 0 || next.Encoded.Length <= room))
            {
                Count(_waiting.Dequeue(), -1);
                EndIfLate(next, now);
                if (next.IsEnded) continue;
                room -= next.Encoded.Length;
                _batch.Add(next);
            }
            _backlog = _waiting.Count > 0 ? BeginBacklog() : null;
            foreach (PendingOperation call in _batch) call.IsSent = true;
            return _isActive = _batch.Count > 0;
        }
    }

    /// <summary>
    /// Records that the leader is full, and returns about how large the next batch will be; 0 if no call waits.
    /// </summary>
    public int PlanForFullLeader()
    {
        lock (_lock)
        {
            (_backlog = BeginBacklog())?.NoteFull();
            int most = _backlog?.BatchBytes ?? Options.MaxBatchBytes;
            // A call that is larger than a batch is sent alone.
            if (_batch.Find(static call => !call.IsEnded) is { } first || _waiting.TryPeek(out first, out _))
                most = Math.Max(most, first.Encoded.Length);
            return (int)Math.Min(most,
                _waitingBytes + _batch.Sum(static call => call.IsEnded ? 0 : call.Encoded.Length));
        }
    }

    /// <summary>Records that the attempt has ended.</summary>
    /// <param name="hasProgressed">Whether the group has answered calls of the batch.</param>
    /// <returns>How long the batch's oldest call has waited.</returns>
    public TimeSpan EndAttempt(bool hasProgressed)
    {
        lock (_lock)
        {
            foreach (PendingOperation call in _batch) call.IsSent = false;
            if (!hasProgressed || _batch is not [var oldest, ..]) return TimeSpan.Zero;
            TimeSpan now = client.Now;
            if (_batch.RemoveAll(static call => call.IsEnded) is > 0 and var ended) _backlog?.NoteAnswered(ended, now);
            return now - oldest.Began;
        }
    }

    /// <summary>Takes a call out of the batch, which the group has not applied.</summary>
    public void Remove(PendingOperation call)
    {
        lock (_lock)
        {
            _batch.Remove(call);
            call.IsSent = false;
        }
    }

    /// <summary>Takes calls out of the lane, between two attempts.</summary>
    public List<PendingOperation> RemoveAll(Predicate<PendingOperation> leaves)
    {
        lock (_lock)
        {
            List<PendingOperation> leaving = _batch.FindAll(leaves);
            if (leaving.Count > 0) _batch.RemoveAll(leaving.ToHashSet().Contains);
            RemoveWaiting(leaves, leaving);
            return leaving;
        }
    }

    /// <summary>Ends overdue calls, whether they wait or are in flight, and drops those that were cancelled.</summary>
    public void Sweep(TimeSpan now)
    {
        // An idle lane is empty, except for a call that is just being added and cannot be overdue.
        if (now < TimeSpan.MaxValue && (!_isActive || now < _sweepAt)) return;
        lock (_lock)
        {
            bool hasEnded = false;
            foreach ((PendingOperation call, _) in _waiting.UnorderedItems) hasEnded |= EndIfOverdue(call, now);
            if (hasEnded) RemoveWaiting(static call => call.IsEnded, removed: null);
            foreach (PendingOperation call in _batch) EndIfOverdue(call, now);
            _sweepAt = client.Now + (SweepRest * _waiting.Count);
        }
    }

    private void Count(PendingOperation call, int sign)
    {
        _waitingBytes += sign * call.Encoded.Length;
        if (call.Options.QueueTime == TimeSpan.Zero) _hurried += sign;
    }

    private Backlog? BeginBacklog() =>
        Options.Faults.Has(FaultPoint.BacklogIgnored) ? null : _backlog ?? new Backlog(Options, client.Now);

    private void RemoveWaiting(Predicate<PendingOperation> leaves, List<PendingOperation>? removed)
    {
        (PendingOperation Call, (long, long) Place)[] all = [.. _waiting.UnorderedItems];
        _waiting.Clear();
        // The group that takes the calls over must get them in their order.
        if (removed is not null) Array.Sort(all, static (one, other) => one.Place.CompareTo(other.Place));
        foreach ((PendingOperation call, (long, long) place) in all)
        {
            if (!leaves(call))
            {
                _waiting.Enqueue(call, place);
                continue;
            }
            Count(call, -1);
            removed?.Add(call);
        }
    }

    /// <returns>Whether the call has ended, now or before.</returns>
    private bool EndIfOverdue(PendingOperation call, TimeSpan now)
    {
        if (now >= call.Deadline && !call.IsEnded && now >= call.Client.EndOf(call.Deadline))
            call.Expire(call.LockWaits > 0 ? KvClient.KeysLocked : LastProblem);
        return call.IsEnded;
    }

    /// <summary>
    /// Ends a call that is about to be sent, if its time to queue is over and its answer would come too late.
    /// </summary>
    private void EndIfLate(PendingOperation call, TimeSpan now)
    {
        if (!EndIfOverdue(call, now) && _backlog is not null && call.Deadline - now < _backlog.LeastTimeLeft
            && now >= call.Began + call.Options.QueueTime && call.MayBeShed) Shed(call);
    }

    private async Task ShedLaterAsync(PendingOperation call)
    {
        await client.Queue.PauseBeforeRefusalAsync(call.Deadline, CancellationToken.None);
        Shed(call);
    }

    private void Shed(PendingOperation call) => call.Fail(new UnavailableException(
        $"{group} has more calls than it can serve in time; nothing was changed. Send fewer at a time, or add silos."));
}
