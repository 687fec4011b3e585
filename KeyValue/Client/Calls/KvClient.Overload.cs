namespace Orleans.Raft.KeyValue;

/// <content>How long calls wait, and how they are refused, when the store has more of them than it can serve.</content>
public sealed partial class KvClient
{
    internal BacklogWatch Backlogs { get; }

    /// <summary>
    /// When a call with this deadline ends. While the store works through a backlog, that is a timeout after its last
    /// progress, but at most <see cref="KvClientOptions.ExtraWait"/> and a timeout after the deadline.
    /// </summary>
    internal TimeSpan Prolong(TimeSpan deadline)
    {
        TimeSpan servedAt = Backlogs.ServedAt;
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
