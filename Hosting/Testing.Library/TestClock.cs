using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.TestingHost;

/// <summary>
/// The time of day of one test cluster: real time, plus what the test has skipped. Timers and timestamps stay real, so
/// no timeout ends early. Thread-safe.
/// </summary>
internal sealed class TestClock : TimeProvider
{
    /// <summary>The parts of Orleans that would take a jump of the time for a failure, or for idleness.</summary>
    private static readonly string[] s_realAreas =
    [
        TimeProviderNames.Messaging, TimeProviderNames.SystemTimers, TimeProviderNames.Membership,
        TimeProviderNames.ActivationManagement, TimeProviderNames.GrainDirectory,
    ];

    private static readonly ConcurrentDictionary<string, TestClock> s_clocks = [];

    private long _skippedTicks;

    /// <summary>The clock that all silos with this root directory share, also after a restart.</summary>
    public static TestClock Of(string root) => s_clocks.GetOrAdd(root, _ => new TestClock());

    public static void Forget(string root) => s_clocks.TryRemove(root, out _);

    /// <summary>Makes this the clock of a silo's grains and providers, unless the application has its own.</summary>
    public void AddTo(IServiceCollection services)
    {
        ServiceDescriptor? present =
            services.LastOrDefault(service => service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService);
        if (present is not null && present.ImplementationInstance != System) return;
        services.AddSingleton<TimeProvider>(this);
        foreach (string area in s_realAreas) services.TryAddKeyedSingleton(area, System);
        ServiceDescriptor? runtime = services.LastOrDefault(service => service.ServiceType == typeof(ProviderRuntime));
        if (runtime is null || ReferenceEquals(runtime.ImplementationInstance, ProviderRuntime.System))
            services.AddSingleton(ProviderRuntime.System with { Time = this });
    }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Interlocked.Read(ref _skippedTicks));

    public void Skip(TimeSpan time) => Interlocked.Add(ref _skippedTicks, time.Ticks);
}
