using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The one queue of a client. It admits a call or refuses it, keeps the call in the lane of its group until one of the
/// <see cref="Rounds"/> has sent it, and ends the call when its time is over. Thread-safe.
/// </summary>
/// <remarks>
/// Each call brings the options of its caller. They say how long the call may queue, how long it may then take, and
/// what part of the bound it fills. So <c>IKvGrain</c> and <c>IKeyValueStore</c> share the lanes of one client.
/// </remarks>
internal sealed class SendQueue : IAsyncDisposable
{
    /// <summary>
    /// The bound. A call fills a part of it by number, and another by bytes: if its options allow 1,000 calls, a
    /// thousandth.
    /// </summary>
    private const long Full = 1L << 50;

    /// <summary>
    /// The number of calls is bound enough for calls of this size, so they pass while large ones are refused.
    /// </summary>
    private const int SmallBytes = 1024;

    private static readonly TimeSpan SweepPeriod = TimeSpan.FromMilliseconds(50);

    private readonly KvClient _client;
    private readonly ITimer _sweeper;
    private readonly Lock _lock = new();
    private readonly Dictionary<(GroupId Group, RequestKind Kind, bool IsUrgent), GroupLane> _lanes = [];
    private int _count, _reads, _inLine;
    private long _callFill, _byteFill;

    // In ticks of the client's clock.
    private long _movedAt, _tellAt;
    private volatile bool _isAnyLaneHeldUp, _isClosed, _isSweeping;

    public SendQueue(KvClient client)
    {
        _client = client;
        Rounds = new Rounds(client.Connection, client.Time, client.Scheduler, MayWaitForOthers);
        _sweeper = client.Time.CreateTimer(
            static queue => ((SendQueue)queue!).Sweep(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public Rounds Rounds { get; }

    /// <summary>How many calls are queued or under way.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>
    /// For the simulator: the size of the calls that are not small, if they all have the client's own options.
    /// </summary>
    public long Bytes => Volatile.Read(ref _byteFill) / (Full / _client.Options.MaxQueuedBytes);

    public bool IsClosed => _isClosed;

    /// <summary>
    /// Counts a call. It must then be given to <see cref="Enqueue"/>, and to <see cref="Remove"/> when it ends.
    /// </summary>
    /// <param name="usesReserve">Whether the call keeps the cluster running, as the renewal of a lock does.</param>
    /// <returns>False if the queue holds too many bytes.</returns>
    /// <exception cref="UnavailableException">The queue holds too many calls.</exception>
    public bool TryAdmit(GroupId group, RequestKind kind, byte[] call, KvClientOptions options, bool usesReserve)
    {
        (long calls, long bytes) = Fill(kind, call.Length, options, 1);
        if (!_isSweeping) StartSweeping();
        long fill = Math.Max(calls, bytes);
        if (fill <= Full || PendingOperation.EndsTransaction(kind, call)
            || options.Faults.Has(FaultPoint.QueueHasNoBound))
            return true;
        // A group that is stalled or overloaded can fill the bound. The groups that keep up may exceed it by a quarter.
        if (fill <= Full + (Full / 4)
            && (usesReserve || (_isAnyLaneHeldUp && !LaneOf(group, kind, isUrgent: false).IsHeldUp)))
            return true;
        Remove(kind, call.Length, options);
        return calls > Full ? throw Refusal($"{Count} calls") : false;
    }

    public void Remove(RequestKind kind, int bytes, KvClientOptions options) => Fill(kind, bytes, options, -1);

    /// <summary>Counts the writes that begin or cease to wait in a leader's line for locks.</summary>
    public void CountInLine(int change) => Interlocked.Add(ref _inLine, change);

    /// <summary>Puts an admitted call into the lane of a group, for the first time or again.</summary>
    public void Enqueue(GroupId group, PendingOperation call)
    {
        GroupLane lane = LaneOf(group, call.Kind, isUrgent: false);
        // Urgent writes pass a backlog in a lane of their own. So do the steps that a line for locks waits for, because
        // the attempts of the line's newcomers always keep a batch in flight.
        if (call.Kind == RequestKind.Write && ((lane.IsBehind && call.IsUrgent) || MovesLine(call)))
            lane = LaneOf(group, call.Kind, isUrgent: true);
        lane.Enqueue(call);
        // The last sweep may already have run.
        if (_isClosed) lane.Sweep(TimeSpan.MaxValue);
    }

    /// <summary>
    /// When a call ends. Its timeout begins anew whenever the queue moves, until the call has used up its time to
    /// queue. So it never waits longer than its timeout for a store that serves nobody.
    /// </summary>
    /// <param name="deadline">The end of the call if it does not queue at all.</param>
    public TimeSpan EndOf(TimeSpan deadline, KvClientOptions options)
    {
        TimeSpan gained = new TimeSpan(Volatile.Read(ref _movedAt)) + options.BoundedTimeout - deadline;
        return gained <= TimeSpan.Zero
            ? deadline
            : deadline + (gained < options.QueueTime ? gained : options.QueueTime);
    }

    /// <summary>Records that a group has answered a batch. If its calls have waited long, the leader is told.</summary>
    /// <param name="waited">The age of the batch's oldest call.</param>
    /// <param name="isBehind">Whether more calls wait than the next batch can take.</param>
    public void NoteServed(GroupId group, RequestKind kind, TimeSpan waited, bool isBehind)
    {
        if (!isBehind && waited < BacklogNotice.LongWait) return;
        TimeSpan now = _client.Now;
        Volatile.Write(ref _movedAt, now.Ticks);
        if (!isBehind) return;
        _client.Options.BacklogServed?.Invoke(waited);
        if (waited < BacklogNotice.LongWait || kind == RequestKind.StaleRead || now.Ticks < Volatile.Read(ref _tellAt)
            || _client.Options.Faults.Has(FaultPoint.BacklogNotTold)) return;
        Volatile.Write(ref _tellAt, (now + BacklogNotice.Period).Ticks);
        _ = _client.Connection.ExecuteAsync(group, BacklogNotice.Request);
    }

    /// <summary>Keeps a caller who repeats a refused call at once from making a busy loop of that.</summary>
    public Task PauseBeforeRefusalAsync(TimeSpan deadline, CancellationToken token) => Task.Delay(
        new(Math.Clamp((deadline - _client.Now).Ticks / 5, TimeSpan.TicksPerMillisecond, TimeSpan.TicksPerSecond)),
        _client.Time, token);

    /// <summary>Ends a call for whose bytes there was no room.</summary>
    public async Task<OperationAnswer> RefuseAsync(TimeSpan deadline, KvClientOptions options, CancellationToken token)
    {
        await PauseBeforeRefusalAsync(deadline, token);
        throw Refusal($"{options.MaxQueuedBytes >> 20} MiB");
    }

    /// <summary>Ends all calls as if their time were over.</summary>
    public async ValueTask DisposeAsync()
    {
        _isClosed = true;
        await _sweeper.DisposeAsync();
        Rounds.Dispose();
        foreach (GroupLane lane in AllLanes()) lane.Sweep(TimeSpan.MaxValue);
    }

    private static UnavailableException Refusal(string what) =>
        new($"{what} are already pending in this client; nothing was sent. Send fewer at a time.");

    /// <returns>The new fill by calls, and by bytes unless the call is small.</returns>
    private (long Calls, long Bytes) Fill(RequestKind kind, int bytes, KvClientOptions options, int sign)
    {
        Interlocked.Add(ref _count, sign);
        if (kind == RequestKind.LinearizableRead) Interlocked.Add(ref _reads, sign);
        return (Interlocked.Add(ref _callFill, sign * (Full / options.MaxQueuedOperations)),
            bytes > SmallBytes ? Interlocked.Add(ref _byteFill, sign * bytes * (Full / options.MaxQueuedBytes)) : 0);
    }

    /// <summary>
    /// Only a busy client lets its lanes wait for each other. With few calls, that would cost time and save nothing.
    /// Reads count for the writes too: if a few writes share their flushes, the silos have more time for the reads.
    /// But if many calls stand in a line for locks, the time of each step matters more than its cost.
    /// </summary>
    private bool MayWaitForOthers(RequestKind kind) => _client.Options.Convoys && _client.Connection.IsRemote
        && (kind == RequestKind.Write ? Count : Volatile.Read(ref _reads)) >= Rounds.BusyCalls
        && (kind != RequestKind.Write || Volatile.Read(ref _inLine) < Count / 4);

    /// <summary>An abort is left out: it could overtake its own prepare, which would then lock keys.</summary>
    private bool MovesLine(PendingOperation call) => call.IsCalled
        || (Volatile.Read(ref _inLine) > 0 && Operation.KindOf(call.Encoded) == OperationKind.Finish
            && TransactionStep.Of(call.Encoded).IsCommitted);

    private GroupLane LaneOf(GroupId group, RequestKind kind, bool isUrgent)
    {
        lock (_lock)
        {
            if (_lanes.TryGetValue((group, kind, isUrgent), out GroupLane? lane)) return lane;
            return _lanes[(group, kind, isUrgent)] =
                kind == RequestKind.Write ? new WriteLane(_client, group) : new ReadLane(_client, group, kind);
        }
    }

    private GroupLane[] AllLanes()
    {
        lock (_lock) return [.. _lanes.Values];
    }

    private void StartSweeping()
    {
        lock (_lock)
        {
            if (_isSweeping) return;
            _isSweeping = true;
            // The sweeps keep their rhythm, so a call's timeout ends as promptly as it would without the pause.
            _sweeper.Change(SweepPeriod - new TimeSpan(_client.Now.Ticks % SweepPeriod.Ticks), SweepPeriod);
        }
    }

    /// <summary>An idle client wakes no thread.</summary>
    private bool TryStopSweeping()
    {
        lock (_lock)
        {
            _isSweeping = false;
            // Either a new call sees the cleared flag, or this sees the call.
            Interlocked.MemoryBarrier();
            _isSweeping = Count > 0;
            if (!_isSweeping) _sweeper.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            return !_isSweeping;
        }
    }

    private void Sweep()
    {
        GroupLane[] lanes = Count == 0 && TryStopSweeping() ? [] : AllLanes();
        TimeSpan now = _client.Now;
        foreach (GroupLane lane in lanes) lane.Sweep(now);
        _isAnyLaneHeldUp = Array.Exists(lanes, static lane => lane.IsHeldUp);
    }
}
