using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets a silo start before the store has formed, while the store is deployed to a running cluster. A platform replaces
/// the next silo only when this one has started, and the store needs all silos of <c>Nodes</c>.
/// </summary>
internal sealed class LateFormation(IServiceProvider services) : Job("formation", TimeSpan.FromSeconds(1))
{
    private volatile bool _isAwaited;

    /// <summary>Whether the silo has started without the store, and the store has not formed since.</summary>
    public bool IsAwaited => _isAwaited;

    /// <remarks>Every provider adds a check of the start. A silo with a provider needs the store at once.</remarks>
    public override bool IsNeeded =>
        services.GetOptions<OrleansRaftSiloOptions>() is { NodeNames: not null, RestoreFrom: null, Follow: null }
        && !services.GetRequiredService<IServiceProviderIsService>().IsService(typeof(IStartCheck));

    /// <summary>Whether the start goes on without the store, because an active silo does not have it yet.</summary>
    public bool TryDefer() => _isAwaited = IsNeeded && !services.GetRequiredService<SiloFolder>().HasStore
        && services.GetRequiredService<IClusterManifestProvider>().Current.Silos.Values.Any(StoreManifest.LacksStore)
        && !HaveAllOtherNodesTheStore();

    public override async Task RunAsync(CancellationToken token)
    {
        if (_isAwaited)
        {
            SiloNodes nodes = services.GetRequiredService<SiloNodes>();
            if (nodes.FormedStore is null)
                throw new JobWaitsException($"The store has not formed yet: {nodes.WhyNotReady}");
            await services.GetRequiredService<StoreFormation>().RememberFormedAsync();
            await nodes.Serving.WaitAsync(token);
        }
        (_isAwaited, HasEnded) = (false, true);
    }

    /// <summary>Then the store can form or serve now, and the silos that lack it may lack it for good.</summary>
    private bool HaveAllOtherNodesTheStore()
    {
        SiloNodes nodes = services.GetRequiredService<SiloNodes>();
        SiloAddresses silos = services.GetRequiredService<SiloAddresses>();
        ClusterManifest cluster = services.GetRequiredService<IClusterManifestProvider>().Current;
        return nodes.Options.Nodes.All(node => node.Value == nodes.SiloName || (silos.Find(node.Value) is { } address
            && cluster.Silos.TryGetValue(address, out GrainManifest? manifest) && !StoreManifest.LacksStore(manifest)));
    }
}
