using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Server;

/// <summary>
/// Reports the startup progress of this silo's part of the store, and what the startup is waiting for.
/// </summary>
internal sealed class StoreProgress(SiloNodes nodes, Router router, SiloAddresses silos, SiloNetwork network)
{
    /// <summary>Under load a follower is always a little behind. It counts as caught up if it needs at most this long
    /// to apply the entries that its leader had committed.</summary>
    private static readonly TimeSpan AllowedLag = TimeSpan.FromMilliseconds(500);

    public SiloNodes Nodes => nodes;

    public Router Router => router;

    /// <summary>
    /// Whether the store cannot serve on this silo until more silos are started. Always false with slots, because any
    /// silo can host them.
    /// </summary>
    public bool NeedsAbsentSilos
    {
        get
        {
            // A silo that is not active itself may not have read the membership table yet.
            if (nodes.Options.Slots is not null || nodes.IsLeaving || nodes.Hosted is not [{ Store: { } store } node]
                || !IsUp(node.Name)) return false;
            if (node.FormedStore is not null)
                return store.Replicas.Any(one => !store.HasWorkingLeader(one) && !one.Descriptor.HasMajority(IsUp));
            if (store.Storage.Formation is { } record)
                return LacksMajority([.. FormationRecord.Decode(record).Members.Select(member => member.Name)]);
            return nodes.Options.Joins ? !nodes.Options.Nodes.Any(IsUp) : !nodes.Options.Nodes.All(IsUp);
        }
    }

    /// <summary>Names a group whose replica here does not vote yet or lacks committed entries; null if there is
    /// none.</summary>
    public async Task<string?> WhyBehindAsync()
    {
        StoreNode[] stores = [.. nodes.Hosted.Select(node => node.FormedStore).OfType<StoreNode>()];
        if (stores.Length == 0) return null;
        SiloViewMessage?[] views = await Task.WhenAll(stores[0].Formation.Members.Select(async member =>
            nodes.Find(member.Name)?.View() ?? await network.GetViewAsync(member.Name)));
        Dictionary<GroupId, PeerInfo> leaders = views.SelectMany(view => view?.Peers ?? [])
            .Where(peer => peer.Role == ReplicaPhase.Leader.Name)
            .OrderByDescending(peer => peer.Term).DistinctBy(peer => peer.Group)
            .ToDictionary(peer => new GroupId(peer.Group));
        if (FindProblem() is null) return null;
        await Task.Delay(AllowedLag);
        return FindProblem();

        string? FindProblem() => stores.SelectMany(store => Problems(store, leaders)).FirstOrDefault();
    }

    private static IEnumerable<string> Problems(StoreNode store, Dictionary<GroupId, PeerInfo> leaders)
    {
        foreach (GroupId group in store.OwnGroups.Except(leaders.Keys))
            yield return $"the leader of {group} has not answered";
        // The leaders also know of groups that were split off while this node was down.
        foreach ((GroupId group, PeerInfo leader) in leaders)
        {
            foreach (ReplicaPlacement place in GroupDescriptor.Decode(leader.Descriptor).Replicas)
            {
                if (place.Node != store.Name) continue;
                if (place.Role == ReplicaRole.Learner || store.Find(group) is not { } replica || replica.Id != place.Id
                    || replica.Status.Applied.Value < leader.Commit)
                    yield return $"{store.Name} is catching up with {group}";
            }
        }
    }

    private bool LacksMajority(NodeName[] voters) => voters.Length > 0 && 2 * voters.Count(IsUp) <= voters.Length;

    private bool IsUp(NodeName node) => silos.Find(node.Value) is not null;
}
