using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Refuses to activate the application's grains while the store is closed, also those that have no state.</summary>
internal sealed class ClosedActivations(IStoreHost host, GrainClassMap classes) : IConfigureGrainTypeComponents
{
    private const string WhyPaused = "a silo stops, and the store loses its majority";

    private readonly ConcurrentDictionary<IGrainContext, bool> _active = new(ReferenceEqualityComparer.Instance);
    private readonly GrainPauses _pauses = new();
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private readonly Lock _pausing = new();
    private Task _paused = Task.CompletedTask;
    private volatile string? _whyEnded;

    public string? WhyRefused => host.Gate.WhyClosed ?? _whyEnded ?? (_pauses.IsPaused(Now) ? WhyPaused : null);

    /// <summary>How many of the application's grains are active.</summary>
    public int Count => _active.Count;

    private TimeSpan Now => TimeProvider.System.GetElapsedTime(_began);

    /// <summary>An activation would otherwise answer from its memory and get its reminders, beside its twin in the other cluster.</summary>
    public Task DeactivateAllAsync(string reason)
    {
        _whyEnded = reason;
        return DeactivateAsync(reason);
    }

    /// <summary>Deactivates the application's grains before a pause. They can still call others, because none is refused.</summary>
    public Task DeactivateActiveAsync() => DeactivateAsync(WhyPaused);

    /// <summary>Deactivates the application's grains, and refuses new ones for a time. See <see cref="GrainPauses"/>.</summary>
    /// <returns>Completes when the grains are gone.</returns>
    public Task PauseAsync(SiloAddress stopping, TimeSpan duration)
    {
        lock (_pausing) return _pauses.Note(stopping, duration, Now) ? _paused = DeactivateAsync(WhyPaused) : _paused;
    }

    public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared)
    {
        if (!classes.TryGetGrainClass(grainType, out Type? type) || !IsOfApplication(type)) return;
        shared.SetComponent<IGrainActivator>(new Guarded(shared.GetComponent<IGrainActivator>()!, this, _active));
    }

    /// <summary>A grain whose class only other silos have counts too.</summary>
    public bool IsOfApplication(GrainId grain) => !grain.IsClient() && !grain.IsSystemTarget()
        && (!classes.TryGetGrainClass(grain.Type, out Type? type) || IsOfApplication(type));

    private Task DeactivateAsync(string reason)
    {
        ICollection<IGrainContext> active = _active.Keys;
        foreach (IGrainContext context in active) context.Deactivate(new DeactivationReason(DeactivationReasonCode.ShuttingDown, reason));
        return Task.WhenAll(active.Select(context => context.Deactivated));
    }

    private static bool IsOfApplication(Type grain) => grain.Assembly != typeof(SiloNodes).Assembly
        && grain.Assembly != typeof(ClosedActivations).Assembly && grain.Assembly != typeof(SiloLifecycleSubject).Assembly;

    private sealed class Guarded(IGrainActivator inner, ClosedActivations owner, ConcurrentDictionary<IGrainContext, bool> active)
        : IGrainActivator
    {
        public object CreateInstance(IGrainContext context)
        {
            // In this order, an activation that begins while the store closes is either refused or deactivated.
            active[context] = true;
            try
            {
                return owner.WhyRefused is { } why
                    ? throw new UnavailableException($"The grain {context.GrainId} is not activated: {why}.")
                    : inner.CreateInstance(context);
            }
            catch
            {
                active.TryRemove(context, out _);
                throw;
            }
        }

        public ValueTask DisposeInstance(IGrainContext context, object instance)
        {
            active.TryRemove(context, out _);
            return inner.DisposeInstance(context, instance);
        }
    }
}
