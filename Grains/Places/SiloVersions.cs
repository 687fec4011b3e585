using Orleans.Metadata;

namespace Orleans.Raft.Grains;

/// <summary>
/// Tells whether a silo of version 0.1.0 is up. The controller cannot tell by itself, because only nodes report to it.
/// A silo that hosts no node matters too: it can be assigned a slot at any time, and must then be able to read the
/// slot's data.
/// </summary>
internal sealed class SiloVersions(IClusterManifestProvider manifests, SiloAddresses silos)
{
    // An application's class may have the type "kv" instead.
    private const string KvGrainClass = "Orleans.Raft.Grains.KvGrain";

    private static readonly GrainType s_kvGrain = GrainType.Create("kv");

    /// <summary>A silo whose manifest has not arrived yet counts as older.</summary>
    public bool HasOlderSilo() => silos.Active.Values.Any(silo =>
        !manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest)
        || (GrainTypeCheck.ClassOf(manifest, s_kvGrain) == KvGrainClass
            && !manifest.Grains[s_kvGrain].Properties.ContainsKey(KnowsVersionsAttribute.Property)));
}

/// <summary>Marks a grain class in the manifest that Orleans shows to other silos. Silos of 0.1.0 lack the
/// attribute.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class KnowsVersionsAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    public const string Property = "orleans-raft-level";

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        properties[Property] = "1";
}
