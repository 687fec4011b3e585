using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

internal enum ReceiptKind
{
    /// <summary>The method's reply or exception, or the refusal of its commit.</summary>
    Outcome,

    /// <summary>A cancellation or an outage. It ends the caller's invocation, and leaves a name open.</summary>
    Outage,

    /// <summary>The same, for a store that is full.</summary>
    OutageInReserve,
}

/// <summary>
/// Reads the receipts of one attempt's call, and plans to write one if they are still as they were read.
/// </summary>
internal sealed class AttemptReceipts(RecordStore records, CallIdentity call)
{
    // The versions that this attempt has seen. Without a read, it takes its call's own key for missing.
    private long _ownVersion, _slotVersion;

    private FaultPoints Faults => records.Runtime.Faults;

    /// <returns>The receipt that answers this attempt; null if the method must run.</returns>
    public async Task<CallReceipt?> FindAsync()
    {
        if (Faults.Has(FaultPoint.RepeatIgnoresReceipt)) return null;
        (CallReceipt? own, _ownVersion) = await ReadAsync(call.OwnKey);
        // A name is open only to the same method and arguments, and to callers whose late attempts can be told apart.
        if (own is { Name.IsOpen: true } && call.Matches(own) && call.OutageKey is { } outageKey)
            return Faults.Has(FaultPoint.OpenNameAdmitsLateAttempt) ? null : (await ReadAsync(outageKey)).Receipt;
        if (own is not null || call.SlotKey is null) return own;
        (CallReceipt? inSlot, _slotVersion) = await ReadAsync(call.SlotKey);
        return inSlot is not null && call.Matches(inSlot) ? inSlot : null;
    }

    public WritePlan Plan(byte[] outcome, ReceiptKind kind)
    {
        var plan = new WritePlan { UsesReserve = kind == ReceiptKind.OutageInReserve };
        if (!Faults.Has(FaultPoint.RepeatIgnoresReceipt))
        {
            plan.RequireVersion(call.OwnKey, _ownVersion, Reason.Receipt, CallReceipt.Family);
            if (call is { IsRepeat: true, SlotKey: { } slot })
                plan.RequireVersion(slot, _slotVersion, Reason.Receipt, CallReceipt.Family);
        }
        // An open receipt still gives the name's key a new version, which fences every attempt that has read it.
        bool leavesNameOpen = kind != ReceiptKind.Outcome && call.OutageKey is not null;
        NameUse? name = call.ArgumentHash is { } hash ? new NameUse(hash, leavesNameOpen, call.Invocation) : null;
        byte[] row = new CallReceipt(call.Fingerprint, outcome) { Name = name }.Encode();
        if (leavesNameOpen) plan.Put(call.OutageKey!, row, Reason.Receipt, call.AttemptsLife, CallReceipt.Family);
        // An outage that cannot leave its name open closes it only for as long as its own attempts may arrive.
        TimeSpan life = kind == ReceiptKind.Outcome || leavesNameOpen ? call.Life : call.AttemptsLife;
        return plan.Put(call.MayHaveRun ? call.OwnKey : call.SlotKey!, row, Reason.Receipt, life, CallReceipt.Family);
    }

    private async Task<(CallReceipt? Receipt, long Version)> ReadAsync(byte[] key) =>
        await records.Store.ReadAsync(key, new ReadOptions(CallReceipt.Family)) is { } row
            ? (CallReceipt.Decode(key, row.Value), row.Version)
            : default;
}
