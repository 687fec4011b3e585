using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>Waits for calls of the store in Data Protection's synchronous methods. Thread-safe.</summary>
/// <remarks>
/// While one request waits here, Data Protection blocks the thread of every other request. The call needs a thread of
/// the same pool, and so does the silo. So a wait gives up once the pool has stalled, which frees those threads.
/// </remarks>
internal sealed class BlockingCalls(ProviderRuntime runtime)
{
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromMilliseconds(250);

    private volatile Task _abandoned = Task.CompletedTask;
    private volatile bool _servesRequests;

    /// <summary>How long the pool may take to run a work item.</summary>
    public TimeSpan StallTime { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Before the host serves requests, a slow pool is no reason to give up.</summary>
    public void NoteServing() => _servesRequests = true;

    /// <exception cref="UnavailableException">The pool has stalled. The call may still take effect.</exception>
    public T Run<T>(Func<Task<T>> call)
    {
        if (!_abandoned.IsCompleted) throw Stalled();
        Task<T> running = runtime.Start(call);
        while (Task.WaitAny([running], ProbePeriod) < 0)
        {
            if (!_servesRequests || Task.WaitAny([running, StartProbe()], StallTime) >= 0) continue;
            _abandoned = running;
            throw Stalled();
        }
        return running.GetAwaiter().GetResult();
    }

    private static UnavailableException Stalled() => new("The keys of Data Protection are not ready, and too many "
        + "requests wait for them. The host continues to read or store them, so try again.");

    /// <summary>Queues an empty work item behind the requests.</summary>
    private Task StartProbe() =>
        Task.Factory.StartNew(() => { }, CancellationToken.None, TaskCreationOptions.PreferFairness, runtime.Scheduler);
}
