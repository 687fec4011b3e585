using Orleans.Raft.Core;

namespace Orleans.Raft.Extensions;

/// <summary>Serves some staged calls in one turn of their target, with at most one commit.</summary>
/// <remarks>
/// Invariant: a call is answered as settled only if the stored mark covers it. The commit that raises a mark has either
/// the effects of all calls that it covers, or the refusal of the only one.
/// </remarks>
/// <param name="calls">Those of one sender are in their order.</param>
internal sealed class CallDelivery(
    ProviderRuntime runtime, CallKeys keys, CallMarks marks, ICalledGrain grain, StagedCall[] calls)
{
    /// <summary>After this time no further method begins, so that slow ones do not outlast the delivery.</summary>
    private static readonly TimeSpan s_shareTime = TimeSpan.FromMilliseconds(100);

    private readonly CallVerdict[] _verdicts = new CallVerdict[calls.Length];

    /// <summary>The places of the calls whose methods have begun.</summary>
    private readonly List<int> _begun = [];

    /// <summary>The marks that cover those calls.</summary>
    private readonly Dictionary<Guid, long> _raised = [];

    private bool _haveMethodsReturned;
    private string? _reason;

    /// <summary>Any exception means that the delivery may have settled none of its calls, or some.</summary>
    public async Task<DeliveryAnswer> ExecuteAsync()
    {
        await marks.LoadAsync(calls);
        try
        {
            await grain.RunAsync(RunMethodsAsync);
        }
        catch (Exception failure) when (_begun.Count > 0)
        {
            return await FailAsync(failure);
        }
        try
        {
            if (_begun.Count > 0) await SettleAsync(marks.Plan(_raised));
        }
        catch (Exception refusal) when (!grain.IsUnsettled(refusal))
        {
            return await FailAsync(refusal);
        }
        return new(_verdicts, _reason);
    }

    private async Task RunMethodsAsync()
    {
        long start = runtime.Time.GetTimestamp();
        HashSet<Guid> stopped = [];
        for (int place = 0; place < calls.Length; place++)
        {
            StagedCall call = calls[place];
            if (stopped.Contains(call.Incarnation)) continue;
            if (call.Number <= marks[call.Incarnation])
            {
                _verdicts[place] = CallVerdict.Settled;
                continue;
            }
            bool isCommitFull = !grain.CanRunMore || runtime.Time.GetElapsedTime(start) > s_shareTime;
            if (_begun.Count > 0 && isCommitFull) break;
            if (await FindMethodAsync(place) is not { } method)
            {
                stopped.Add(call.Incarnation);
                continue;
            }
            _begun.Add(place);
            _raised[call.Incarnation] = call.Number;
            await method();
        }
        _haveMethodsReturned = true;
    }

    /// <returns>Null if the call cannot run now. It then has its verdict.</returns>
    private async ValueTask<Func<Task>?> FindMethodAsync(int place)
    {
        StagedCall call = calls[place];
        if (call.After > _raised.GetValueOrDefault(call.Incarnation, marks[call.Incarnation]))
        {
            _verdicts[place] = CallVerdict.Early;
            return null;
        }
        try
        {
            return await grain.ReadAsync(call);
        }
#pragma warning disable CA1031 // The call waits for another build, and the sender's silo reports this reason.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            (_verdicts[place], _reason) = (CallVerdict.Later, failure.Message);
            return null;
        }
    }

    private async Task<DeliveryAnswer> FailAsync(Exception failure)
    {
        await grain.UndoAsync();
        if (_begun is not [var only])
        {
            // The changes of one method cannot be undone without those of the others.
            foreach (int suspect in _haveMethodsReturned ? _begun : _begun[^1..])
                _verdicts[suspect] = CallVerdict.Alone;
        }
        else if (grain.IsOutage(failure) || grain.IsUnsettled(failure))
        {
            (_verdicts[only], _reason) = (CallVerdict.Later, failure.Message);
        }
        else
        {
            await RefuseAsync(calls[only], CallFailure.Of(failure));
        }
        return new(_verdicts, _reason);
    }

    /// <summary>Raises the mark too, or a late duplicate could take effect after the sender has refunded.</summary>
    private async Task RefuseAsync(StagedCall call, CallFailure failure)
    {
        WritePlan plan = runtime.Faults.Has(FaultPoint.RefusalLeavesNoMark) ? new WritePlan() : marks.Plan(_raised);
        if (call.IfRefused is { } report)
        {
            grain.Stage(new StagedCall(call.Target, call.Sender, report) { Refusal = failure });
        }
        else
        {
            byte[] letter = new DeadCall(call, runtime.Now, failure).Encode();
            plan.Put(ProviderKeys.Encode(keys.DeadLetters + call.Id), letter, Reason.Call);
        }
        try
        {
            await SettleAsync(plan);
        }
        catch (Exception refusal) when (!grain.IsUnsettled(refusal))
        {
            // The report must not go with a later commit, which would lack the mark.
            await grain.UndoAsync();
            throw;
        }
    }

    private async Task SettleAsync(WritePlan plan)
    {
        try
        {
            await grain.CommitAsync(plan);
        }
        catch (Exception failure) when (grain.IsUnsettled(failure))
        {
            // The commit may still be stored, or another activation has written. Only a new one reads the truth.
            grain.Retire();
            await grain.UndoAsync();
            throw;
        }
        marks.NoteCommitted(_raised);
        foreach (int place in _begun) _verdicts[place] = CallVerdict.Settled;
    }
}
