using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>How long calls wait, and how they are refused, when the store has more of them than it can serve.</content>
public sealed partial class KvClient
{
    // When a group last answered a batch while further calls waited for it, in ticks of Now; 0 for never.
    private long _backlogServedAt;

    // When the next BacklogNotice may be sent, in ticks of Now.
    private long _tellAt;

    /// <summary>How long calls now wait before they get to this client; null if nothing holds them back.</summary>
    internal Func<TimeSpan>? WaitInFront { get; set; }

    /// <param name="deadline">Of the oldest call that was answered.</param>
    /// <returns>How long that call has waited.</returns>
    internal TimeSpan NoteBacklogServed(TimeSpan deadline)
    {
        Volatile.Write(ref _backlogServedAt, Now.Ticks);
        TimeSpan waited = Now - (deadline - Options.BoundedTimeout);
        Options.BacklogServed?.Invoke(waited);
        return waited;
    }

    /// <summary>Tells the leader of a group that has just answered a batch, if calls wait long for their turn.</summary>
    internal void TellOfLongWait(GroupId group, TimeSpan waitedInLane)
    {
        if (waitedInLane + (WaitInFront?.Invoke() ?? default) < NodeStrain.LongWait || Now.Ticks < Volatile.Read(ref _tellAt)) return;
        Volatile.Write(ref _tellAt, (Now + BacklogNotice.Period).Ticks);
        _ = Connection.ExecuteAsync(group, BacklogNotice.Request);
    }

    /// <summary>
    /// When a call with this deadline ends. While the store works through a backlog, that is a timeout after its last
    /// progress, but at most <see cref="KvClientOptions.ExtraWait"/> and a timeout after the deadline.
    /// </summary>
    internal TimeSpan Prolong(TimeSpan deadline)
    {
        var servedAt = new TimeSpan(Volatile.Read(ref _backlogServedAt));
        if (Options.ExtraWait == TimeSpan.Zero || servedAt == TimeSpan.Zero || servedAt + Options.Timeout <= deadline) return deadline;
        return (servedAt < deadline + Options.ExtraWait ? servedAt : deadline + Options.ExtraWait) + Options.Timeout;
    }

    /// <summary>Keeps a caller who repeats a refused call at once from making a busy loop of that.</summary>
    internal Task PauseBeforeRefusalAsync(TimeSpan deadline, CancellationToken token) => Task.Delay(
        new TimeSpan(Math.Clamp((deadline - Now).Ticks / 5, TimeSpan.TicksPerMillisecond, TimeSpan.TicksPerSecond)), _time, token);

    private async Task<OperationAnswer> RefuseBytesAsync(TimeSpan deadline, CancellationToken token)
    {
        await PauseBeforeRefusalAsync(deadline, token);
        throw PendingCalls.Refusal($"{Options.MaxQueuedBytes >> 20} MiB");
    }
}
