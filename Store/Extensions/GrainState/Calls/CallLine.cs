namespace Orleans.Raft.Extensions;

/// <summary>The calls of one sender to one target that a courier holds, in their order. Not thread-safe.</summary>
internal sealed class CallLine(Guid incarnation)
{
    /// <summary>About what the objects of a call take, beside its bytes.</summary>
    private const int OverheadBytes = 512;

    private readonly List<WaitingCall> _calls = [];

    /// <summary>The numbers of the calls that need a delivery of their own; null while there is none.</summary>
    private HashSet<long>? _alone;

    /// <summary>The last of the calls for which there was no room; null if there is none.</summary>
    private WaitingCall? _postponed;

    public Guid Incarnation => incarnation;

    public IReadOnlyList<WaitingCall> Calls => _calls;

    public long Bytes { get; private set; }

    /// <summary>How often the line has failed since it last settled a call.</summary>
    public int Failures { get; set; }

    /// <summary>The row is counted twice, because the call has a copy of most of it.</summary>
    public static int SizeOf(WaitingCall call) => call.Key.Length + (2 * call.Row.Length) + OverheadBytes;

    /// <summary>Does nothing if the line has the call.</summary>
    public void Add(WaitingCall call)
    {
        int place = Find(call);
        if (place >= 0) return;
        _calls.Insert(~place, call);
        Bytes += SizeOf(call);
    }

    public void Remove(WaitingCall call)
    {
        int place = Find(call);
        Bytes -= SizeOf(_calls[place]);
        _calls.RemoveAt(place);
        _alone?.Remove(call.Call.Number);
    }

    /// <summary>
    /// Keeps only the last call that has found no room. Its target will answer that it is early, and the courier then
    /// reads the others from the store.
    /// </summary>
    public void Postpone(WaitingCall call)
    {
        if (call.Call.Number <= Math.Max(_postponed?.Call.Number ?? 0, _calls is [.., var last] ? last.Call.Number : 0))
            return;
        Bytes += SizeOf(call) - (_postponed is null ? 0 : SizeOf(_postponed));
        _postponed = call;
    }

    /// <summary>Gives a line without calls the one that it has postponed, if there is one.</summary>
    public void Refill()
    {
        if (_calls.Count > 0 || _postponed is null) return;
        _calls.Add(_postponed);
        _postponed = null;
    }

    public bool IsAlone(WaitingCall call) => _alone?.Contains(call.Call.Number) == true;

    public void MarkAlone(WaitingCall call) => (_alone ??= []).Add(call.Call.Number);

    /// <summary>Lets the target take a call without its predecessor, whose row is gone.</summary>
    public void Unlink(WaitingCall call)
    {
        StagedCall first = call.Call with { After = 0 };
        Remove(call);
        Add(new WaitingCall(call.Key, first, first.Encode()));
    }

    private int Find(WaitingCall call) => _calls.BinarySearch(call, ByNumber.Instance);

    private sealed class ByNumber : IComparer<WaitingCall>
    {
        public static readonly ByNumber Instance = new();

        public int Compare(WaitingCall? x, WaitingCall? y) => x!.Call.Number.CompareTo(y!.Call.Number);
    }
}
