using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Orleans.Raft.Grains;

/// <summary>
/// Refuses to start a silo if one of the store's grain types means the store's class on one silo and an application's
/// class on another. Orleans would send calls for either class to both.
/// </summary>
internal sealed class GrainTypeCheck(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly (GrainType Type, string Class)[] s_grains =
    [
        .. from type in typeof(GrainTypeCheck).Assembly.GetTypes()
           where type.IsAssignableTo(typeof(Grain))
           select (type.GetCustomAttribute<StoreGrainAttribute>()!.UsualType, type.FullName!),
    ];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("OrleansRaft.GrainTypes", ServiceLifecycleStage.BecomeActive - 1, CheckAsync);

    /// <summary>The class that a grain type stands for on a silo; null if the silo does not have the type.</summary>
    public static string? ClassOf(GrainManifest manifest, GrainType type) => manifest.Grains.GetValueOrDefault(type)
        ?.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.FullTypeName);

    private async Task CheckAsync(CancellationToken token)
    {
        var manifests = services.GetRequiredService<IClusterManifestProvider>();
        var silos = services.GetRequiredService<SiloAddresses>();
        GrainManifest own = manifests.LocalGrainManifest;
        // Orleans began to fetch the manifests several stages ago. Only a silo with a clash waits for late ones, so
        // that a silo which does not answer delays no other start.
        if (s_grains.Any(grain => ClassOf(own, grain.Type) != grain.Class))
        {
            await services.GetRequiredService<ManifestArrival>()
                .TryWaitAsync(all => silos.Active.Values.All(all.Silos.ContainsKey), token);
        }
        foreach ((SiloAddress silo, GrainManifest other) in manifests.Current.Silos)
        {
            foreach ((GrainType type, string storeClass) in s_grains)
            {
                if (ClassOf(own, type) is not { } here || ClassOf(other, type) is not { } there) continue;
                if ((here == storeClass) == (there == storeClass)) continue;
                throw new OrleansConfigurationException(
                    $"The grain type '{type}' is the class {here} on this silo, but {there} on the silo at "
                    + $"{silo.Endpoint}. Give {(here == storeClass ? there : here)} another type with the attribute "
                    + $"[GrainType(\"my-{type}\")], or stop all silos and start them with the same grain classes.");
            }
        }
    }
}
