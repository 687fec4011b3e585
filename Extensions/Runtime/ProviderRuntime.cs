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
}
