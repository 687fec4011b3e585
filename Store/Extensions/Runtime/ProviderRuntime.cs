using Orleans.Raft.Core;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The providers' clock, scheduler and source of chance. They use no others, so that the simulator can replay them.
/// </summary>
/// <param name="Scheduler">Runs work that belongs to no single caller.</param>
/// <param name="NextRandom">Returns a number that is not negative. Thread-safe.</param>
internal sealed record ProviderRuntime(TimeProvider Time, TaskScheduler Scheduler, Func<long> NextRandom)
{
#pragma warning disable RS0030 // This is the one place that names them.
    public static ProviderRuntime System { get; } = new(TimeProvider.System, TaskScheduler.Default, Random.Shared.NextInt64)
    {
        MakeId = Guid.NewGuid,
    };
#pragma warning restore RS0030

    /// <summary>A deliberate bug for tests to find. Default none.</summary>
    public FaultPoints Faults { get; init; }

    public DateTimeOffset Now => Time.GetUtcNow();

    private Func<Guid>? MakeId { get; init; }

    public Guid NewId() => MakeId?.Invoke()
        ?? new Guid([.. BitConverter.GetBytes(NextRandom()), .. BitConverter.GetBytes(NextRandom())]);

    public Task DelayAsync(TimeSpan time, CancellationToken token) => Task.Delay(time, Time, token);

    /// <summary>Starts work outside the caller's scheduler, which may be that of a busy grain.</summary>
    public Task Start(Func<Task> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, Scheduler).Unwrap();

    /// <inheritdoc cref="Start(Func{Task})"/>
    public Task<T> Start<T>(Func<Task<T>> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, Scheduler).Unwrap();

    /// <summary>Makes a call for each item on <see cref="Scheduler"/>, and keeps so many under way.</summary>
#pragma warning disable RS0030 // It gets this scheduler.
    public Task ForEachAsync<T>(IEnumerable<T> items, int atOnce, Func<T, Task> call, CancellationToken token) =>
        Parallel.ForEachAsync(items,
            new ParallelOptions { MaxDegreeOfParallelism = atOnce, TaskScheduler = Scheduler, CancellationToken = token },
            async (item, _) => await call(item));
#pragma warning restore RS0030
}
