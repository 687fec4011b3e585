using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A silo's services, in which another silo's manifest arrives only when somebody waits for it. That manifest
/// then shows none of the store's providers.</summary>
internal sealed class LateManifest(IServiceProvider silo, SiloAddress late)
    : IKeyedServiceProvider, IClusterManifestProvider
{
    private readonly IClusterManifestProvider _real = silo.GetRequiredService<IClusterManifestProvider>();

    public ClusterManifest Current => new(_real.Current.Version, _real.Current.Silos.Remove(late));

    public IAsyncEnumerable<ClusterManifest> Updates =>
        new[] { Current, new(Current.Version, Current.Silos.Add(late, new([], []))) }.ToAsyncEnumerable();

    public GrainManifest LocalGrainManifest => _real.LocalGrainManifest;

    public object? GetService(Type serviceType) =>
        serviceType == typeof(IClusterManifestProvider) ? this : silo.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetRequiredKeyedService(serviceType, serviceKey);
}
