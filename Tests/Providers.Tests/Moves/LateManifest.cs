using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A silo's services, in which another silo's manifest arrives only when somebody waits for it. That manifest
/// then shows none of the store's providers.</summary>
/// <param name="arrives">If false, a minute passes instead.</param>
internal sealed class LateManifest(IServiceProvider silo, SiloAddress late, bool arrives)
    : IKeyedServiceProvider, IClusterManifestProvider
{
    private readonly IClusterManifestProvider _real = silo.GetRequiredService<IClusterManifestProvider>();
    private readonly VirtualTime _time = new();

    public ClusterManifest Current => new(_real.Current.Version, _real.Current.Silos.Remove(late));

    public IAsyncEnumerable<ClusterManifest> Updates => UpdateAsync();

    public GrainManifest LocalGrainManifest => _real.LocalGrainManifest;

    public object? GetService(Type serviceType) =>
        serviceType == typeof(IClusterManifestProvider) ? this
        : serviceType == typeof(ProviderRuntime) ? ProviderRuntime.System with { Time = _time }
        : silo.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        silo.GetRequiredKeyedService(serviceType, serviceKey);

    private async IAsyncEnumerable<ClusterManifest> UpdateAsync(
        [EnumeratorCancellation] CancellationToken token = default)
    {
        yield return Current;
        if (!arrives) _time.Advance(TimeSpan.FromMinutes(1));
        token.ThrowIfCancellationRequested();
        yield return new(Current.Version, Current.Silos.Add(late, new([], [])));
    }
}
