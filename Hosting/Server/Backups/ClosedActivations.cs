using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Refuses to activate the application's grains while the store is closed, also those that have no state.</summary>
/// <remarks>
/// A last save leaves Orleans' own grains alone. Some of them are the only copy of their data, such as those of its
/// memory storage, and the application's grains may need them to save.
/// </remarks>
internal sealed class ClosedActivations(IStoreHost host, GrainClassMap classes) : IConfigureGrainTypeComponents
{
    private const string WhyPaused = "a silo stops, and the store loses its majority";

    /// <summary>Each activation, and whether it is one of Orleans' own grains.</summary>
    private readonly ConcurrentDictionary<IGrainContext, bool> _active = new(new ByGrainId());
    private readonly GrainPauses _pauses = new();
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private readonly Lock _pausing = new();
    private Task _paused = Task.CompletedTask;
    private volatile string? _whyEnded;
    private volatile string? _whyStopping;

    public string? WhyRefused => WhyClosed ?? _whyStopping ?? (_pauses.IsPaused(Now) ? WhyPaused : null);

    /// <summary>How many of the application's grains are active.</summary>
    public int Count => _active.Count(grain => !grain.Value);

    private string? WhyClosed => host.Gate.WhyClosed ?? _whyEnded;

    private TimeSpan Now => TimeProvider.System.GetElapsedTime(_began);

    /// <summary>An activation would otherwise answer from its memory and get its reminders, beside its twin in the other cluster.</summary>
    public Task DeactivateAllAsync(string reason)
    {
        _whyEnded = reason;
        return DeactivateAsync(_active.Keys, reason);
    }

    /// <summary>Deactivates a grain that is active here. Its next call gets a new activation.</summary>
    public void Deactivate(GrainId grain, string reason)
    {
        // A stateless worker has several activations.
        var search = new Search(grain, []);
        var lookup = _active.GetAlternateLookup<Search>();
        while (lookup.TryGetValue(search, out IGrainContext? context, out _))
        {
            search.Found.Add(context);
            context.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationRequested, reason));
        }
    }

    /// <summary>Deactivates the application's grains for good, because this silo stops.</summary>
    public Task DeactivateForStopAsync() => DeactivateAsync(_whyStopping = "this silo stops");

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
        bool isOfOrleans = type.Assembly.IsDefined(typeof(FrameworkPartAttribute), inherit: false);
        shared.SetComponent<IGrainActivator>(new Guarded(shared.GetComponent<IGrainActivator>()!, this, isOfOrleans));
    }

    /// <summary>A grain whose class only other silos have counts too.</summary>
    public bool IsOfApplication(GrainId grain) => !grain.IsClient() && !grain.IsSystemTarget()
        && (!classes.TryGetGrainClass(grain.Type, out Type? type) || IsOfApplication(type));

    private Task DeactivateAsync(string reason) =>
        DeactivateAsync([.. _active.ToArray().Where(grain => !grain.Value).Select(grain => grain.Key)], reason);

    private static Task DeactivateAsync(ICollection<IGrainContext> active, string reason)
    {
        foreach (IGrainContext context in active) context.Deactivate(new DeactivationReason(DeactivationReasonCode.ShuttingDown, reason));
        return Task.WhenAll(active.Select(context => context.Deactivated));
    }

    private static bool IsOfApplication(Type grain) => grain.Assembly != typeof(SiloNodes).Assembly
        && grain.Assembly != typeof(ClosedActivations).Assembly && grain.Assembly != typeof(SiloLifecycleSubject).Assembly;

    /// <summary>Stands for a grain's activations, apart from those that have been found.</summary>
    private sealed record Search(GrainId Grain, List<IGrainContext> Found);

    /// <summary>Tells activations apart by their identity, and lets them be found by their grain's id.</summary>
    private sealed class ByGrainId : IEqualityComparer<IGrainContext>, IAlternateEqualityComparer<Search, IGrainContext>
    {
        public bool Equals(IGrainContext? x, IGrainContext? y) => ReferenceEquals(x, y);

        public bool Equals(Search alternate, IGrainContext other) =>
            other.GrainId == alternate.Grain && !alternate.Found.Contains(other, this);

        public int GetHashCode(IGrainContext obj) => obj.GrainId.GetHashCode();

        public int GetHashCode(Search alternate) => alternate.Grain.GetHashCode();

        public IGrainContext Create(Search alternate) => throw new NotSupportedException("A search adds nothing.");
    }

    private sealed class Guarded(IGrainActivator inner, ClosedActivations owner, bool isOfOrleans) : IGrainActivator
    {
        public object CreateInstance(IGrainContext context)
        {
            // In this order, an activation that begins while the store closes is either refused or deactivated.
            owner._active[context] = isOfOrleans;
            try
            {
                return (isOfOrleans ? owner.WhyClosed : owner.WhyRefused) is { } why
                    ? throw new UnavailableException($"The grain {context.GrainId} is not activated: {why}.")
                    : inner.CreateInstance(context);
            }
            catch
            {
                owner._active.TryRemove(context, out _);
                throw;
            }
        }

        public ValueTask DisposeInstance(IGrainContext context, object instance)
        {
            owner._active.TryRemove(context, out _);
            return inner.DisposeInstance(context, instance);
        }
    }
}
