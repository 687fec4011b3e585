using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Sends the rows of some calls to their target, which serves them as a <see cref="CallDelivery"/>.</summary>
internal delegate Task<DeliveryAnswer> DeliverCalls(GrainName target, byte[][] rows);

/// <summary>
/// Delivers the calls that one silo has committed or found, and deletes the rows of the settled ones. Each target has
/// one delivery under way, so the calls that arrive meanwhile share the next. Thread-safe.
/// </summary>
/// <remarks>
/// Safety needs nothing that is kept here. The courier may drop any call, because a <see cref="CallSweep"/> finds its
/// row again, and any number of couriers may have the same call.
/// </remarks>
internal sealed class CallCourier(RecordStore records, DeliverCalls deliver)
{
    /// <summary>Between the two limits, each target can still have one call.</summary>
    private const long FullBytes = 64 << 20, MaxBytes = 2 * FullBytes;

    private const int BusyLanes = 1024, MaxEarlierCalls = 256, MaxEarlierBytes = 1 << 20;

    /// <summary>A sweep does not wait for a target that has not answered for so long.</summary>
    private static readonly TimeSpan s_stallTime = TimeSpan.FromSeconds(1);

    /// <summary>An older call that fails is left to the sweeps, so that failing targets take no memory.</summary>
    private static readonly TimeSpan s_retryAge = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<GrainName, CallLane> _lanes = [];
    private long _bytes;
    private int _left;

    /// <summary>The stalled lanes as they were last counted, and the timestamp of that count.</summary>
    private (int Lanes, long Bytes, long CountedAt) _stalled;

    public RecordStore Records => records;

    /// <summary>With so many calls waiting for one target, their sender cannot stage more for it.</summary>
    public int MaxWaitingCalls { get; set; } = 10_000;

    /// <summary>Describes the last call that was left after a failure; null if there was none.</summary>
    public string? LastFailure { get; private set; }

    /// <summary>Whether a sweep should wait before it adds more calls.</summary>
    public bool IsBusy
    {
        get
        {
            lock (_lock)
            {
                if (_lanes.Count < BusyLanes && _bytes < FullBytes / 2) return false;
                if (Runtime.Time.GetElapsedTime(_stalled.CountedAt) > s_stallTime / 10) CountStalled();
                return _lanes.Count - _stalled.Lanes >= BusyLanes || _bytes - _stalled.Bytes >= FullBytes / 2;
            }
        }
    }

    private ProviderRuntime Runtime => records.Runtime;

    /// <summary>Says that the store may have a call which no courier holds.</summary>
    public void NoteLeft() => Interlocked.Increment(ref _left);

    /// <summary>How often calls were left since this was last asked.</summary>
    public int TakeLeft() => Interlocked.Exchange(ref _left, 0);

    public void Add(IEnumerable<WaitingCall> calls)
    {
        lock (_lock)
        {
            foreach (WaitingCall call in calls)
            {
                bool isTaken = false;
                if (_bytes < MaxBytes)
                {
                    GrainName target = call.Call.Target;
                    CallLane lane = _lanes.GetValueOrDefault(target) ?? (_lanes[target] = new CallLane(target));
                    bool hasRoom = _bytes < FullBytes;
                    Change(lane, () => isTaken = lane.Offer(call, hasRoom));
                }
                if (!isTaken) _ = Interlocked.CompareExchange(ref _left, 1, 0);
            }
        }
    }

    /// <summary>Needs the lock.</summary>
    private void CountStalled()
    {
        CallLane[] stalled =
            [.. _lanes.Values.Where(lane => lane.SentAt is { } at && Runtime.Time.GetElapsedTime(at) > s_stallTime)];
        _stalled = (stalled.Length, stalled.Sum(lane => lane.Bytes), Runtime.Time.GetTimestamp());
    }

    /// <summary>Keeps the count of bytes, the lane's loop and its entry in step with a change. Needs the lock.
    /// </summary>
    private void Change(CallLane lane, Action change)
    {
        _bytes -= lane.Bytes;
        change();
        _bytes += lane.Bytes;
        if (lane.IsRunning) return;
        if (lane.IsEmpty) _lanes.Remove(lane.Target);
        if (!lane.HasReady) return;
        lane.IsRunning = true;
        SharedWork.Start(_ => RunAsync(lane), lane, TaskCreationOptions.DenyChildAttach, Runtime.Scheduler);
    }

    private async Task RunAsync(CallLane lane)
    {
        while (Take(lane) is [_, ..] sent)
        {
            DeliveryAnswer answer = await SendAsync(lane.Target, sent);
            List<StoppedLine> stopped = [];
            lock (_lock) Change(lane, () => stopped = lane.End(sent, answer.Verdicts));
            for (int place = 0; place < sent.Count; place++)
            {
                bool isDropped = answer.Verdicts[place] == CallVerdict.Later
                    && Runtime.Faults.Has(FaultPoint.UnansweredCallDeleted);
                if (answer.Verdicts[place] == CallVerdict.Settled || isDropped) _ = DeleteAsync(sent[place]);
            }
            foreach (StoppedLine line in stopped) _ = ResumeAsync(lane, line, answer.Reason);
        }
    }

    private List<WaitingCall> Take(CallLane lane)
    {
        lock (_lock)
        {
            List<WaitingCall> taken = lane.Take();
            lane.SentAt = taken is [] ? null : Runtime.Time.GetTimestamp();
            if (taken is []) Change(lane, () => lane.IsRunning = false);
            return taken;
        }
    }

    private async Task<DeliveryAnswer> SendAsync(GrainName target, List<WaitingCall> calls)
    {
        try
        {
            DeliveryAnswer answer = await deliver(target, [.. calls.Select(call => call.Row)]);
            return answer.Verdicts.Length == calls.Count
                ? answer
                : throw new InvalidDataException($"{target} has not answered each call of its delivery.");
        }
#pragma warning disable CA1031 // The calls are sent again, and the reason is reported if they keep waiting.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return new DeliveryAnswer([.. calls.Select(_ => CallVerdict.Later)], failure.Message);
        }
    }

    private async Task DeleteAsync(WaitingCall call)
    {
        try
        {
            await records.Store.DeleteAsync(call.Key, CallKeys.Family);
        }
#pragma warning disable CA1031 // A sweep delivers the call again, and then deletes its row.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Leave(call, $"Its row could not be deleted. {failure.Message}");
        }
    }

    private async Task ResumeAsync(CallLane lane, StoppedLine stop, string? reason)
    {
        try
        {
            if (stop.Verdict == CallVerdict.Early)
            {
                await AddEarlierAsync(lane, stop);
                return;
            }
        }
#pragma warning disable CA1031 // The line is tried again like one that has met any other outage.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            reason = failure.Message;
        }
        if ((Runtime.Now - stop.Call.Call.StagedAt).Duration() > s_retryAge)
        {
            lock (_lock) Change(lane, () => lane.Forget(stop.Line));
            Leave(stop.Call, reason);
            return;
        }
        await Runtime.DelayAsync(TimeSpan.FromMilliseconds(20 << Math.Min(stop.Line.Failures++, 6)), default);
        lock (_lock) Change(lane, () => lane.Resume(stop.Line));
    }

    /// <summary>
    /// Fetches the calls that another silo has committed. They were all committed before this one, so the scan finds
    /// each that is not settled.
    /// </summary>
    private async Task AddEarlierAsync(CallLane lane, StoppedLine stop)
    {
        List<WaitingCall> earlier = [];
        long bytes = 0;
        var options = new ScanOptions(CallKeys.Family, Limit: MaxEarlierCalls);
        await foreach (KeyValueEntry row in records.Store.ScanAsync(CallKeys.Before(stop.Call.Key), options))
        {
            earlier.Add(new(row.Key.ToArray(), StagedCall.Decode(row.Key, row.Value), row.Value.ToArray()));
            bytes += CallLine.SizeOf(earlier[^1]);
            if (bytes >= MaxEarlierBytes) break;
        }
        lock (_lock)
        {
            Change(lane, () =>
            {
                if (earlier is []) lane.Unlink(stop.Line, stop.Call);
                foreach (WaitingCall call in earlier) lane.Add(call);
                lane.Resume(stop.Line);
            });
        }
    }

    private void Leave(WaitingCall call, string? reason)
    {
        LastFailure = $"The last failure was that of {call.Call}: {reason}";
        NoteLeft();
    }
}
