using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Tells which builds of an index's function the active silos run.</summary>
internal sealed class IndexBuilds(IClusterManifestProvider manifests, IClusterMembershipService membership)
{
    private static readonly GrainType Publisher = GrainType.Create(ExpiryRulesAttribute.GrainTypeName);
    private static readonly ConcurrentDictionary<Assembly, string> s_code = [];

    /// <summary>Names a function with all of the application's code that it may call. The name is stored.</summary>
    public static string NameOf(Delegate function, Type state) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join(' ',
            $"{function.Method.DeclaringType} {function.Method}",
            s_code.GetOrAdd(function.Method.Module.Assembly, CodeOf), s_code.GetOrAdd(state.Assembly, CodeOf)))), 0, 8);

    /// <param name="isCurrent">Whether a silo that has just joined must count, which takes a read.</param>
    /// <returns>Null if an active silo's manifest has not arrived.</returns>
    public async Task<string[]?> ListAsync(Type state, IndexShape shape, bool isCurrent, CancellationToken token)
    {
        if (isCurrent) await membership.Refresh(default, token);
        HashSet<string> builds = [];
        foreach (ClusterMember member in membership.CurrentSnapshot.Members.Values)
        {
            // A silo that shuts down still writes the states of its grains.
            if (member.Status is SiloStatus.Joining or SiloStatus.Dead) continue;
            // A manifest comes a moment after its silo.
            if (!manifests.Current.Silos.TryGetValue(member.SiloAddress, out GrainManifest? manifest)) return null;
            if (!manifest.Grains.TryGetValue(Publisher, out GrainProperties? shown)) continue;
            builds.UnionWith(new[] { shape.Class, ClassNames.AliasOf(state) }
                .Select(name => shown.Properties.GetValueOrDefault(IndexBuildsAttribute.PropertyOf(name, shape)))
                .OfType<string>());
        }
        return [.. builds];
    }

    private static string CodeOf(Assembly root)
    {
        List<Assembly> all = [root];
        for (int i = 0; i < all.Count; i++)
        {
            AssemblyLoadContext context = AssemblyLoadContext.GetLoadContext(all[i]) ?? AssemblyLoadContext.Default;
            // An assembly that is not deployed is never called.
            all.AddRange([.. all[i].GetReferencedAssemblies()
                .Where(name => name.Name?.Split('.')[0] is not ("System" or "Microsoft" or "Orleans" or "netstandard"))
                .Select(name => ApplicationCode.ResultOf(() => context.LoadFromAssemblyName(name)))
                .OfType<Assembly>().Except(all)]);
        }
        return string.Join(' ', all.Select(assembly => assembly.ManifestModule.ModuleVersionId).Order());
    }
}

/// <summary>Shows the builds of a silo's index functions to the others, in its manifest.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class IndexBuildsAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    /// <summary>Silos of 0.8.0 ignore the builds of a silo without this property.</summary>
    private const string Shown = "orleans-raft-index-builds";

    public static string PropertyOf(string stateClass, IndexShape index) =>
        $"{Shown} {stateClass} {index.Name} {(index.IsUnique ? "unique" : "plain")}";

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        properties[Shown] = "1";
        foreach (StateRules rules in services.GetServices<StateRules>())
        {
            foreach (IndexShape shape in rules.Shapes)
                properties[PropertyOf(ClassNames.AliasOf(rules.Class), shape)] = rules.BuildOf(shape)!;
        }
    }
}
