using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A silo's services, which lack the manifests of some other silos.</summary>
/// <param name="arriving">The silo whose manifest arrives once somebody waits for it. That manifest shows none of the
/// store's providers.</param>
internal sealed class LateManifest(IServiceProvider silo, SiloAddress[] missing, SiloAddress? arriving)
    : IKeyedServiceProvider, IClusterManifestProvider
{
    private readonly IClusterManifestProvider _real = silo.GetRequiredService<IClusterManifestProvider>();

    public ClusterManifest Current
    {
        get => field ??= new(_real.Current.Version, _real.Current.Silos.RemoveRange(missing));
        private set;
    }

    public IAsyncEnumerable<ClusterManifest> Updates
    {
        get
        {
            if (arriving is not null) Current = new(Current.Version, Current.Silos.SetItem(arriving, new([], [])));
            return new[] { Current }.ToAsyncEnumerable();
        }
    }

    public GrainManifest LocalGrainManifest => _real.LocalGrainManifest;

    public object? GetService(Type serviceType) =>
        serviceType == typeof(IClusterManifestProvider) ? this
        : serviceType == typeof(Grains.ManifestArrival) ? ActivatorUtilities.CreateInstance(this, serviceType)
        : silo.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetRequiredKeyedService(serviceType, serviceKey);
}
