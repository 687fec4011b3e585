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

    /// <summary>
    /// After a leader of 0.7.0 has refused a question with times, the client asks without them so long.
    /// </summary>
    private static readonly TimeSpan OldLeaderTime = TimeSpan.FromSeconds(10);

    // Measures the attempts that a lock has refused, which take as long as one that gets the lock.
    private readonly StepTime _attemptTime = new();
    private long _oldLeaderUntilTicks;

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
        if (waitsSoFar > 0 && TimeToWait(deadline) > TimeSpan.Zero)
        {
            if (waitsSoFar > MaxPromptRetries) await WaitForLockAsync(waitsSoFar - MaxPromptRetries, deadline);
            var status = LockWaitStatus.Waiting;
            while (status == LockWaitStatus.Waiting && !IsDisposed && !hasEnded()
                && TimeToWait(deadline) is { Ticks: > 0 } left)
            {
                status = await AskForTurnAsync(group, ticket, left, takesLock);
            }
            if (IsDisposed) return false;
            if (status == LockWaitStatus.Free && !hasEnded()) return true;
            // Otherwise the others would wait until the leader notices that this write no longer comes.
            if (status != LockWaitStatus.NoPlace)
                _ = Connection.ExecuteAsync(group, new LockWaitRequest(ticket, Leaves: true).Encode());
        }
        await WaitForLockAsync(waitsSoFar, deadline);
        return false;
    }

    /// <summary>
    /// How much longer a call can wait for a lock, and still finish. It needs a step to hear of its turn, one for its
    /// prepare, maybe one for another group's, and one for the decision, which may first wait for a batch in flight.
    /// </summary>
    private TimeSpan TimeToWait(TimeSpan deadline)
    {
        (TimeSpan attempt, TimeSpan decision) = (_attemptTime.Bound, Coordinator.DecisionTime.Bound);
        // The client may not have sent a decision yet.
        TimeSpan needed = (3 * attempt) + (2 * (decision > attempt ? decision : attempt));
        // One long pause, such as an election, must not make the client give up all its waits.
        return EndOf(deadline) - Now - (needed < Options.BoundedTimeout / 2 ? needed : Options.BoundedTimeout / 2);
    }

    private bool HasOldLeader => Now.Ticks < Volatile.Read(ref _oldLeaderUntilTicks);

    private async Task<LockWaitStatus> AskForTurnAsync(GroupId group, LockTicket ticket, TimeSpan left, bool takesLock)
    {
        TimeSpan step = _attemptTime.Bound;
        var question = new LockWaitRequest(ticket)
        {
            Times = HasOldLeader ? null : LockWaitTimes.Of(step, takesLock ? left : null),
        };
        // The leader ends the place in time, and a call that it has sent just before must still be heard.
        TimeSpan limit = question.Times?.Left is null ? left : left + step;
        GroupReply reply = await Attempt.WithinAsync(Connection.ExecuteAsync(group, question.Encode()),
            new GroupReply(GroupReplyStatus.Answered, (byte[])[(byte)LockWaitStatus.Waiting]), limit, _time);
        if (reply.Status != GroupReplyStatus.Malformed || question.Times is null)
            return LockWaitRequest.StatusOf(reply);
        Volatile.Write(ref _oldLeaderUntilTicks, (Now + OldLeaderTime).Ticks);
        return LockWaitStatus.Waiting;
    }
}
