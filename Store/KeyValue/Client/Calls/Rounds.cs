using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What <see cref="Rounds"/> needs of a lane. A lane has at most one request in flight.</summary>
internal interface ILane
{
    GroupId Group { get; }

    RequestKind Kind { get; }

    Lateness Lateness { get; }

    /// <summary>Whether other lanes may wait for the reply to the request that was taken last.</summary>
    bool IsQuick { get; }

    /// <summary>Null if the lane has nothing to send. It is then idle, until it adds itself again.</summary>
    GroupRequest? TakeRequest();

    /// <summary>Deals with the reply, and then adds the lane again.</summary>
    Task ReceiveAsync(Task<GroupReply> reply);
}

/// <summary>
/// Sends a client's batches in rounds. A round has one batch from each lane that is due, and goes to the connection as
/// one list. So its batches share messages, wake-ups and flushes. Thread-safe.
/// </summary>
/// <remarks>
/// A caller that gets an answer from one group often calls another group next, and a lane that sent its next batch at
/// once would miss those calls. So in a busy client, a lane that has its reply waits for the other lanes' replies. This
/// gains 7 to 17 % on real silos. A lane that is too late is left out for a while; see <see cref="Lateness"/>.
/// </remarks>
/// <param name="callers">Runs the callers. A round starts behind them, so that their calls still get into it.</param>
/// <param name="mayWait">Whether the lanes of a kind should now wait for each other.</param>
internal sealed class Rounds(
    IStoreConnection connection, TimeProvider time, TaskScheduler callers, Func<RequestKind, bool> mayWait)
    : IDisposable
{
    /// <summary>The number of pending calls from which a client counts as busy.</summary>
    public const int BusyCalls = 32;

    /// <summary>
    /// With so many lanes, each batch has only a few calls, and shared frames are worth a longer wait.
    /// </summary>
    public const int ManyLanes = 32;

    private readonly Lock _lock = new();

    // Writes take longer than reads, so each kind waits only for its own. The callers of lease reads and stale reads
    // have asked for the quickest answer, so those never wait.
    private readonly Wait _writes = new(), _reads = new();
    private List<ILane> _due = [];
    private bool _isDisposed;

    /// <summary>If set, runs the lanes, so that their replies and full batches do not wait behind callers.</summary>
    public TaskScheduler? Loop { get; set; }

    /// <summary>Adds a lane that was idle. If other lanes are waiting, it waits with them.</summary>
    public void Add(ILane lane)
    {
        lock (_lock) Join(lane, WaitOf(lane));
    }

    /// <summary>
    /// Adds a lane that has its reply. It waits for the other lanes, if they were also to wait for it.
    /// </summary>
    /// <param name="isFull">Whether the lane gains nothing by waiting, because its next batch is full.</param>
    public void Return(ILane lane, bool isFull)
    {
        lock (_lock) Join(lane, NoteReply(lane, opensWait: !isFull));
    }

    /// <summary>Records a reply after which the lane will not join the next round.</summary>
    public void Withdraw(ILane lane)
    {
        lock (_lock) NoteReply(lane, opensWait: false);
    }

    /// <summary>Adds a lane that must not wait behind callers: it has a backlog, or it repeats a batch.</summary>
    public void AddAtOnce(ILane lane)
    {
        if (Loop is { } loop)
            SharedWork.Start(Send, new List<ILane> { lane }, TaskCreationOptions.DenyChildAttach, loop);
        else lock (_lock) Join(lane, wait: null);
    }

    /// <summary>Releases the lanes that wait, and prevents further waits.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            foreach (Wait wait in new[] { _writes, _reads })
            {
                wait.Timer?.Dispose();
                Close(wait);
            }
        }
    }

    private Wait? WaitOf(ILane lane) =>
        lane.Kind switch { RequestKind.Write => _writes, RequestKind.LinearizableRead => _reads, _ => null };

    /// <summary>The caller holds the lock, as for the next three methods.</summary>
    private void Join(ILane lane, Wait? wait)
    {
        if (wait?.Lanes is { } waiting)
        {
            waiting.Add(lane);
            return;
        }
        _due.Add(lane);
        if (_due.Count > 1) return;
        SharedWork.Start(static rounds => ((Rounds)rounds!).Start(), this,
            TaskCreationOptions.DenyChildAttach | TaskCreationOptions.PreferFairness, callers);
    }

    /// <returns>The wait that the lane may join.</returns>
    private Wait? NoteReply(ILane lane, bool opensWait)
    {
        if (WaitOf(lane) is not { } wait) return null;
        bool isExpected = wait.Expected.Remove(lane, out long sentAt);
        if (isExpected) lane.Lateness.NoteRound(wasLate: false);
        if (wait.Expected.Count == 0) Close(wait);
        else if (isExpected && opensWait && wait.Lanes is null && !_isDisposed) Open(wait, time.GetElapsedTime(sentAt));
        return opensWait && lane.IsQuick && !lane.Lateness.IsLate ? wait : null;
    }

    /// <summary>
    /// After a round trip of up to 2 ms, the lanes wait twice as long, because messages are then most of the silos'
    /// work. A longer round trip is due to distance or to large batches. Waiting then pays only for lanes that are
    /// answered at about the same time, unless there are many.
    /// </summary>
    private void Open(Wait wait, TimeSpan roundTrip)
    {
        wait.Lanes = [];
        wait.Timer ??= time.CreateTimer(
            overdue => GiveUp((Wait)overdue!), wait, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        TimeSpan most = wait.Expected.Count >= ManyLanes ? StragglerWait.Most : StragglerWait.Least + (roundTrip / 4);
        wait.Timer.Change(StragglerWait.After(roundTrip, TimeSpan.FromMilliseconds(1), most), Timeout.InfiniteTimeSpan);
    }

    private void Close(Wait wait)
    {
        (List<ILane>? waiting, wait.Lanes) = (wait.Lanes, null);
        wait.Expected.Clear();
        foreach (ILane lane in waiting ?? []) Join(lane, wait: null);
    }

    private void GiveUp(Wait wait)
    {
        lock (_lock)
        {
            if (wait.Lanes is null) return;
            foreach (ILane lane in wait.Expected.Keys) lane.Lateness.NoteRound(wasLate: true);
            Close(wait);
        }
    }

    private void Start()
    {
        List<ILane> due;
        lock (_lock) (due, _due) = (_due, []);
        if (Loop is not { } loop)
        {
            Send(due);
            return;
        }
        // This thread has nothing else to do, so it need not wake another.
        (loop as NodeLoop)?.BeginVisit();
        SharedWork.Start(Send, due, TaskCreationOptions.DenyChildAttach, loop);
        (loop as NodeLoop)?.EndVisit();
    }

    private void Send(object? due)
    {
        List<ILane> lanes = [];
        List<GroupBatch> round = [];
        foreach (ILane lane in (List<ILane>)due!)
        {
            if (lane.TakeRequest() is not { } request) continue;
            lanes.Add(lane);
            round.Add(new GroupBatch(lane.Group, request, lane.Lateness));
            bool pauses = lane.Lateness.NoteDeparture();
            if (!pauses && lane.IsQuick && WaitOf(lane) is { } wait && mayWait(lane.Kind)) Expect(lane, wait);
        }
        if (round.Count == 0) return;
        Task<GroupReply>[] replies = connection.ExecuteRound(round);
        for (int i = 0; i < replies.Length; i++) _ = lanes[i].ReceiveAsync(replies[i]);
    }

    /// <summary>Lanes that are already waiting do not wait for a batch that leaves later.</summary>
    private void Expect(ILane lane, Wait wait)
    {
        lock (_lock)
        {
            if (wait.Lanes is null) wait.Expected[lane] = time.GetTimestamp();
        }
    }

    /// <summary>The lanes of one kind that wait for each other.</summary>
    private sealed class Wait
    {
        /// <summary>The lanes whose replies are worth waiting for, with the timestamps of their batches.</summary>
        public Dictionary<ILane, long> Expected { get; } = [];

        /// <summary>Null unless a lane waits.</summary>
        public List<ILane>? Lanes { get; set; }

        public ITimer? Timer { get; set; }
    }
}
