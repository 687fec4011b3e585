namespace Orleans.Raft.Extensions;

/// <summary>Lets one of several candidates lead. Another one takes over when the leader stops or dies.</summary>
public sealed class LeaderElection
{
    private readonly RaftLock _lock;

    internal LeaderElection(RaftLock leadership) => _lock = leadership;

    /// <summary>Returns the name of the candidate that leads now; null if none does.</summary>
    public Task<string?> GetLeaderAsync(CancellationToken cancellationToken = default) =>
        _lock.GetHolderAsync(cancellationToken);

    /// <summary>
    /// Waits until this candidate leads, runs the work, and resigns when the work returns or throws. If the leadership
    /// is lost first, the work is cancelled, and runs again when the candidate is elected again.
    /// </summary>
    /// <param name="candidate">The name under which others see this leader, such as its address.</param>
    /// <param name="lead">The leader's work. It gets the lock with its fencing token, and a token that is cancelled
    /// when it must stop.</param>
    /// <exception cref="OperationCanceledException">The caller cancelled; the candidate has resigned.</exception>
    public async Task RunAsync(string candidate, Func<RaftLockHandle, CancellationToken, Task> lead,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(candidate);
        ArgumentNullException.ThrowIfNull(lead);
        while (true)
        {
            await using RaftLockHandle handle =
                (await _lock.TryAcquireAsAsync(candidate, Timeout.InfiniteTimeSpan, cancellationToken))!;
            CancellationToken lost = handle.HandleLostToken;
            using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lost);
            try
            {
                await lead(handle, term.Token);
                if (!lost.IsCancellationRequested) return;
            }
            catch (OperationCanceledException) when (lost.IsCancellationRequested)
            {
                // The leadership was lost and the work has stopped. The candidate waits to be elected again.
            }
        }
    }
}
