namespace Orleans.Raft.KeyValue;

/// <summary>Puts a time limit on one attempt to reach a group, without leaving the caller's scheduler.</summary>
internal static class Attempt
{
    // About 49 days. The system's timers refuse longer delays, so a longer limit counts as no limit.
    private const long LongestTimerTicks = (uint.MaxValue - 1L) * TimeSpan.TicksPerMillisecond;

    /// <summary>The reply, or <see cref="GroupReplyStatus.Unknown"/> if there is none within
    /// <paramref name="limit"/>.</summary>
    /// <remarks>
    /// This avoids <c>WaitAsync</c> and <c>WhenAny</c>, because they continue through the thread pool, whatever
    /// scheduler the caller is on.
    /// </remarks>
    public static Task<GroupReply> WithinAsync(Task<GroupReply> execution, TimeSpan limit, TimeProvider time) =>
        WithinAsync(execution, GroupReply.Of(GroupReplyStatus.Unknown), limit, time);

    /// <summary>
    /// The work's result or exception, or <paramref name="otherwise"/> if it does not finish within
    /// <paramref name="limit"/>.
    /// </summary>
    internal static Task<T> WithinAsync<T>(Task<T> work, T otherwise, TimeSpan limit, TimeProvider time)
    {
        if (work.IsCompletedSuccessfully || limit.Ticks > LongestTimerTicks) return work;
        if (limit <= TimeSpan.Zero) return Task.FromResult(otherwise);
        // The caller continues inline, just as if it had awaited the work itself.
        var first = new TaskCompletionSource<T>();
        ITimer timer = time.CreateTimer(_ => first.TrySetResult(otherwise), null, limit, Timeout.InfiniteTimeSpan);
        _ = ForwardAsync(work, first, timer);
        return first.Task;
    }

    private static async Task ForwardAsync<T>(Task<T> work, TaskCompletionSource<T> first, ITimer timer)
    {
        try
        {
            T result;
            using (timer) result = await work;
            first.TrySetResult(result);
        }
#pragma warning disable CA1031 // Every exception is passed to the caller.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            first.TrySetException(failure);
        }
    }
}
