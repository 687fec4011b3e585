using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>What an attempt answers.</summary>
/// <param name="IsStored">If false, another attempt of the call could still end differently.</param>
/// <param name="IsReplay">Whether an earlier invocation with the call's name has stored the outcome.</param>
internal readonly record struct AttemptResult<TOutcome>(TOutcome Outcome, bool IsStored, bool IsReplay = false);

/// <summary>One attempt of an atomic call, in one activation of its grain.</summary>
/// <remarks>
/// Invariant: at most one attempt of a call commits. Each commit requires that the call's receipts are as this attempt
/// has seen them. A repeat answers only with an outcome that is stored.
/// Invariant: an outcome is answered only if all states that the method could read had their stored versions.
/// </remarks>
/// <typeparam name="TOutcome">A reply or an exception.</typeparam>
/// <param name="call">Null if nobody will repeat the call.</param>
internal abstract class AtomicAttempt<TOutcome>(RecordStore records, CallIdentity? call)
{
    private readonly long _start = records.Runtime.Time.GetTimestamp();
    private readonly AttemptReceipts? _receipts = call is null ? null : new(records, call);

    /// <summary>
    /// After this time the caller may have sent a repeat, so the outcome is stored even if nothing has changed.
    /// </summary>
    protected abstract TimeSpan RepeatTime { get; }

    /// <summary>Whether the method has changed or staged anything.</summary>
    protected abstract bool HasChanges { get; }

    private TimeSpan Elapsed => records.Runtime.Time.GetElapsedTime(_start);

    private FaultPoints Faults => records.Runtime.Faults;

    /// <summary>Whether another attempt may be on its way, which only a receipt can stop.</summary>
    private bool MustFence => call is not null && (call.MayHaveRun || Elapsed >= RepeatTime);

    /// <summary>Any exception means that this attempt has not settled the call.</summary>
    public async Task<AttemptResult<TOutcome>> ExecuteAsync()
    {
        if (call is { MayHaveRun: true } && await _receipts!.FindAsync() is { } receipt)
        {
            // The activation may have read its states before an earlier activation's commit arrived.
            if (!await IsCurrentAsync()) Retire();
            return call.Matches(receipt)
                ? new(Decode(receipt.Outcome), IsStored: true, call.IsReplayOf(receipt))
                : new(OutcomeOfReusedName(), IsStored: true);
        }
        TOutcome outcome;
        try
        {
            outcome = await RunAsync();
        }
        catch (Exception failure)
        {
            return await FailAsync(failure);
        }
        try
        {
            return await SettleAsync(outcome, ReceiptKind.Outcome);
        }
        catch (Exception refusal) when (!IsUnsettled(refusal))
        {
            return await FailAsync(refusal);
        }
    }

    /// <summary>Runs the method, and finds what it has changed.</summary>
    protected abstract Task<TOutcome> RunAsync();

    /// <summary>
    /// Stores the changes, if there are any, and the receipt. Requires the versions of all states, also of those that
    /// have not changed. Throws if the commit is refused.
    /// </summary>
    protected abstract Task CommitAsync(WritePlan? receipt);

    /// <summary>Puts the states back, and drops what is staged. There are no changes afterwards.</summary>
    protected abstract Task UndoAsync();

    /// <summary>Whether the activation's states have the stored versions.</summary>
    protected abstract Task<bool> IsCurrentAsync();

    /// <summary>The exception for states that are out of date. It must be unsettled.</summary>
    protected abstract Exception NewConflict();

    /// <summary>Ends the activation before it serves another call.</summary>
    protected abstract void Retire();

    protected abstract TOutcome OutcomeOf(Exception failure);

    protected abstract TOutcome OutcomeOfReusedName();

    protected abstract byte[] Encode(TOutcome outcome);

    protected abstract TOutcome Decode(byte[] outcome);

    /// <summary>Whether a failure says nothing about the call itself, so that a later one may well succeed.</summary>
    protected abstract bool IsOutage(Exception failure);

    /// <summary>Whether a commit may yet be stored, or might succeed in another activation.</summary>
    protected abstract bool IsUnsettled(Exception failure);

    /// <summary>Whether the store has given no answer. A full store has given one.</summary>
    protected static bool IsStoreSilent(Exception failure) =>
        failure is OutcomeUnknownException or TimeoutException or (UnavailableException and not StoreFullException);

    private async Task<AttemptResult<TOutcome>> FailAsync(Exception failure)
    {
        await UndoAsync();
        TOutcome outcome = MustFence ? StorableOutcomeOf(failure) : OutcomeOf(failure);
        if (Faults.Has(FaultPoint.ExceptionFencesNothing)) return new(outcome, IsStored: true);
        try
        {
            return await SettleAsync(outcome, IsOutage(failure) ? ReceiptKind.Outage : ReceiptKind.Outcome);
        }
        catch (StoreFullException full)
        {
            // The reserve keeps the cluster running, so only the rare repeat may use it. It has no other way to answer.
            return call is { IsRepeat: true }
                ? await SettleAsync(OutcomeOf(full), ReceiptKind.OutageInReserve)
                : new(OutcomeOf(full), IsStored: false);
        }
    }

    private TOutcome StorableOutcomeOf(Exception failure)
    {
        TOutcome outcome = OutcomeOf(failure);
        if (CanStore(outcome)) return outcome;
        string message = failure.Message[..Math.Min(failure.Message.Length, 1000)];
        return OutcomeOf(new InvalidOperationException(
            $"The method has thrown {failure.GetType()}, which cannot be stored: {message}"));
    }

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

    private async Task<AttemptResult<TOutcome>> SettleAsync(TOutcome outcome, ReceiptKind kind)
    {
        if (!HasChanges && !MustFence)
        {
            await RequireCurrentAsync();
            return new(outcome, IsStored: false);
        }
        try
        {
            Task commit = CommitAsync(call is null ? null : PlanReceipt(call, outcome, kind));
            if (!Faults.Has(FaultPoint.ReplyBeforeCommit)) await commit;
            return new(outcome, IsStored: true);
        }
        catch (Exception failure) when (IsUnsettled(failure))
        {
            // The commit may still be stored, or another activation has written. Only a new one reads the truth.
            Retire();
            await UndoAsync();
            throw;
        }
    }

    /// <summary>A call can seem to change nothing, or be refused, only because its activation is out of date.</summary>
    private async Task RequireCurrentAsync()
    {
        if (Faults.Has(FaultPoint.AtomicCallTrustsActivation) || await IsCurrentAsync()) return;
        Retire();
        throw NewConflict();
    }

    private WritePlan PlanReceipt(CallIdentity identity, TOutcome outcome, ReceiptKind kind)
    {
        if (Elapsed > identity.CommitLimit)
            throw new TimeoutException(
                $"The atomic call has run for over {identity.CommitLimit}, so it was not stored.");
        byte[] encoded = Encode(outcome);
        if (encoded.Length > CallReceipt.MaxOutcomeBytes)
        {
            throw new InvalidOperationException($"The reply of an atomic call has {encoded.Length} bytes, and at most "
                + $"{CallReceipt.MaxOutcomeBytes} can be stored. Nothing was changed. Return less.");
        }
        return _receipts!.Plan(encoded, kind);
    }
}
