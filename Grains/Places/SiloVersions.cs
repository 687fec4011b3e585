using System.Globalization;
using Orleans.Metadata;

namespace Orleans.Raft.Grains;

/// <summary>
/// Tells whether a silo of an earlier version is up. The controller cannot tell by itself, because only nodes report to
/// it. A silo that hosts no node matters too: it can be assigned a slot at any time, and must then be able to read the
/// slot's data.
/// </summary>
internal sealed class SiloVersions(IClusterManifestProvider manifests, SiloAddresses silos)
{
    // An application's class may have the type "kv" instead.
    private const string KvGrainClass = "Orleans.Raft.Grains.KvGrain";

    private static readonly GrainType s_kvGrain = GrainType.Create("kv");

    /// <summary>The feature level that all silos know. A silo whose manifest has not arrived yet counts as 0.</summary>
    public int FindLowestLevel() => silos.Active.Values.Select(LevelOf).Append(KnowsVersionsAttribute.Level).Min();

    private int LevelOf(SiloAddress silo)
    {
        if (!manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest)) return 0;
        if (GrainTypeCheck.ClassOf(manifest, s_kvGrain) != KvGrainClass) return KnowsVersionsAttribute.Level;
        return manifest.Grains[s_kvGrain].Properties.TryGetValue(KnowsVersionsAttribute.Property, out string? level)
            ? int.Parse(level, CultureInfo.InvariantCulture)
            : 0;
    }
}

/// <summary>Marks a grain class in the manifest that Orleans shows to other silos. Silos of 0.1.0 lack the
/// attribute.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class KnowsVersionsAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    public const string Property = "orleans-raft-level";

    /// <summary>The highest feature level that this program knows.</summary>
    public const int Level = 2;

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        properties[Property] = Level.ToString(CultureInfo.InvariantCulture);
}
