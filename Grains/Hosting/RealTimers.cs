using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;
using Orleans.Timers;

namespace Orleans.Raft.Grains;

/// <summary>
/// Makes grain timers that keep real time. Orleans' own follow the grains' clock, which a test may have stopped, and
/// then no replica would ever tick.
/// </summary>
internal sealed class RealTimers(IServiceProvider services)
{
    private static readonly OrleansTie s_registry = new("Orleans.Timers.TimerRegistry, Orleans.Runtime",
        WithoutIt: "the store stands still while a test has stopped the grains' clock");

    private readonly ITimerRegistry _timers = HasOtherClock(services) && s_registry.Member is Type registry
        ? (ITimerRegistry)ActivatorUtilities.CreateInstance(services, registry, TimeProvider.System)
        : services.GetRequiredService<ITimerRegistry>();

    public static void AddTo(IServiceCollection services) =>
        services.AddSingleton<RealTimers>().AddSingleton(OrleansTie.CheckOf([s_registry]));

    /// <summary>Starts a timer that interleaves with the grain's calls.</summary>
    public IGrainTimer Start(
        IGrainContext grain, Func<CancellationToken, Task> tick, TimeSpan dueTime, TimeSpan period) =>
        _timers.RegisterGrainTimer(grain, static (callback, token) => callback(token), tick,
            new GrainTimerCreationOptions(dueTime, period) { Interleave = true });

    private static bool HasOtherClock(IServiceProvider services) =>
        services.GetKeyedService<TimeProvider>(TimeProviderNames.Grains) != TimeProvider.System;
}
