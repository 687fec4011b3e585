using System.Globalization;
using Orleans.Metadata;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Tells which feature level each silo knows, by the manifests that Orleans fetches from active silos. The controller
/// cannot tell by itself, because only nodes report to it. A silo without a node matters too: its grains use the
/// providers' rows, and it can be assigned a slot at any time. Thread-safe.
/// </summary>
internal sealed class SiloVersions(
    IClusterManifestProvider manifests, SiloAddresses silos, IClusterMembershipService membership)
{
    private readonly Lock _lock = new();
    private volatile Known? _known;

    /// <summary>The levels of the silos that are not dead, as far as their manifests have arrived.</summary>
    public IReadOnlyDictionary<SiloAddress, int> Levels => Current().Levels;

    /// <summary>The feature level that all silos know.</summary>
    /// <param name="unknown">The level of a silo whose manifest has not arrived.</param>
    public int FindLowestLevel(int unknown = 0) => silos.Active.Values
        .Select(silo => Levels.GetValueOrDefault(silo, unknown)).Append(KnowsVersionsAttribute.Level).Min();

    /// <summary>The names of the active silos that are known not to support a level.</summary>
    public string[] FindSilosBelow(int level) =>
    [
        .. silos.Active.Where(silo => Levels.GetValueOrDefault(silo.Value, level) < level).Select(silo => silo.Key)
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>Whether a call comes from a silo's own code, not from a grain or a client.</summary>
    public static bool IsSilo(GrainId sender) => sender.IsClient() && sender.Key.AsSpan().StartsWith("hosted-"u8);

    /// <summary>The level of the silo that has sent a call; null if its manifest has not arrived.</summary>
    public int? LevelOf(GrainId sender) => Current().BySender.TryGetValue(sender.Key, out int level) ? level : null;

    private Known Current()
    {
        ClusterManifest cluster = manifests.Current;
        if (_known is { } known && known.Version == cluster.Version) return known;
        lock (_lock)
        {
            // Orleans drops the manifest of a silo that is stopping, while its grains still write their states.
            ClusterMembershipSnapshot members = membership.CurrentSnapshot;
            var levels = (_known?.Levels ?? []).Where(silo => members.GetSiloStatus(silo.Key) != SiloStatus.Dead)
                .ToDictionary();
            foreach ((SiloAddress silo, GrainManifest manifest) in cluster.Silos)
                if (!levels.ContainsKey(silo)) levels[silo] = LevelOf(manifest);
            return _known = new Known(cluster.Version, levels,
                levels.ToDictionary(silo => IdSpan.Create($"hosted-{silo.Key.ToParsableString()}"), silo => silo.Value));
        }
    }

    /// <summary>Null if the silo does not use the store at all.</summary>
    public static GrainProperties? FindKvGrain(GrainManifest manifest) =>
        manifest.Grains.FirstOrDefault(grain => GrainTypeCheck.ClassOf(manifest, grain.Key) == KvGrainReferences.GrainClass).Value;

    /// <summary>A silo without the store sets no limit.</summary>
    private static int LevelOf(GrainManifest manifest) => FindKvGrain(manifest) is { } grain
        ? int.Parse(grain.Properties.GetValueOrDefault(KnowsVersionsAttribute.Property, "0"), CultureInfo.InvariantCulture)
        : int.MaxValue;

    private sealed record Known(
        MajorMinorVersion Version, Dictionary<SiloAddress, int> Levels, Dictionary<IdSpan, int> BySender);
}

/// <summary>Marks a grain class in the manifest that Orleans shows to other silos.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class KnowsVersionsAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    public const string Property = "orleans-raft-level";

    /// <summary>The highest feature level that this program knows.</summary>
    public const int Level = FeatureLevel.Release090;

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        properties[Property] = Level.ToString(CultureInfo.InvariantCulture);
}
