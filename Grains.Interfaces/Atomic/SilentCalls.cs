using Orleans.CodeGeneration;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Finds out whether the atomic calls that have no answer yet still wait for their grains. Thread-safe.
/// </summary>
/// <remarks>
/// A client is not told when a silo behind its gateway dies, so it must ask. A repeat would be no good question: it
/// would wait behind all later calls, and make a long queue longer. One inquiry covers all calls of a grain, because
/// each message costs an activation time in proportion to its queue.
/// </remarks>
internal sealed class SilentCalls(IGrainReferenceRuntime runtime)
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    /// <summary>A call is missing also if it has just ended, and its answer is on its way.</summary>
    private static readonly TimeSpan s_answerTime = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();

    /// <summary>
    /// Invariant: a grain has an entry exactly while <see cref="InquireUntilNoneAsync"/> runs for it.
    /// </summary>
    private readonly Dictionary<GrainId, HashSet<Watch>> _watches = [];

    /// <summary>Asks about a call until the result is disposed of.</summary>
    public Watch Add(GrainReference grain, string invocationId)
    {
        var watch = new Watch(invocationId);
        lock (_lock)
        {
            if (!_watches.TryGetValue(grain.GrainId, out HashSet<Watch>? ofGrain))
            {
                _watches[grain.GrainId] = ofGrain = [];
                // The loop serves other callers too, so it must not depend on a calling grain's scheduler.
                Task.Run(() => InquireUntilNoneAsync(grain)).Ignore();
            }
            ofGrain.Add(watch);
        }
        return watch;
    }

    private async Task InquireUntilNoneAsync(GrainReference grain)
    {
        while (ListOpen(grain.GrainId) is [_, ..] open)
        {
            // An inquiry to a dead silo stays silent too. The first one after its death is declared gets an answer.
            InquireAsync(grain, open).Ignore();
            await Task.Delay(s_period);
        }
    }

    private Watch[] ListOpen(GrainId grain)
    {
        lock (_lock)
        {
            HashSet<Watch> watches = _watches[grain];
            watches.RemoveWhere(watch => watch.Lost.IsCompleted);
            if (watches.Count == 0) _watches.Remove(grain);
            return [.. watches];
        }
    }

    private async Task InquireAsync(GrainReference grain, Watch[] watches)
    {
        string[] asked = Array.ConvertAll(watches, watch => watch.InvocationId);
        Task inquiry = SendAsync(grain, new AtomicInquiry { InvocationIds = asked });
        await inquiry.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        HashSet<string> missing = inquiry.Exception?.InnerException switch
        {
            MissingCallsException answer => [.. answer.InvocationIds],
            // A later inquiry will tell. Repeats would add to an overload.
            TimeoutException or GatewayTooBusyException or LimitExceededException => [],
            // The grain cannot be reached, or its silo cannot tell. A repeat is always safe.
            _ => [.. asked],
        };
        if (missing.Count == 0) return;
        await Task.Delay(s_answerTime);
        foreach (Watch watch in watches.Where(watch => missing.Contains(watch.InvocationId))) watch.Dispose();
    }

    private async Task SendAsync(GrainReference grain, AtomicInquiry inquiry) =>
        await runtime.InvokeMethodAsync(grain, inquiry, InvokeMethodOptions.AlwaysInterleave);

    internal sealed class Watch(string invocationId) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string InvocationId => invocationId;

        /// <summary>Ends when the grain does not have the call, or when the watch is disposed of.</summary>
        public Task Lost => _ended.Task;

        public void Dispose() => _ended.TrySetResult();
    }
}
