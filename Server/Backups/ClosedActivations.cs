using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Refuses to activate the application's grains while the store is closed, also those that have no state.</summary>
internal sealed class ClosedActivations(IStoreHost host, GrainClassMap classes) : IConfigureGrainTypeComponents
{
    private readonly ConcurrentDictionary<IGrainContext, bool> _active = new(ReferenceEqualityComparer.Instance);
    private volatile string? _whyEnded;

    public string? WhyRefused => host.Gate.WhyClosed ?? _whyEnded;

    /// <summary>An activation would otherwise answer from its memory and get its reminders, beside its twin in the other cluster.</summary>
    public Task DeactivateAllAsync(string reason)
    {
        _whyEnded = reason;
        ICollection<IGrainContext> active = _active.Keys;
        foreach (IGrainContext context in active) context.Deactivate(new DeactivationReason(DeactivationReasonCode.ShuttingDown, reason));
        return Task.WhenAll(active.Select(context => context.Deactivated));
    }

    public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared)
    {
        if (!classes.TryGetGrainClass(grainType, out Type? type) || !IsOfApplication(type)) return;
        shared.SetComponent<IGrainActivator>(new Guarded(shared.GetComponent<IGrainActivator>()!, this, _active));
    }

    /// <summary>A grain whose class only other silos have counts too.</summary>
    public bool IsOfApplication(GrainId grain) => !grain.IsClient() && !grain.IsSystemTarget()
        && (!classes.TryGetGrainClass(grain.Type, out Type? type) || IsOfApplication(type));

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
