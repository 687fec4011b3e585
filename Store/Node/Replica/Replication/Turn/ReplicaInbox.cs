using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Queues the inputs for a replica's next turn, and counts its unanswered requests. Any thread may post.
/// </summary>
internal sealed class ReplicaInbox(Replica replica, TaskScheduler scheduler, ReplicaOptions options)
{
    /// <summary>What a waiting request takes beside its bytes.</summary>
    private const int RequestOverheadBytes = 512;

    /// <summary>
    /// A replica admits this much even if other groups have used up the node's share, so that locks can be renewed.
    /// Long polls do not take this room from other requests, because they wait even in an idle group.
    /// </summary>
    private const int AssuredBytes = 8 << 10;

    private readonly Lock _lock = new();

    // Guarded by the lock. One list is filled while the turn works on the other.
    private List<ReplicaInput> _next = [];
    private List<ReplicaInput> _current = [];
    private bool _turnIsScheduled;
    private long _messageBytes;

    private int _requests;
    private long _requestBytes;
    private long _longPollBytes;
    private long _droppedMessages;

    public long DroppedMessages => Interlocked.Read(ref _droppedMessages);

    /// <summary>Requests that were not answered yet.</summary>
    public int WaitingRequests => Volatile.Read(ref _requests);

    /// <summary>The total size of the unanswered requests and of the queued messages from peers.</summary>
    public long WaitingBytes => Interlocked.Read(ref _requestBytes) + Interlocked.Read(ref _messageBytes);

    public void Post(ReplicaInput input) => TryPost(input, 0);

    /// <summary>Queues a message from a peer, or drops it if the inbox is full.</summary>
    public void PostOrDrop(PeerMessageInput input)
    {
        if (TryPost(input, input.SizeBytes)) return;
        long count = Interlocked.Increment(ref _droppedMessages);
        // A flood of messages must not become a flood of log lines: the first is logged, then every thousandth.
        if (count % 1000 != 1) return;
        ReplicaLog.Dropped(replica.Logger, replica.Host.Name, replica.Group, replica.Id, count, options.MaxInboxBytes);
    }

    /// <summary>
    /// Queues an input. Returns false, and queues nothing, if its bytes would take the inbox over its limit.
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

    /// <summary>
    /// Returns the queued inputs. The turn has exclusive use of the list until <see cref="EndTurn"/>.
    /// </summary>
    public List<ReplicaInput> BeginTurn()
    {
        lock (_lock)
        {
            (_next, _current) = (_current, _next);
            _messageBytes = 0;
            return _current;
        }
    }

    /// <summary>Schedules another turn if new inputs arrived during this one.</summary>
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

    /// <summary>
    /// Counts a caller's request as pending. Returns false, and counts nothing, if too many are pending already, here
    /// or in the whole node.
    /// </summary>
    /// <param name="isOwn">Whether the node itself asks, so that only this replica's limits apply.</param>
    public bool TryAdmit(in GroupRequest request, bool isOwn)
    {
        bool isWatch = request.Kind == RequestKind.Watch;
        bool hasRoom = isOwn || replica.Host.Memory.Requests.HasRoom(isWatch);
        (int requests, long bytes) = Count(request, 1);
        long usedBytes = bytes + ((long)requests * RequestOverheadBytes)
            - (IsLongPoll(request) ? 0 : Interlocked.Read(ref _longPollBytes));
        if (requests <= options.MaxPendingRequests && (requests == 1 || bytes <= options.MaxPendingBytes)
            && (hasRoom || (!isWatch && usedBytes <= AssuredBytes)))
            return true;
        Release(request);
        return false;
    }

    /// <summary>Counts a request of the replica itself, which is never refused.</summary>
    public void Admit(in GroupRequest request) => Count(request, 1);

    /// <summary>Stops counting a request as pending, once it has been answered.</summary>
    public void Release(in GroupRequest request) => Count(request, -1);

    private static bool IsLongPoll(in GroupRequest request) =>
        request.Kind is RequestKind.Watch or RequestKind.WaitForLock or RequestKind.AskForRoom;

    private (int Requests, long Bytes) Count(in GroupRequest request, int sign)
    {
        int bytes = sign * (request.Batch.Length + RequestOverheadBytes);
        replica.Host.Memory.Requests.Count(bytes, isWatch: request.Kind == RequestKind.Watch);
        if (IsLongPoll(request)) Interlocked.Add(ref _longPollBytes, bytes);
        return (Interlocked.Add(ref _requests, sign), Interlocked.Add(ref _requestBytes, sign * request.Batch.Length));
    }

    private void ScheduleTurn() => SharedWork.Start(static replica => ((Replica)replica!).RunTurn(), replica,
        TaskCreationOptions.DenyChildAttach | TaskCreationOptions.PreferFairness, scheduler);
}
