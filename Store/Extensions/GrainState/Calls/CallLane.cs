namespace Orleans.Raft.Extensions;

/// <summary>A line that cannot continue at once, with the call at which it has stopped.</summary>
internal readonly record struct StoppedLine(CallLine Line, WaitingCall Call, CallVerdict Verdict);

/// <summary>The calls to one target that a courier holds. It decides what each delivery has. Not thread-safe.</summary>
/// <remarks>Invariant: each line has calls, and is either ready, or in the one open delivery, or stopped.</remarks>
internal sealed class CallLane(GrainName target)
{
    private const int MaxCalls = 256, MaxDeliveryBytes = 1 << 20;

    /// <summary>A line cannot fill its lane, and a target that has settled nothing takes little of the courier's room.
    /// </summary>
    private const int MaxLineBytes = 1 << 20, MaxBytes = 8 << 20, MaxUnprovenBytes = 512 << 10;

    private readonly Dictionary<Guid, CallLine> _lines = [];
    private readonly Queue<CallLine> _ready = new();

    /// <summary>Shrinks while the target serves only a part of each delivery.</summary>
    private int _limit = MaxCalls;

    private bool _hasSettled;

    public GrainName Target => target;

    public long Bytes { get; private set; }

    public bool IsEmpty => _lines.Count == 0;

    public bool HasReady => _ready.Count > 0;

    /// <summary>Whether a loop takes this lane's deliveries.</summary>
    public bool IsRunning { get; set; }

    /// <summary>The timestamp at which the open delivery began; null while none is open.</summary>
    public long? SentAt { get; set; }

    /// <summary>Adds a call if there is room. An empty lane always has room for one.</summary>
    /// <returns>False if only a sweep will find the call again.</returns>
    public bool Offer(WaitingCall call, bool hasCourierRoom)
    {
        CallLine? line = _lines.GetValueOrDefault(call.Call.Incarnation);
        bool hasLaneRoom = Bytes < (_hasSettled ? MaxBytes : MaxUnprovenBytes);
        bool hasLineRoom = line is null || line.Bytes < MaxLineBytes;
        if (IsEmpty || (hasCourierRoom && hasLaneRoom && hasLineRoom)) Add(call);
        else if (line is not null) Change(line, static (line, call) => line.Postpone(call), call);
        else return false;
        return true;
    }

    public void Add(WaitingCall call)
    {
        if (!_lines.TryGetValue(call.Call.Incarnation, out CallLine? line))
        {
            _lines[call.Call.Incarnation] = line = new CallLine(call.Call.Incarnation);
            _ready.Enqueue(line);
        }
        Change(line, static (line, call) => line.Add(call), call);
    }

    /// <inheritdoc cref="CallLine.Unlink"/>
    public void Unlink(CallLine line, WaitingCall call) => Change(line, static (line, call) => line.Unlink(call), call);

    /// <summary>Begins a delivery. The senders take turns, and the calls of each are in their order.</summary>
    public List<WaitingCall> Take()
    {
        List<WaitingCall> taken = [];
        long bytes = 0;
        while (HasRoom() && _ready.TryPeek(out CallLine? line))
        {
            if (line.IsAlone(line.Calls[0])) return taken is [] ? [_ready.Dequeue().Calls[0]] : taken;
            foreach (WaitingCall call in _ready.Dequeue().Calls)
            {
                if (line.IsAlone(call) || !HasRoom()) break;
                taken.Add(call);
                bytes += call.Row.Length;
            }
        }
        return taken;

        bool HasRoom() => taken.Count < _limit && bytes < MaxDeliveryBytes;
    }

    /// <summary>Ends a delivery.</summary>
    /// <returns>The lines that the caller must <see cref="Resume"/> or <see cref="Forget"/>.</returns>
    public List<StoppedLine> End(List<WaitingCall> sent, CallVerdict[] verdicts)
    {
        List<StoppedLine> stopped = [];
        for (int next = 0; next < sent.Count;)
        {
            CallLine line = _lines[sent[next].Call.Incarnation];
            StoppedLine? stop = null;
            for (; next < sent.Count && sent[next].Call.Incarnation == line.Incarnation; next++)
            {
                StoppedLine? found = Apply(line, sent[next], verdicts[next]);
                stop ??= found;
            }
            line.Refill();
            if (stop is not null) stopped.Add(stop.Value);
            else if (line.Calls.Count == 0) _lines.Remove(line.Incarnation);
            else _ready.Enqueue(line);
        }
        int settled = verdicts.Count(verdict => verdict == CallVerdict.Settled);
        _hasSettled |= settled > 0;
        _limit = Math.Clamp(2 * (verdicts.Contains(CallVerdict.Untried) ? settled : _limit), 8, MaxCalls);
        return stopped;
    }

    public void Resume(CallLine line) => _ready.Enqueue(line);

    public void Forget(CallLine line)
    {
        Bytes -= line.Bytes;
        _lines.Remove(line.Incarnation);
    }

    private StoppedLine? Apply(CallLine line, WaitingCall call, CallVerdict verdict)
    {
        switch (verdict)
        {
            case CallVerdict.Untried:
                return null;
            case CallVerdict.Settled:
                Change(line, static (line, call) => line.Remove(call), call);
                line.Failures = 0;
                return null;
            case CallVerdict.Alone:
                line.MarkAlone(call);
                return null;
            default:
                return new StoppedLine(line, call, verdict);
        }
    }

    private void Change(CallLine line, Action<CallLine, WaitingCall> change, WaitingCall call)
    {
        Bytes -= line.Bytes;
        change(line, call);
        Bytes += line.Bytes;
    }
}
