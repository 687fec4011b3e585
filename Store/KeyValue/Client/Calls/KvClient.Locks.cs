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
    /// The first retry does not wait, because the step that unlocks the keys is usually already in flight.
    /// </summary>
    private Task WaitForLockAsync(int waitsSoFar, TimeSpan deadline) =>
        waitsSoFar == 0 ? Task.CompletedTask : BackOffAsync(Math.Min(waitsSoFar - 1, MaxLockDoublings), deadline);

    /// <summary>Waits until the leader calls a refused write. A write without a place in its line backs off.</summary>
    /// <param name="hasEnded">Whether the call was cancelled.</param>
    private async Task WaitInLineAsync(
        GroupId group, LockTicket ticket, int waitsSoFar, TimeSpan deadline, Func<bool> hasEnded)
    {
        if (waitsSoFar > 0 && TimeToWait(deadline) > TimeSpan.Zero)
        {
            if (waitsSoFar > MaxPromptRetries) await WaitForLockAsync(waitsSoFar - MaxPromptRetries, deadline);
            GroupRequest question = new LockWaitRequest(ticket).Encode();
            var status = LockWaitStatus.Waiting;
            while (status == LockWaitStatus.Waiting && !IsDisposed && !hasEnded()
                && TimeToWait(deadline) is { Ticks: > 0 } left)
            {
                status = await Attempt.WithinAsync(AskAsync(group, question), LockWaitStatus.Waiting, left, _time);
            }
            if (IsDisposed || (status == LockWaitStatus.Free && !hasEnded())) return;
            // Otherwise the others would wait until the leader notices that this write no longer comes.
            if (status != LockWaitStatus.NoPlace)
                _ = AskAsync(group, new LockWaitRequest(ticket, Leaves: true).Encode());
        }
        await WaitForLockAsync(waitsSoFar, deadline);
    }

    /// <summary>
    /// A call leaves the line a tenth of the timeout before its deadline. In a line that is longer than the timeout,
    /// every lock would otherwise go to a call that has no time left to use it.
    /// </summary>
    private TimeSpan TimeToWait(TimeSpan deadline) => EndOf(deadline) - (Options.BoundedTimeout / 10) - Now;

    private async Task<LockWaitStatus> AskAsync(GroupId group, GroupRequest question) =>
        LockWaitRequest.StatusOf(await Connection.ExecuteAsync(group, question));
}
