using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Calls that a group did not take, because their keys are locked or belong to another group.</content>
public sealed partial class KvClient
{
    private const string RangeMoved = "the keys have moved to another group";

    /// <summary>Sends a call again, to the group that owns its keys now. If they lie in several groups, the call ends
    /// with <see cref="AnswerStatus.WrongRange"/>.</summary>
    /// <param name="refuser">
    /// The descriptor that the group sent with its refusal; null if the call is rerouted without such a refusal.
    /// </param>
    internal async Task RerouteAsync(PendingOperation operation, GroupId from, GroupDescriptor? refuser)
    {
        try
        {
            bool isLocked = refuser is not null && OwnsAllKeys(refuser, operation);
            string why = isLocked ? KeysLocked : RangeMoved;
            (GroupDescriptor owner, GroupDescriptor? other) = OwnersOf(operation);
            bool isInTime = true;
            if (isLocked) isInTime = await WaitForKeysAsync(operation, from);
            else if (owner.Group == from || other is not null) await RefreshRoutesAsync(operation.Deadline);
            (owner, other) = OwnersOf(operation);
            if (other is not null) operation.End(new OperationAnswer(AnswerStatus.WrongRange, Descriptor: owner));
            // Check the deadline here: the periodic sweep only sees calls that are in a lane, and this call is not.
            else if (!isInTime || Now >= EndOf(operation.Deadline)) operation.Expire(why);
            else Queue.Enqueue(owner.Group, operation);
        }
#pragma warning disable CA1031 // The caller must hear of every failure; nobody else waits for this task.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            operation.Fail(failure);
        }
    }

    /// <summary>
    /// Looks up the group that owns a call's keys in the client's range map. If the keys span several groups, a second
    /// group is returned as well. For a scan, the owner is the group in which the scan begins.
    /// </summary>
    internal (GroupDescriptor Owner, GroupDescriptor? Other) OwnersOf(PendingOperation operation)
    {
        RangeMap ranges = Routes!.Ranges;
        if (operation.Kind == RequestKind.Write) return ranges.OwnersOf(operation.Encoded, Limits);
        var read = new ReadBatchReader(operation.Encoded);
        read.MoveNext();
        if (!read.IsScan) return (ranges.Find(read.Key), null);
        return (read.IsReverse ? ranges.FindBefore(read.End) : ranges.Find(read.Start), null);
    }

    /// <summary>
    /// A read needs no place in the line, because a key is free for a moment between any two writers.
    /// </summary>
    /// <returns>False if the call would take a lock that it has no time left to use.</returns>
    private async Task<bool> WaitForKeysAsync(PendingOperation operation, GroupId group)
    {
        if (operation.Kind != RequestKind.Write)
        {
            await WaitForLockAsync(operation.LockWaits++, operation.Deadline);
            return true;
        }
        if (operation.LockWaits > 0) _attemptTime.Note(Now - operation.RetriedAt);
        bool isPrepare = Operation.KindOf(operation.Encoded) == OperationKind.Prepare, isCalled;
        Queue.CountInLine(1);
        try
        {
            isCalled = await WaitInLineAsync(group, LockTicket.Of(operation.LastSession, operation.Encoded),
                operation.LockWaits++, operation.Deadline, () => operation.IsEnded, takesLock: isPrepare);
        }
        finally
        {
            Queue.CountInLine(-1);
        }
        operation.RetriedAt = Now;
        operation.IsCalled = isCalled && isPrepare;
        return isCalled || !isPrepare || TimeToWait(operation.Deadline) > TimeSpan.Zero;
    }

    private bool OwnsAllKeys(GroupDescriptor group, PendingOperation operation)
    {
        if (operation.Kind != RequestKind.Write)
        {
            var read = new ReadBatchReader(operation.Encoded);
            return read.MoveNext() && group.Contains(read.Key);
        }
        var keys = new OperationKeys(ParsedOperation.Parse(operation.Encoded, Limits, out _));
        while (keys.MoveNext())
            if (!keys.IsWithin(group)) return false;
        return true;
    }
}
