using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The row in which a sender counts its calls.</summary>
/// <param name="Incarnation">Is new if the row was missing, so that no target takes a new call for an old one.</param>
internal readonly record struct CallCounter(Guid Incarnation, long Last)
{
    public static CallCounter Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new CallCounter(reader.ReadGuid(), reader.ReadNumber()));

    public byte[] Encode()
    {
        (Guid incarnation, long last) = this;
        return RowFormat.Write(writer =>
        {
            writer.WriteGuid(incarnation);
            writer.WriteNumber(last);
        });
    }
}

/// <summary>The part of a commit that stores its calls.</summary>
internal sealed record PlannedCalls(WritePlan Plan, CallCounter Counter, List<(string Line, WaitingCall Call)> Calls);

/// <summary>Numbers the calls of one activation, and plans their rows. It serves one commit at a time.</summary>
/// <remarks>
/// Invariant: a commit requires the counter that its calls were numbered from. So no number is stored twice, and each
/// call names the previous one to its target, unless that one is settled.
/// </remarks>
internal sealed class CallOutbox(CallCourier courier, StateAddress place)
{
    private const int LeastLines = 1024;

    private readonly string _outbox = CallKeys.OutboxOf(place);
    private readonly byte[] _counterKey = CallKeys.CounterOf(place);

    /// <summary>For each line that may have waiting calls: its last number, and at most how many of them wait.
    /// </summary>
    private readonly Dictionary<string, (long Last, long Count)> _lines = [];

    /// <summary>Null until it is read, and after a commit that may have changed it.</summary>
    private CallCounter? _counter;

    /// <summary>Beyond this, the lines are read again, which drops those whose calls are settled.</summary>
    private int _maxLines;

    private IKeyValueStore Store => courier.Records.Store;

    private ProviderRuntime Runtime => courier.Records.Runtime;

    /// <param name="mayPileUp">
    /// True while the grain serves staged calls. Two grains could otherwise each wait for the other to make room.
    /// </param>
    /// <exception cref="DiskFullException">Too many calls wait for one of the targets.</exception>
    public async ValueTask<PlannedCalls> PlanAsync(IEnumerable<StagedCall> calls, bool mayPileUp)
    {
        CallCounter counter = _counter is { } known && _lines.Count <= _maxLines ? known : await LoadAsync();
        WritePlan plan = counter.Last == 0
            ? new WritePlan().RequireVersion(_counterKey, 0, Reason.Call, CallKeys.CounterFamily)
            : new WritePlan().RequireValue(_counterKey, counter.Encode(), Reason.Call, CallKeys.CounterFamily);
        List<(string Line, WaitingCall Call)> planned = [];
        Dictionary<string, long> lastPlanned = [];
        foreach (StagedCall staged in calls)
        {
            counter = counter with { Last = counter.Last + 1 };
            StagedCall call = staged with { Incarnation = counter.Incarnation, Number = counter.Last };
            string line = CallKeys.LineOf(_outbox, call);
            if (!lastPlanned.TryGetValue(line, out long after))
            {
                if (!mayPileUp) await RequireRoomAsync(line, call);
                after = Runtime.Faults.Has(FaultPoint.StagedCallOvertakes) ? 0 : _lines.GetValueOrDefault(line).Last;
            }
            lastPlanned[line] = call.Number;
            call = call with { After = after, StagedAt = Runtime.Now };
            var waiting = new WaitingCall(CallKeys.Of(line, call.Number), call, call.Encode());
            plan.Put(waiting.Key, waiting.Row, Reason.Call, family: CallKeys.Family);
            planned.Add((line, waiting));
        }
        plan.Put(_counterKey, counter.Encode(), Reason.Call, family: CallKeys.CounterFamily);
        return new PlannedCalls(plan, counter, planned);
    }

    /// <summary>Begins the delivery.</summary>
    public void NoteCommitted(PlannedCalls planned)
    {
        _counter = planned.Counter;
        foreach ((string line, WaitingCall waiting) in planned.Calls) Count(line, waiting.Call.Number);
        courier.Add(planned.Calls.Select(one => one.Call));
    }

    /// <summary>For a commit that has an unknown outcome, or has found that another activation has written.</summary>
    public void NoteInDoubt()
    {
        _counter = null;
        courier.NoteLeft();
    }

    /// <remarks>The counter is read first, so the scan finds every unsettled call that it has counted.</remarks>
    private async Task<CallCounter> LoadAsync()
    {
        _counter = null;
        _lines.Clear();
        var counter = new CallCounter(Runtime.NewId(), Last: 0);
        if (await Store.GetAsync(_counterKey, new ReadOptions(CallKeys.CounterFamily)) is { } row)
        {
            counter = CallCounter.Decode(_counterKey, row);
            var own = KeyRange.Prefix($"{_outbox}{counter.Incarnation:N}/");
            await foreach (KeyValueEntry waiting in Store.ScanAsync(own, new(CallKeys.Family) { KeysOnly = true }))
            {
                (string line, long number) = CallKeys.Parse(waiting.Key);
                Count(line, number);
            }
        }
        _maxLines = LeastLines + (2 * _lines.Count);
        _counter = counter;
        return counter;
    }

    private void Count(string line, long number) => _lines[line] = (number, _lines.GetValueOrDefault(line).Count + 1);

    private async ValueTask RequireRoomAsync(string line, StagedCall call)
    {
        (long last, long count) = _lines.GetValueOrDefault(line);
        if (count < courier.MaxWaitingCalls) return;
        count = await Store.CountAsync(KeyRange.Prefix(line), new ReadOptions(CallKeys.Family));
        _lines[line] = (last, count);
        if (count < courier.MaxWaitingCalls) return;
        throw new DiskFullException($"{count} staged calls of {call.Sender} still wait for {call.Target}, so it cannot "
            + "stage more for that grain. Nothing was written. 'kv calls' shows the waiting calls.");
    }
}
