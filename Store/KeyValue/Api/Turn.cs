namespace Orleans.Raft.KeyValue;

/// <summary>A call's place in a <see cref="TurnLine"/>, and then its turn.</summary>
internal sealed class Turn(TurnLine line, TimeSpan end, TimeSpan latestEnd)
{
    /// <summary>From so many losses on, every second attempt begins without a pause.</summary>
    private const int ManyLosses = 8;

    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _attemptBegins;
    private int _losses;

    public TimeSpan End => end;

    public TimeSpan LatestEnd => latestEnd;

    /// <summary>Null for a call outside the lines.</summary>
    public LinkedListNode<Turn>? Place { get; set; }

    public bool IsHeld => line.Holder == this;

    /// <summary>Waits until the call may try again.</summary>
    public async Task WaitAsync(CancellationToken token)
    {
        if (Place is null) return;
        using CancellationTokenRegistration cancellation = token.Register(() => _begun.TrySetCanceled(token));
        await _begun.Task;
    }

    public void Begin() => _begun.TrySetResult();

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

    /// <returns>When the call ends.</returns>
    public TimeSpan NoteLoss(TimeSpan attemptTime)
    {
        _losses++;
        lock (line.Lines.Lock)
        {
            line.NoteAttempt(attemptTime, hasWon: false);
            return line.EndOf(this);
        }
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
