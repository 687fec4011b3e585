using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Refuses to activate the application's grains while the store is closed, also those that have no state.</summary>
internal sealed class ClosedActivations(BackupSettings settings, IOptions<OrleansRaftOptions> options, GrainClassMap classes)
    : IConfigureGrainTypeComponents
{
    public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared)
    {
        if (!settings.MayClose || !classes.TryGetGrainClass(grainType, out Type? type)
            || type.Assembly == typeof(SiloNodes).Assembly || type.Assembly == typeof(ClosedActivations).Assembly
            || type.Assembly == typeof(SiloLifecycleSubject).Assembly)
            return;
        shared.SetComponent<IGrainActivator>(new Guarded(shared.GetComponent<IGrainActivator>()!, options.Value));
    }

    private sealed class Guarded(IGrainActivator inner, OrleansRaftOptions store) : IGrainActivator
    {
        public object CreateInstance(IGrainContext context) => store.WhyClosed is { } why
            ? throw new UnavailableException($"The grain {context.GrainId} is not activated: {why}.")
            : inner.CreateInstance(context);

        public ValueTask DisposeInstance(IGrainContext context, object instance) => inner.DisposeInstance(context, instance);
    }
}
