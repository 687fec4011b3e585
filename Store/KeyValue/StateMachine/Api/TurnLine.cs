using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>A client's lines, one for each key for which its callbacks contend now. Thread-safe.</summary>
internal sealed class TurnLines(TimeProvider time, TimeSpan timeout)
{
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<string, TurnLine> _lines = [];
    private volatile bool _isEmpty = true;

    /// <summary>Guards the lines and their turns.</summary>
    public Lock Lock { get; } = new();

    public bool IsEmpty => _isEmpty;

    public TimeSpan Now => time.GetElapsedTime(_start);

    public TimeSpan Timeout => timeout;

    public bool Has(ReadOnlyMemory<byte> key)
    {
        lock (Lock) return _lines.ContainsKey(NameOf(key));
    }

    /// <summary>Adds a call to the end of a key's line. The call must leave its turn when it ends.</summary>
    /// <param name="attemptTime">How long the attempt that has lost took.</param>
    /// <param name="end">When the call ends unless the line moves.</param>
    /// <param name="latestEnd">When the call ends even if the line moves.</param>
    public Turn Join(ReadOnlyMemory<byte> key, TimeSpan attemptTime, TimeSpan end, TimeSpan latestEnd)
    {
        string name = NameOf(key);
        lock (Lock)
        {
            if (!_lines.TryGetValue(name, out TurnLine? line))
            {
                _lines[name] = line = new TurnLine(this, name, attemptTime);
                line.StartTimer(time);
                _isEmpty = false;
            }
            return line.Add(end, latestEnd);
        }
    }

    /// <summary>A turn for a call that may not wait in a line. It only spaces out the call's attempts.</summary>
    public Turn Outside(TimeSpan attemptTime) => new(new TurnLine(this, "", attemptTime), default, default);

    /// <summary>The caller holds the lock.</summary>
    public void Remove(string name)
    {
        _lines.Remove(name);
        _isEmpty = _lines.Count == 0;
    }

    private static string NameOf(ReadOnlyMemory<byte> key) => Encoding.Latin1.GetString(key.Span);
}

/// <summary>
/// The callbacks of one client that contend for a key. They get their turns in the order of their arrival. That leaves
/// one racer for each client, and random pauses settle the race between those. Guarded by the lock of its lines.
/// </summary>
internal sealed class TurnLine(TurnLines lines, string name, TimeSpan attemptTime)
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
        return turn;
    }

    public void NoteAttempt(TimeSpan taken, bool hasWon)
    {
        _attemptTime += (taken - _attemptTime) / 2;
        _window = Math.Clamp(hasWon ? 0.8 * _window : _window + 1, MinWindow, MaxWindow);
        if (hasWon) _movedAt = lines.Now;
    }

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

    /// <summary>A call's timeout begins anew whenever a call before it has ended without a failure.</summary>
    private TimeSpan EndOf(Turn turn) =>
        _movedAt is { } movedAt ? Min(Max(turn.End, movedAt + lines.Timeout), turn.LatestEnd) : turn.End;

    private void Admit(Turn turn)
    {
        _waiting.Remove(turn.Place!);
        turn.Begin(EndOf(turn));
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

/// <summary>A call's place in a <see cref="TurnLine"/>, and then its turn.</summary>
internal sealed class Turn(TurnLine line, TimeSpan end, TimeSpan latestEnd)
{
    /// <summary>From so many losses on, every second attempt begins without a pause.</summary>
    private const int ManyLosses = 8;

    private readonly TaskCompletionSource<TimeSpan?> _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _attemptBegins;
    private int _losses;

    public TimeSpan End => end;

    public TimeSpan LatestEnd => latestEnd;

    /// <summary>Null for a call outside the lines.</summary>
    public LinkedListNode<Turn>? Place { get; set; }

    public bool IsHeld => line.Holder == this;

    /// <summary>Waits until the call may try again.</summary>
    /// <returns>The call's new end; null if it has not stood in a line.</returns>
    public async Task<TimeSpan?> WaitAsync(CancellationToken token)
    {
        if (Place is null) return null;
        using CancellationTokenRegistration cancellation = token.Register(() => _begun.TrySetCanceled(token));
        return await _begun.Task;
    }

    public void Begin(TimeSpan newEnd) => _begun.TrySetResult(newEnd);

    /// <summary>
    /// The pause before the next attempt. It shrinks as the call keeps losing, so that an old call beats the new ones.
    /// </summary>
    /// <param name="unit">A random number from 0 to 1.</param>
    public TimeSpan NextPause(double unit)
    {
        lock (line.Lines.Lock)
        {
            double share = _losses >= ManyLosses && _losses % 2 == 0 ? 0 : unit / Math.Min(1 + (_losses / 4.0), 4);
            // Timers count whole milliseconds.
            var pause = TimeSpan.FromMilliseconds(Math.Round(share * line.MaxPause.TotalMilliseconds));
            _attemptBegins = line.Lines.Now + pause;
            return pause;
        }
    }

    public void NoteLoss(TimeSpan attemptTime)
    {
        _losses++;
        lock (line.Lines.Lock) line.NoteAttempt(attemptTime, hasWon: false);
    }

    /// <summary>Records that the last attempt has ended the call without a failure.</summary>
    public void NoteEnd()
    {
        lock (line.Lines.Lock) line.NoteAttempt(line.Lines.Now - _attemptBegins, hasWon: true);
    }

    public void Leave()
    {
        lock (line.Lines.Lock) line.Remove(this);
    }
}
