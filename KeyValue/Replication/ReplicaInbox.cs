namespace Orleans.Raft.KeyValue;

/// <summary>
/// Queues the inputs for a replica's next turn, and counts its unanswered requests. Any thread may post.
/// </summary>
internal sealed class ReplicaInbox(Replica replica, TaskScheduler scheduler, ReplicaOptions options)
{
    private readonly Lock _lock = new();

    // Guarded by the lock. One list is filled while the turn works on the other.
    private List<ReplicaInput> _next = [];
    private List<ReplicaInput> _current = [];
    private bool _turnIsScheduled;
    private long _messageBytes;

    private int _requests;
    private long _requestBytes;
    private long _droppedMessages;

    public long DroppedMessages => Interlocked.Read(ref _droppedMessages);

    /// <summary>Requests that were not answered yet.</summary>
    public int WaitingRequests => Volatile.Read(ref _requests);

    /// <summary>Bytes of those requests, and of peers' messages for the next turn.</summary>
    public long WaitingBytes => Interlocked.Read(ref _requestBytes) + Interlocked.Read(ref _messageBytes);

    public void Post(ReplicaInput input) => TryPost(input, 0);

    /// <summary>Adds a peer's message, or drops it if too much waits already.</summary>
    public void PostOrDrop(PeerMessageInput input)
    {
        if (TryPost(input, input.SizeBytes)) return;
        long count = Interlocked.Increment(ref _droppedMessages);
        // A flood of messages must not become a flood of log lines: the first is logged, then every thousandth.
        if (count % 1000 != 1) return;
        ReplicaLog.Dropped(replica.Logger, replica.Host.Name, replica.Group, replica.Id, count, options.MaxInboxBytes);
    }

    /// <summary>
    /// Adds an input. Returns false, and adds nothing, if that many bytes more would exceed the bound.
    /// </summary>
    private bool TryPost(ReplicaInput input, long bytes)
    {
        lock (_lock)
        {
            if (bytes > 0 && _messageBytes > 0 && _messageBytes + bytes > options.MaxInboxBytes) return false;
            _messageBytes += bytes;
            _next.Add(input);
            if (_turnIsScheduled) return true;
            _turnIsScheduled = true;
        }
        ScheduleTurn();
        return true;
    }

    /// <summary>Takes the inputs of this turn; the list is the turn's own until <see cref="EndTurn"/>.</summary>
    public List<ReplicaInput> BeginTurn()
    {
        lock (_lock)
        {
            (_next, _current) = (_current, _next);
            _messageBytes = 0;
            return _current;
        }
    }

    /// <summary>Schedules another turn if something came meanwhile.</summary>
    public void EndTurn()
    {
        lock (_lock)
        {
            if (_next.Count == 0)
            {
                _turnIsScheduled = false;
                return;
            }
        }
        ScheduleTurn();
    }

    /// <summary>Counts a caller's request. Returns false, and counts nothing, if too many wait already.</summary>
    public bool TryAdmit(in GroupRequest request)
    {
        int requests = Interlocked.Increment(ref _requests);
        long bytes = Interlocked.Add(ref _requestBytes, request.Batch.Length);
        if (requests <= options.MaxPendingRequests && (requests == 1 || bytes <= options.MaxPendingBytes)) return true;
        Release(request);
        return false;
    }

    /// <summary>Counts a request of the replica itself, which is never refused.</summary>
    public void Admit(in GroupRequest request)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _requestBytes, request.Batch.Length);
    }

    /// <summary>A request was answered.</summary>
    public void Release(in GroupRequest request)
    {
        Interlocked.Decrement(ref _requests);
        Interlocked.Add(ref _requestBytes, -request.Batch.Length);
    }

    private void ScheduleTurn() => Task.Factory.StartNew(static replica => ((Replica)replica!).RunTurn(), replica,
        CancellationToken.None, TaskCreationOptions.DenyChildAttach | TaskCreationOptions.PreferFairness, scheduler);
}
