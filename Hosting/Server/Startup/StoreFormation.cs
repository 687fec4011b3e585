using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Decides whether a silo forms a new store or joins one. When in doubt it joins: waiting for a store that does not
/// exist loses nothing, while a second store would hide the data of the first.
/// </summary>
/// <param name="seeds">Null with another kind of clustering.</param>
internal sealed class StoreFormation(IOptions<OrleansRaftSiloOptions> options, SiloFolder folder,
    Late<RenameCheck> renames, Late<IClusterManifestProvider> manifests, Late<SiloAddresses> addresses,
    ILocalSiloDetails silo, IClusterMembershipService membership, SeedGroup? seeds = null, SeedEpoch? epoch = null)
{
    /// <summary>Whether the start goes on without the store, so that an operator can reach the gateway.</summary>
    public bool IsRecovering => folder.HasStore && options.Value.Recovering;

    /// <summary>Every provider adds the check of the service id, and needs the store at once.</summary>
    public bool MayBeLate => options.Value is { NodeNames: not null, RestoreFrom: null, Follow: null }
        && renames.OrNull is null;

    /// <summary>
    /// Whether the store is being deployed to a running cluster, and a silo of <c>Nodes</c> lacks it. The start must
    /// not wait then, because a platform replaces the next silo only when this one has started.
    /// </summary>
    public bool IsLate(SiloNodes nodes)
    {
        if (!MayBeLate || folder.HasStore || nodes.FormedStore is not null) return false;
        ClusterManifest cluster = manifests.Value.Current;
        bool isBeingDeployed = cluster.Silos.Values.Any(StoreManifest.LacksStore);
        return isBeingDeployed && nodes.Options.Nodes.Any(node => node.Value != silo.Name && !RunsStore(node.Value));

        bool RunsStore(string name) => addresses.Value.Find(name) is { } address
            && cluster.Silos.TryGetValue(address, out GrainManifest? manifest)
            && !StoreManifest.LacksStore(manifest);
    }

    /// <summary>Must be called after the silo has written its row and has reached all active silos. If two silos start
    /// together, at least one of them then sees the other.</summary>
    public async Task PlanAsync(OrleansRaftOptions store)
    {
        ClusterMember[] members = [.. membership.CurrentSnapshot.Members.Values];
        if (members.FirstOrDefault(other => other.Status == SiloStatus.Active && other.Name == silo.Name
            && !other.SiloAddress.Endpoint.Equals(silo.SiloAddress.Endpoint)) is { } twin)
            throw OrleansRaftSiloOptions.Refuse("Name", silo.Name,
                $"unique, but the silo at {twin.SiloAddress.Endpoint} has that name");
        string[]? named = options.Value.NodeNames
            ?? (store.Nodes.Count > 0 ? [.. store.Nodes.Select(node => node.Value)] : null);
        string[] others = [.. members.Select(member => member.Name).Concat(named ?? [])
            .Concat((seeds?.Links.Members ?? []).Select(seed => SeedNames.SiloOf(seed.Node)))
            .Where(name => !string.IsNullOrEmpty(name) && name != silo.Name).Distinct()];
        IReadOnlyList<string> founders = named ?? seeds?.Founders ?? (others.Length == 0 ? [silo.Name] : []);

        // A later epoch means that the seeds were lost. The store has formed before that.
        bool hasFormedBefore = folder.HasStore || epoch?.Number > 0;
        store.Joins = hasFormedBefore || !founders.Contains(silo.Name);
        if (store.Joins && others.Length == 0 && !HasStoreFiles())
            throw new FormationException($"{folder.StoreDirectory} holds no store, and no other silo is known that has "
                + "one. Put the folder back, or delete the whole data directory to begin with an empty store.");
        store.Nodes = [.. (store.Joins ? others : founders).Select(name => new NodeName(name))];
        await folder.RememberAsync(silo.Name);
    }

    public Task RememberFormedAsync() => folder.HasStore
        ? Task.CompletedTask
        : folder.RememberAsync(silo.Name, memory => memory with { HasStore = true, IsUnserved = true });

    public Task RememberServedAsync() => folder is { HasStore: true, HasServed: false }
        ? folder.RememberAsync(silo.Name, memory => memory with { IsUnserved = false })
        : Task.CompletedTask;

    private bool HasStoreFiles() => Directory.Exists(folder.StoreDirectory)
        && Directory.EnumerateFiles(folder.StoreDirectory)
            .Any(file => !Storage.SystemFiles.Contains(Path.GetFileName(file)));
}
