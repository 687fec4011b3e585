namespace Orleans.Raft.Node;

/// <summary>
/// How late one node's echoes come: their mean time above the quickest one. A distant node's steady delay is no lag.
/// The least of three successive cycles counts, so that a single pause is none either.
/// </summary>
internal sealed class EchoLag
{
    private const int ProbesPerCycle = 20, Cycles = 3;

    /// <summary>An echo that is later, or lost, counts as this late.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);

    private readonly List<TimeSpan> _round = [];
    private readonly Queue<TimeSpan> _lags = new();
    private (ulong Number, TimeSpan At)? _unanswered;

    /// <summary>Null until all cycles are complete.</summary>
    public TimeSpan? Lag => _lags.Count == Cycles ? _lags.Min() : null;

    /// <summary>The lag that the node has reported of itself.</summary>
    public TimeSpan? ToldLag { get; private set; }

    public void NoteProbe(ulong number, TimeSpan now)
    {
        if (_unanswered is not null) Add(Timeout);
        _unanswered = (number, now);
    }

    public void NoteEcho(ProbeEcho echo, TimeSpan now)
    {
        ToldLag = echo.Lag;
        if (_unanswered is not { } probe || probe.Number != echo.Number) return;
        _unanswered = null;
        Add(now - probe.At < Timeout ? now - probe.At : Timeout);
    }

    private void Add(TimeSpan roundTrip)
    {
        _round.Add(roundTrip);
        if (_round.Count < ProbesPerCycle) return;
        _lags.Enqueue(new TimeSpan(_round.Sum(time => time.Ticks) / _round.Count) - _round.Min());
        _round.Clear();
        if (_lags.Count > Cycles) _lags.Dequeue();
    }
}
