using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Repair;

/// <summary>Shortcuts for tests of recoveries.</summary>
internal static class RecoveryExtensions
{
    /// <summary>Sends a recovery request to one node, without retrying.</summary>
    public static AdministrationAnswer AskToRecover(this StoreCluster cluster, RecoverRequest request, int turn = 0)
    {
        cluster.RunUntil(() => cluster.Nodes.Values.Any(node => node.CanRecover), Seconds(10), "a node is up");
        StoreNode[] nodes = [.. cluster.Nodes.Values.Where(node => node.CanRecover)];
        Assert.True(AdministrationCodec.TryDecodeRequest(AdministrationCodec.Encode(request), out var sent));
        GroupReply reply = cluster.Run(() => nodes[turn % nodes.Length].RecoverAsync((RecoverRequest)sent));
        Assert.True(AdministrationCodec.TryDecodeAnswer(reply.Answers.Span, out AdministrationAnswer answer));
        return answer;
    }

    /// <summary>Repeats a request until it has ended, on each node in turn.</summary>
    public static AdministrationAnswer Follow(this StoreCluster cluster, RecoverRequest request)
    {
        for (int turn = 0; ; turn++)
        {
            AdministrationAnswer answer = cluster.AskToRecover(request, turn);
            if (answer.Status != AdministrationStatus.UnderWay) return answer;
            Assert.True(turn < 200, answer.Text);
            cluster.RunFor(Seconds(0.2));
        }
    }

    public static RecoveryPlan Plan(this StoreCluster cluster, GroupId? group = null)
    {
        AdministrationAnswer answer = cluster.Follow(new RecoverRequest(group));
        Assert.True(answer.Recovery is not null, answer.Text);
        return answer.Recovery;
    }

    /// <returns>The plan in words.</returns>
    public static string Recover(this StoreCluster cluster, GroupId? group = null)
    {
        RecoveryPlan plan = cluster.Plan(group);
        AdministrationAnswer answer = cluster.Follow(new RecoverRequest(group, plan.Consent));
        if (answer.Status != AdministrationStatus.Done)
            Assert.Fail(string.Join('\n', [.. plan.Lines, answer.Text, .. cluster.Plan(group).Lines]));
        return string.Join('\n', plan.Lines);
    }

    public static void Crash(this StoreCluster cluster, IEnumerable<NodeName> nodes)
    {
        foreach (NodeName node in nodes) cluster.CrashNode(node);
    }

    /// <summary>Starts nodes with empty disks, and waits until the groups divide all keys among them, each with three
    /// working replicas and no others.</summary>
    public static void Refill(this StoreCluster cluster, IEnumerable<NodeName> lost)
    {
        foreach (NodeName node in lost)
        {
            cluster.ReplaceNode(node);
            cluster.StartNode(node);
        }
        for (int second = 0; WhyNotWhole(cluster) is { } why; second++)
        {
            Assert.True(second < 90, why);
            cluster.RunFor(Seconds(1));
        }
        Assert.Equal(cluster.GroupIds(),
            new RangeMap([.. cluster.GroupIds().Select(cluster.DescriptorOf)]).Groups.Select(g => g.Group).Order());
    }

    /// <returns>The version that the write made.</returns>
    public static long Write(this StoreCluster cluster, KvClient client, string key, string value) =>
        cluster.Run(() => client.Transaction().Put(key, value).CommitAsync()).Versions[0];

    private static string? WhyNotWhole(StoreCluster cluster)
    {
        if (!cluster.AllNames.All(cluster.IsFormed)) return $"not all joined: {string.Join(' ', cluster.StartFailure)}";
        return cluster.Nodes.Values.SelectMany(node => node.Replicas).GroupBy(replica => replica.Group)
            .Where(group => group.Count() != 3 || !group.All(IsWell))
            .Select(group => string.Join("; ", group.Select(r => $"{r.Status} {r.Descriptor} {r.Merges}")))
            .FirstOrDefault();

        static bool IsWell(Replica replica) => replica is { Leader: not null, Merges: { Frozen: null, Incoming: null } }
            && replica.Descriptor.Replicas.Count(member => member.Role == ReplicaRole.Voter) == 3;
    }
}
