using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;

using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Compares what the verdict, the health checks and the metrics say with the outcome of real calls.</summary>
public sealed class OutageVerdictTests
{
    private static readonly string[] Keys = ["#", "A", "[", "z"];

    [Theory]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(5, false)]
    [InlineData(5, true)]
    public void All_reports_agree_with_real_calls_for_every_set_of_stopped_nodes(int nodes, bool isBusy)
    {
        // Each bit stands for a node. One node always stays, to be asked.
        for (int stopped = 0; stopped < (1 << nodes) - 1; stopped++)
        {
            StoreCluster cluster = new PlatformStage(nodes, logger: new LogLines()).Cluster;
            KvClient client = cluster.CreateClient();
            foreach (string key in Keys) cluster.Get(client, key);
            cluster.RunFor(Seconds(15));
            Assert.All(cluster.GroupIds(),
                group => Assert.True(cluster.ReplicaOn(cluster.Leader(group), group).Core.IsSilent));

            NodeName[] down = [.. cluster.Names.Where((_, bit) => (stopped >> bit & 1) == 1)];
            foreach (NodeName name in down) cluster.CrashNode(name);
            for (int second = 0; second < 10; second++)
            {
                foreach (string key in isBusy ? Keys : []) cluster.Begin(() => client.GetAsync(Bytes.Of(key)));
                cluster.RunFor(Seconds(1));
            }
            Compare(cluster, client,
                $"{nodes} nodes, {(isBusy ? "busy" : "idle")}, without [{string.Join(", ", down)}]");
        }
    }

    [Fact]
    public void A_group_of_which_no_replica_answers_is_a_failure_although_the_status_cannot_list_it()
    {
        NodeStatus[] nodes = [new(new("a"), IsUp: true, 0, 0, 0), new(new("b"), IsUp: false, 0, 0, 0)];
        var first = new GroupStatus(new GroupId(1), default, "m"u8.ToArray(), nodes[0].Node, default, default);
        ClusterVerdict verdict = VerdictOf(new ClusterStatus([first], [], nodes));
        Assert.Equal("failure", verdict.Level);
        Assert.Contains("no replica of their group answers: start b,", verdict.Text);
    }

    private static ClusterVerdict VerdictOf(ClusterStatus status) =>
        ClusterVerdict.Of(new ClusterPicture(status, null, null, null), backupProblem: null, DateTimeOffset.UnixEpoch);

    /// <summary>The reports are taken first, because a call wakes an idle group.</summary>
    private static void Compare(StoreCluster cluster, KvClient client, string scene)
    {
        StoreNode[] up = [.. cluster.Nodes.Values];
        ClusterStatus status = ClusterView.Merge(up[0].Formation, [.. cluster.Names.Select(name =>
            cluster.Nodes.TryGetValue(name, out StoreNode? node) ? NodeViews.Of(node) : new NodeView(name))]);
        // Each report says of some groups whether they serve.
        List<(string Report, GroupId Group, bool Serves)> claims =
            [.. status.Groups.Select(group => ("the status", group.Group, group.Leader is not null))];
        foreach (StoreNode node in up)
        {
            claims.AddRange(status.Groups.Select(group => ($"raft.unavailable_groups of {node.Name}", group.Group,
                !node.Control!.Story!.Seen.WithoutMajority.Contains(group.Group))));
            claims.AddRange(node.Replicas.Where(replica => replica.Group != GroupId.Meta).Select(replica =>
                ($"the readiness of {node.Name}", replica.Group, node.HasWorkingLeader(replica))));
        }
        if (up[0].KnownMetaGroup!.HasMajority(cluster.IsUp))
        {
            claims.AddRange(cluster.Run(() => cluster.CreateAdministrator(Seconds(5)).AskAsync(new ListGroupsRequest()))
                .Groups.Select(group => ("the controller", group.Descriptor.Group, group.Leader is not null)));
        }

        Dictionary<GroupId, bool> serves = Keys.ToDictionary(
            key => status.Groups.Single(group => new KeyRange(group.Start, group.End).Contains(Bytes.Of(key))).Group,
            key => Serves(cluster, client, key));
        foreach ((string report, GroupId group, bool claim) in claims)
            Assert.True(claim == serves[group], $"{scene}: {report} says that {group} {(claim ? "serves" : "fails")}.");
        ClusterVerdict verdict = VerdictOf(status);
        Assert.True(verdict.Level == "failure" == serves.ContainsValue(false), $"{scene}: {verdict}");
    }

    private static bool Serves(StoreCluster cluster, KvClient client, string key)
    {
        Running<ReadOnlyMemory<byte>?> read = cluster.Begin(() => client.GetAsync(Bytes.Of(key)));
        cluster.RunUntil(() => read.HasEnded, Seconds(60), "the read has ended");
        if (read.Failure is not null) Assert.IsType<UnavailableException>(read.Failure, exactMatch: false);
        return read.Failure is null;
    }
}
