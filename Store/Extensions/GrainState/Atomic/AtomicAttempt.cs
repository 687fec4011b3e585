using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>One attempt of an atomic call, in one activation of its grain.</summary>
/// <remarks>
/// Invariant: at most one attempt of a call commits. Each commit requires that the call's own key is missing, and a
/// repeat also requires that the slot is unchanged. An attempt that may not be the only one answers only with the
/// outcome in the receipt.
/// </remarks>
/// <typeparam name="TOutcome">A reply or an exception.</typeparam>
internal abstract class AtomicAttempt<TOutcome>(RecordStore records, RecentReceipts recent)
{
    private readonly long _start = records.Runtime.Time.GetTimestamp();

    /// <summary>The version of the slot in which a repeat has not found its call.</summary>
    private long _slotVersion;

    /// <summary>
    /// After this time, the caller may have sent a repeat. A stored outcome saves that one from running.
    /// </summary>
    protected abstract TimeSpan RepeatTime { get; }

    /// <summary>Whether the method has changed or staged anything.</summary>
    protected abstract bool HasChanges { get; }

    private TimeSpan Elapsed => records.Runtime.Time.GetElapsedTime(_start);

    private FaultPoints Faults => records.Runtime.Faults;

    /// <param name="call">Null if the caller will not repeat the call.</param>
    /// <returns>The outcome of the call. Any exception means that this attempt has not settled it.</returns>
    public async Task<TOutcome> ExecuteAsync(CallIdentity? call)
    {
        if (call is not null && !Faults.Has(FaultPoint.RepeatIgnoresReceipt)
            && (recent.Find(call) ?? (call.MayHaveRun ? await ReadAsync(call) : null)) is { } receipt)
        {
            return receipt.Fingerprint.AsSpan().SequenceEqual(call.Fingerprint)
                ? Decode(receipt.Outcome)
                : OutcomeOf(new ArgumentException("This name was used for a call of another method, or with other "
                    + "arguments. This call has not run. Give each call its own name."));
        }
        TOutcome outcome;
        try
        {
            outcome = await RunAsync();
        }
        catch (Exception failure)
        {
            return await FailAsync(call, failure);
        }
        try
        {
            await StoreAsync(call, outcome);
            return outcome;
        }
        catch (Exception failure) when (!IsUnsettled(failure))
        {
            return await FailAsync(call, failure);
        }
        catch (Exception)
        {
            // The commit may still be stored, or another activation has written. Only a new one reads the truth.
            Retire();
            await UndoAsync();
            throw;
        }
    }

    /// <summary>Runs the method, and finds what it has changed.</summary>
    protected abstract Task<TOutcome> RunAsync();

    /// <summary>Stores the changes, if there are any, and the receipt. Throws if the commit is refused.</summary>
    protected abstract Task CommitAsync(WritePlan? receipt);

    /// <summary>Puts the states back, and drops what is staged. There are no changes afterwards.</summary>
    protected abstract Task UndoAsync();

    /// <summary>Whether the activation's states have the stored versions.</summary>
    protected abstract Task<bool> IsCurrentAsync();

    /// <summary>Ends the activation before it serves another call.</summary>
    protected abstract void Retire();

    protected abstract TOutcome OutcomeOf(Exception failure);

    protected abstract byte[] Encode(TOutcome outcome);

    protected abstract TOutcome Decode(byte[] outcome);

    /// <summary>Whether a commit may yet be stored, or might succeed in another activation.</summary>
    protected virtual bool IsUnsettled(Exception failure) =>
        failure is OutcomeUnknownException or TimeoutException or (UnavailableException and not StoreFullException);

    private async Task<CallReceipt?> ReadAsync(CallIdentity call)
    {
        CallReceipt? receipt = (await ReadAsync(call.OwnKey)).Receipt;
        if (receipt is null && call.SlotKey is { } slot)
        {
            (receipt, _slotVersion) = await ReadAsync(slot);
            if (receipt?.Fingerprint.AsSpan().SequenceEqual(call.Fingerprint) != true) return null;
        }
        if (receipt is null) return null;
        // The activation may have read its states before an earlier activation's commit arrived.
        if (!await IsCurrentAsync()) Retire();
        recent.Add(call, receipt);
        return receipt;
    }

    private async Task<(CallReceipt? Receipt, long Version)> ReadAsync(byte[] key) =>
        await records.Store.ReadAsync(key, new ReadOptions(CallReceipt.Family)) is { } row
            ? (CallReceipt.Decode(key, row.Value), row.Version)
            : default;

    private async Task<TOutcome> FailAsync(CallIdentity? call, Exception failure)
    {
        await UndoAsync();
        TOutcome outcome = OutcomeOf(failure);
        if (MustFence(call) && !CanStore(outcome))
        {
            outcome = OutcomeOf(
                new InvalidOperationException($"The method has thrown {failure.GetType()}, which cannot "
                + $"be stored: {failure.Message[..Math.Min(failure.Message.Length, 1000)]}"));
        }
        if (!Faults.Has(FaultPoint.ExceptionFencesNothing)) await StoreAsync(call, outcome);
        return outcome;
    }

    private bool MustFence(CallIdentity? call) => call is not null && (call.MayHaveRun || Elapsed >= RepeatTime / 2);

    private bool CanStore(TOutcome outcome)
    {
        try
        {
            return Encode(outcome).Length <= CallReceipt.MaxOutcomeBytes;
        }
#pragma warning disable CA1031 // Orleans can serialize only some exceptions, and the caller learns of this one.
        catch (Exception)
#pragma warning restore CA1031
        {
            return false;
        }
    }

    private Task StoreAsync(CallIdentity? call, TOutcome outcome) =>
        !HasChanges && !MustFence(call) ? Task.CompletedTask
        : call is null ? CommitAsync(receipt: null)
        : CommitWithReceiptAsync(call, outcome);

    private async Task CommitWithReceiptAsync(CallIdentity call, TOutcome outcome)
    {
        if (Elapsed > call.CommitLimit)
            throw new TimeoutException($"The atomic call has run for over {call.CommitLimit}, so it was not stored.");
        byte[] encoded = Encode(outcome);
        if (encoded.Length > CallReceipt.MaxOutcomeBytes)
        {
            throw new InvalidOperationException($"The reply of an atomic call has {encoded.Length} bytes, and at most "
                + $"{CallReceipt.MaxOutcomeBytes} can be stored. Nothing was changed. Return less.");
        }
        var plan = new WritePlan();
        if (!Faults.Has(FaultPoint.RepeatIgnoresReceipt))
        {
            plan.RequireVersion(call.OwnKey, 0, Reason.Receipt, CallReceipt.Family);
            if (call is { IsRepeat: true, SlotKey: { } slot })
                plan.RequireVersion(slot, _slotVersion, Reason.Receipt, CallReceipt.Family);
        }
        var receipt = new CallReceipt(call.Fingerprint, encoded);
        byte[] key = call.MayHaveRun ? call.OwnKey : call.SlotKey!;
        Task commit = CommitAsync(plan.Put(key, receipt.Encode(), Reason.Receipt, call.Life, CallReceipt.Family));
        if (!Faults.Has(FaultPoint.ReplyBeforeCommit)) await commit;
        recent.Add(call, receipt);
    }
}
