using Orleans.Metadata;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// What a silo tells the others about itself. Orleans' manifest has properties only for grain classes, so they are
/// those of one class that every silo has.
/// </summary>
internal static class SiloProperties
{
    private const string Carrier = "Orleans.Raft.Grains.KvGrain";

    public static bool AreOn(Type grainClass) => grainClass.FullName == Carrier;

    /// <summary>Null if the silo lacks the property.</summary>
    public static string? Read(GrainManifest manifest, string name) => manifest.Grains.Keys
        .Where(type => GrainTypeCheck.ClassOf(manifest, type) == Carrier)
        .Select(type => manifest.Grains[type].Properties.GetValueOrDefault(name)).FirstOrDefault();
}
