using Orleans.Raft.TestingHost;

namespace Orleans.TestingHost;

/// <summary>Lets a test skip time.</summary>
public static class OrleansRaftTestClockExtensions
{
    /// <summary>
    /// Moves the time forward for times to live, expiring states, reminders, leases, the names of calls and the silos'
    /// <see cref="TimeProvider"/>. Returns when the rows and states have expired, the grains have handled their
    /// reminders, and no staged call waits. Timers and timeouts keep real time.
    /// </summary>
    /// <param name="time">With zero, this only waits for the staged calls.</param>
    /// <remarks>If a grain throws in a reminder's tick, this throws that exception, and the time stays at that tick.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The silos have their own <see cref="TimeProvider"/>.</exception>
    /// <exception cref="TimeoutException">A group has no majority, or a staged call keeps failing.</exception>
    public static Task AdvanceTimeAsync(this InProcessTestCluster cluster, TimeSpan time)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return new TimeAdvance(cluster.GetActiveSilos().Select(silo => silo.ServiceProvider)).RunAsync(time, default);
    }

    /// <inheritdoc cref="AdvanceTimeAsync(InProcessTestCluster, TimeSpan)"/>
    public static Task AdvanceTimeAsync(this TestCluster cluster, TimeSpan time)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        IEnumerable<InProcessSiloHandle> silos = cluster.GetActiveSilos().OfType<InProcessSiloHandle>();
        return new TimeAdvance(silos.Select(silo => silo.ServiceProvider)).RunAsync(time, default);
    }

    /// <inheritdoc cref="AdvanceTimeAsync(InProcessTestCluster, TimeSpan)"/>
    /// <param name="application">The services of a web application that has <c>IsolateOrleansRaft</c>.</param>
    public static Task AdvanceTimeAsync(this IServiceProvider application, TimeSpan time)
    {
        ArgumentNullException.ThrowIfNull(application);
        return new TimeAdvance([application]).RunAsync(time, default);
    }
}
