using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// This silo's rules of expiry, for one sweep. A rule counts only while all silos that host its grains have it too.
/// During a deployment nobody can tell which of two rules is the corrected one.
/// </summary>
/// <remarks>
/// Two silos with the same build of a function may still differ in what it calls or captures. So only the silo that has
/// started last uses a function, which during a deployment is a new one.
/// </remarks>
internal sealed class SiloExpiryRules(SiloStates states, ILocalSiloDetails self, IClusterManifestProvider manifests,
    IClusterMembershipService membership) : IExpiryRules
{
    private static readonly GrainType Publisher = GrainType.Create(ExpiryRulesAttribute.GrainTypeName);

    private readonly ConcurrentDictionary<StateKind, Lazy<Task<Type?>>> _classes = [];

    /// <summary>Says for which states the silos have had different rules; null if there were none.</summary>
    public string? Difference { get; private set; }

    public async ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token)
    {
        Type? type = await _classes.GetOrAdd(kind, _ => new(() => states.Classes.FindAsync(kind, token).AsTask())).Value;
        StateRules? rules = type is not null && states.RulesOf(type) is { MayExpire: true } found ? found : null;
        // A silo that lacks the storage cannot tell which of its rules would apply.
        if (states.OptionsOf(kind) is null && states.AllRules.Any(any => any.MayExpire)) return null;
        return Agree(ProviderKeys.BytesOf(kind.Type) is [_, ..] bytes ? [new GrainType(bytes)] : [], rules)
            ? rules?.ExpiryOf(states.OptionsOf(kind)!) ?? ExpiryRule.Never
            : null;
    }

    public bool AgreeOn(StateRules rules) => Agree([.. states.Classes.GrainTypesOf(rules.Class)], rules);

    public Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token) => states.TryMirrorAsync(address, token);

    /// <summary>The sweep does not wait for the silos, because one that does not answer would hold it up.</summary>
    public async Task<Action> PrepareNoticeAsync(StateAddress address, CancellationToken token)
    {
        GrainId? grain = await states.FindGrainAsync(address, token);
        return () => states.DeactivateAsync(grain).Ignore();
    }

    private static bool Hosts(GrainManifest silo, GrainType[] types) => Array.Exists(types, type => silo.Grains.ContainsKey(
        GenericGrainType.TryParse(type, out GenericGrainType generic) ? generic.GetUnconstructedGrainType().GrainType : type));

    /// <param name="types">The silos that host one of these count, or all if none does.</param>
    /// <param name="rules">Null compares all rules, because another silo may know the class by another name.</param>
    private bool Agree(GrainType[] types, StateRules? rules)
    {
        (ClusterManifest cluster, GrainManifest own) = (manifests.Current, manifests.LocalGrainManifest);
        List<(SiloAddress Address, GrainManifest Manifest)> silos = [(self.SiloAddress, own)];
        foreach (ClusterMember member in membership.CurrentSnapshot.Members.Values)
        {
            if (member.Status != SiloStatus.Active) continue;
            // A manifest comes a moment after its silo.
            if (!cluster.Silos.TryGetValue(member.SiloAddress, out GrainManifest? other)) return false;
            if (other.Grains.ContainsKey(Publisher)) silos.Add((member.SiloAddress, other));
        }
        if (silos.Exists(silo => Hosts(silo.Manifest, types)))
        {
            if (!Hosts(own, types)) return false;
            silos.RemoveAll(silo => !Hosts(silo.Manifest, types));
        }
        string property = rules is null ? ExpiryRulesAttribute.All : ExpiryRulesAttribute.PropertyOf(rules);
        if (silos.DistinctBy(silo => silo.Manifest.Grains[Publisher].Properties.GetValueOrDefault(property)).Count() == 1)
            return rules is not { FixedLife: null } || silos.Max(silo => silo.Address.Generation) == self.SiloAddress.Generation;
        Difference = "The silos have different rules of expiry, or different builds of them. The states of "
            + $"{(object?)rules?.Class ?? string.Join(", ", types)} do not expire until all silos are alike.";
        return false;
    }
}

/// <summary>Shows a silo's rules of expiry to the others, in its manifest.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ExpiryRulesAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    /// <summary>The grain type that has this attribute.</summary>
    public const string GrainTypeName = "orleans-raft-states";

    public const string All = "orleans-raft-expiry";

    private const string DeactivatesOutdated = "orleans-raft-deactivates-outdated";

    /// <summary>Whether a silo can be told to deactivate a grain whose state has expired.</summary>
    public static bool Deactivates(GrainManifest silo) =>
        silo.Grains.GetValueOrDefault(GrainType.Create(GrainTypeName))
            ?.Properties.ContainsKey(DeactivatesOutdated) == true;

    public static string PropertyOf(StateRules rules) => $"{All} {ClassNames.AliasOf(rules.Class)}";

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(IOutdatedGrains)) == true)
            properties[DeactivatesOutdated] = "true";
        StateRules[] expiring = [.. services.GetServices<StateRules>().Where(rules => rules.MayExpire)];
        foreach (StateRules rules in expiring) properties[PropertyOf(rules)] = rules.ExpiryId!;
        properties[All] = string.Join(' ', expiring.Select(rules => $"{PropertyOf(rules)}={rules.ExpiryId}")
            .Order(StringComparer.Ordinal));
    }
}
