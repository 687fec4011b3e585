using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Grains;

/// <summary>Records why this silo must end. From then on, its liveness checks fail.</summary>
internal sealed class SiloEnd
{
    private string? _reason;

    /// <summary>Null while the silo may go on. The first reason is kept.</summary>
    public string? Reason => Volatile.Read(ref _reason);

    /// <summary>A second call does nothing.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(SiloEnd))) return;
        services.AddSingleton<SiloEnd>().AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SiloEndWatch>();
        // Only Orleans' own handler is wrapped. An application that has its own decides itself how its process ends.
        if (services.LastOrDefault(service => service.ServiceType == typeof(IFatalErrorHandler))
            is not { ImplementationType: { } handler } || handler.Assembly != typeof(IFatalErrorHandler).Assembly) return;
        services.AddSingleton<IFatalErrorHandler>(provider => new BoundedFatalErrorHandler(
            (IFatalErrorHandler)ActivatorUtilities.CreateInstance(provider, handler),
            provider.GetRequiredService<SiloEnd>(), ProcessExit.Schedule));
    }

    public void Record(string reason) => Interlocked.CompareExchange(ref _reason, reason, null);
}

/// <summary>Lets a part of the silo report the failures of its storage. A null item stands for one that works.</summary>
internal sealed record StorageFailures(Func<IEnumerable<Exception?>> Find);
