namespace Orleans.Raft.KeyValue;

/// <summary>
/// The callbacks of one client that contend for a key. They get their turns in the order of their arrival. That leaves
/// one racer for each client, and random pauses settle the race between those. Guarded by the lock of its lines.
/// </summary>
internal sealed class TurnLine(TurnLines lines, ulong name, TimeSpan attemptTime)
{
    /// <summary>The least window leaves a gap, in which a client that knows nothing of this line can win.</summary>
    private const double MinWindow = 0.25, MaxWindow = 32;

    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_leastTurnTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_leastAttemptTime = TimeSpan.FromMilliseconds(2);

    private readonly LinkedList<Turn> _waiting = [];
    private ITimer? _timer;
    private TimeSpan _attemptTime = attemptTime, _turnBegan;
    private TimeSpan? _movedAt;
    private bool _isCrowd;

    // The longest pause before an attempt, in attempts. It grows by one with each loss, and shrinks by a fifth with
    // each win, so that among 8 clients about two attempts of five win.
    private double _window = MinWindow;

    public TurnLines Lines => lines;

    public Turn? Holder { get; private set; }

    /// <summary>The longest pause before an attempt.</summary>
    public TimeSpan MaxPause => Min(_window * Max(_attemptTime, s_leastAttemptTime), lines.Timeout / 8);

    /// <summary>After this time the next call gets a turn too, because the holder may hang or lose for ever.</summary>
    private TimeSpan MaxTurnTime => Min(Max(s_leastTurnTime, 4 * _attemptTime), lines.Timeout / 2);

    public void StartTimer(TimeProvider time) =>
        _timer = time.CreateTimer(static line => ((TurnLine)line!).Check(), this, s_checkPeriod, s_checkPeriod);

    public Turn Add(TimeSpan end, TimeSpan latestEnd)
    {
        var turn = new Turn(this, end, latestEnd);
        turn.Place = _waiting.AddLast(turn);
        if (Holder is null) PassOn();
        else _isCrowd = true;
        return turn;
    }

    public void NoteAttempt(TimeSpan taken, bool hasWon)
    {
        _attemptTime += (taken - _attemptTime) / 2;
        _window = Math.Clamp(hasWon ? 0.8 * _window : _window + 1, MinWindow, MaxWindow);
        if (_isCrowd) _movedAt = lines.Now;
    }

    /// <summary>
    /// In a crowd, a call's timeout begins anew with every attempt that gets an answer. A loss counts too, because it
    /// shows that the crowd of another client moves, and several clients win in no fixed order.
    /// </summary>
    public TimeSpan EndOf(Turn turn) =>
        _movedAt is { } movedAt ? Min(Max(turn.End, movedAt + lines.Timeout), turn.LatestEnd) : turn.End;

    public void Remove(Turn turn)
    {
        if (turn.Place is { List: not null } place) _waiting.Remove(place);
        else if (turn == Holder) PassOn();
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private void PassOn()
    {
        (Holder, _turnBegan) = (_waiting.First?.Value, lines.Now);
        if (Holder is not null)
        {
            Admit(Holder);
            return;
        }
        _timer?.Dispose();
        lines.Remove(name);
    }

    private void Admit(Turn turn)
    {
        _waiting.Remove(turn.Place!);
        turn.Begin();
    }

    /// <summary>Ends a turn that lasts too long, and lets each call whose time is over make its last attempt.</summary>
    private void Check()
    {
        lock (lines.Lock)
        {
            if (Holder is null) return;
            TimeSpan now = lines.Now;
            foreach (Turn overdue in _waiting.Where(turn => now >= EndOf(turn)).ToArray()) Admit(overdue);
            if (now - _turnBegan >= MaxTurnTime) PassOn();
        }
    }
}
