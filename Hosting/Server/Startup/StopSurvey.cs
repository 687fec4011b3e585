using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Server;

/// <summary>Finds out what this silo's stop would mean now. It asks the others, because Orleans lists a killed silo for a while.</summary>
internal sealed class StopSurvey(SiloNodes nodes, SiloAddresses silos, Departures departures)
{
    /// <summary>The shipped manifests give a pod 90 s for this wait and its stop.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(55);

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AskPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>Null if the silo has no node of its own. Any silo can take over a slot.</summary>
    private StoreNode? Store => nodes.Options.Slots is null ? nodes.FormedStore : null;

    /// <summary>At least the whole response timeout of a call.</summary>
    private double Slowness => Math.Max(2, nodes.Slowness);

    /// <summary>Asks the other nodes, and keeps asking the silent ones while the outcome depends on them.</summary>
    public static async Task<StopImpact> TakeAsync(NodeName self, GroupDescriptor[] groups,
        Func<NodeName, Task<bool>> answersAsync, Func<NodeName, bool> isLeaving, Func<Task<bool>> mayAskAgainAsync)
    {
        HashSet<NodeName> up = [];
        for (NodeName[] silent = OthersIn(groups, self); ;)
        {
            up.UnionWith(await WhereAsync(silent, answersAsync));
            silent = [.. silent.Except(up)];
            var impact = new StopImpact(self, groups, up, up.Where(node => !isLeaving(node)).ToHashSet());
            if (!impact.LeavesMostWithoutMajority || silent.All(isLeaving) || !await mayAskAgainAsync()) return impact;
        }
    }

    /// <param name="silenceTimeout">After this long, an active silo that does not answer counts as killed.</param>
    /// <returns>Null if the silo has no node of its own.</returns>
    public async Task<StopImpact?> TakeAsync(TimeSpan silenceTimeout, CancellationToken token)
    {
        long start = TimeProvider.System.GetTimestamp();
        return Store is { } store
            ? await TakeAsync(store.Name, GroupsOf(store), AnswersAsync, departures.IsLeaving, MayAskAgainAsync)
            : null;

        async Task<bool> MayAskAgainAsync()
        {
            await Task.Delay(AskPeriod, CancellationToken.None);
            return !token.IsCancellationRequested && TimeProvider.System.GetElapsedTime(start) < silenceTimeout;
        }
    }

    /// <inheritdoc cref="OrleansRaftHealth.WaitUntilMayStopAsync"/>
    public async Task<string?> WaitUntilMayStopAsync(CancellationToken token)
    {
        PeerInfo[] earlier = DescribeReplicas();
        for (long start = TimeProvider.System.GetTimestamp(); ; await Task.Delay(Period, token))
        {
            // Under load a follower is always a little behind, so it is compared with the round before.
            PeerInfo[] latest = DescribeReplicas();
            if (nodes.IsLeaving || await FindEndangeredAsync(earlier) is not { } group) return null;
            earlier = latest;
            if (TimeProvider.System.GetElapsedTime(start) < LongestWait) continue;
            return $"{group.Group} has no majority without {nodes.SiloName}, because another of its silos is down, behind or stops";
        }
    }

    /// <summary>A group whose other voters are too few, counting only those that have caught up with these replicas.</summary>
    public async Task<GroupDescriptor?> FindEndangeredAsync(PeerInfo[] own)
    {
        if (Store is not { } store) return null;
        GroupDescriptor[] groups = GroupsOf(store);
        NodeName[] active = [.. OthersIn(groups, store.Name).Where(node => !departures.IsLeaving(node))];
        Dictionary<GroupId, ulong> commits = own.DistinctBy(peer => peer.Group).ToDictionary(peer => new GroupId(peer.Group), peer => peer.Commit);
        HashSet<NodeName> caughtUp = await WhereAsync(active, async node =>
        {
            if (await nodes.Network.GetViewAsync(node, Slowness) is not { } view) return false;
            HashSet<GroupId> current = [.. view.Peers
                .Where(peer => peer.Leader is not null && peer.Applied >= commits.GetValueOrDefault(new GroupId(peer.Group)))
                .Select(peer => new GroupId(peer.Group))];
            return groups.All(group => current.Contains(group.Group) || !commits.ContainsKey(group.Group)
                || !group.Replicas.Any(place => place.Node == node && place.Role != ReplicaRole.Learner));
        });
        return new StopImpact(store.Name, groups, active.ToHashSet(), caughtUp).Endangered;
    }

    public PeerInfo[] DescribeReplicas() => Store is { } store && nodes.Find(store.Name) is { } node ? node.View().Peers : [];

    private static GroupDescriptor[] GroupsOf(StoreNode store) =>
        [.. store.Ranges.Groups.Select(group => store.Find(group.Group)?.Descriptor ?? group)];

    private static NodeName[] OthersIn(GroupDescriptor[] groups, NodeName self) =>
        [.. groups.SelectMany(group => group.Replicas).Select(place => place.Node).Except([self])];

    private static async Task<HashSet<NodeName>> WhereAsync(NodeName[] asked, Func<NodeName, Task<bool>> holdsAsync)
    {
        bool[] answers = await Task.WhenAll(asked.Select(holdsAsync));
        return [.. asked.Where((_, index) => answers[index])];
    }

    private async Task<bool> AnswersAsync(NodeName node) =>
        (silos.Find(node.Value) ?? silos.Leaving.GetValueOrDefault(node.Value)) is { } silo
        && (await nodes.Network.GetRestoreStanceAsync(silo, Slowness)).Stance is not null;
}
