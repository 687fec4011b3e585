using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>How a call waits for keys that a transaction has locked.</content>
public sealed partial class KvClient
{
    internal const string KeysLocked = "a transaction has locked the keys";

    /// <summary>
    /// How many times the delay between retries on a locked key may double. Locks are held only briefly, so a longer
    /// delay would only add to the call's time.
    /// </summary>
    private const int MaxLockDoublings = 3;

    /// <summary>
    /// A write that was refused more often than this also backs off. A prepare is also refused while one of its rows is
    /// about to expire. No lock shows that, so the leader would call it again at once.
    /// </summary>
    private const int MaxPromptRetries = 3;

    // Measures the attempts that a lock has refused, which take as long as one that gets the lock.
    private readonly StepTime _attemptTime = new();

    /// <summary>
    /// The first retry does not wait, because the step that unlocks the keys is usually already in flight.
    /// </summary>
    private Task WaitForLockAsync(int waitsSoFar, TimeSpan deadline) =>
        waitsSoFar == 0 ? Task.CompletedTask : BackOffAsync(Math.Min(waitsSoFar - 1, MaxLockDoublings), deadline);

    /// <summary>Waits until the leader calls a refused write. A write without a place in its line backs off.</summary>
    /// <param name="hasEnded">Whether the call was cancelled.</param>
    /// <param name="takesLock">Whether the write is a prepare, which must not be called too late to finish.</param>
    /// <returns>Whether the leader has called the write.</returns>
    private async Task<bool> WaitInLineAsync(GroupId group, LockTicket ticket, int waitsSoFar, TimeSpan deadline,
        Func<bool> hasEnded, bool takesLock = false)
    {
        // A write can ask for its turn only after its second refusal.
        bool mayAsk = waitsSoFar > 0 && TimeToWait(deadline) > TimeSpan.Zero;
        if (mayAsk)
        {
            if (waitsSoFar > MaxPromptRetries) await WaitForLockAsync(waitsSoFar - MaxPromptRetries, deadline);
            LockWaitStatus status = await AskUntilCalledAsync(group, ticket, deadline, hasEnded, takesLock);
            if (IsDisposed) return false;

            bool isCalled = status == LockWaitStatus.Free && !hasEnded();
            if (isCalled) return true;
            if (status != LockWaitStatus.NoPlace) LeaveLine(group, ticket);
        }
        await WaitForLockAsync(waitsSoFar, deadline);
        return false;
    }

    /// <returns><see cref="LockWaitStatus.Waiting"/> if the call has ended, or has no time left to wait.</returns>
    private async Task<LockWaitStatus> AskUntilCalledAsync(
        GroupId group, LockTicket ticket, TimeSpan deadline, Func<bool> hasEnded, bool takesLock)
    {
        while (!IsDisposed && !hasEnded())
        {
            TimeSpan left = TimeToWait(deadline);
            if (left <= TimeSpan.Zero) break;

            LockWaitStatus status = await AskForTurnAsync(group, ticket, left, takesLock);
            if (status != LockWaitStatus.Waiting) return status;
        }
        return LockWaitStatus.Waiting;
    }

    /// <summary>
    /// Gives up a place. Otherwise the writes behind it would wait until the leader notices that this one is gone.
    /// </summary>
    private void LeaveLine(GroupId group, LockTicket ticket) =>
        _ = Connection.ExecuteAsync(group, new LockWaitRequest(ticket, Leaves: true).Encode());

    /// <summary>How much longer a call can wait for a lock, and still finish before its deadline.</summary>
    private TimeSpan TimeToWait(TimeSpan deadline)
    {
        TimeSpan attempt = _attemptTime.Bound;
        // A client that has not sent a decision yet has not measured one. It takes at least as long as an attempt.
        TimeSpan measured = Coordinator.DecisionTime.Bound;
        TimeSpan decision = measured > attempt ? measured : attempt;

        // The call needs three attempts: to hear of its turn, for its prepare, and maybe for another group's prepare.
        // Its decision may first have to wait for a batch that is in flight, so it counts twice.
        TimeSpan needed = (3 * attempt) + (2 * decision);

        // One long pause, such as an election, must not make the client give up all its waits.
        TimeSpan maxReserved = Options.BoundedTimeout / 2;
        TimeSpan reserved = needed < maxReserved ? needed : maxReserved;
        return EndOf(deadline) - Now - reserved;
    }

    private async Task<LockWaitStatus> AskForTurnAsync(GroupId group, LockTicket ticket, TimeSpan left, bool takesLock)
    {
        TimeSpan step = _attemptTime.Bound;
        var question = new LockWaitRequest(ticket) { Times = LockWaitTimes.Of(step, takesLock ? left : null) };

        // The leader removes a prepare from the line when its time is up. It may have called the prepare just before
        // that, so the client listens for one more step. Otherwise the keys would be kept for a write that has left.
        TimeSpan timeout = takesLock ? left + step : left;
        var stillWaiting = new GroupReply(GroupReplyStatus.Answered, (byte[])[(byte)LockWaitStatus.Waiting]);
        Task<GroupReply> asking = Connection.ExecuteAsync(group, question.Encode());
        return LockWaitRequest.StatusOf(await Attempt.WithinAsync(asking, stillWaiting, timeout, _time));
    }
}
