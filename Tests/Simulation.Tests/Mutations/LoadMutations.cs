using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Which splits are undone when the load has gone.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class LoadMutations
{
    [Fact]
    public void Detects_a_merge_that_undoes_a_person_s_split() => Mutation.IsFound(
        FaultPoint.AnySplitCountsAsForLoad, "the boundaries are []", faults =>
    {
        StoreCluster cluster = SplitUnderLoad(new PlacementOptions(), faults);
        // The next controller must know the boundaries too.
        NodeName controller = cluster.Leader(GroupId.Meta);
        cluster.CrashNode(controller);
        cluster.StartNode(controller);
        cluster.RunFor(Seconds(260));
        Assert.True(Boundaries(cluster) is ["m"], $"the boundaries are [{string.Join(' ', Boundaries(cluster))}]");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_split_for_load_stays_if_merges_are_forbidden_or_a_person_repeats_it(bool areForbidden)
    {
        StoreCluster cluster = SplitUnderLoad(areForbidden ? new() { MergeBytes = 0 } : new(), default);
        string[] before = Boundaries(cluster);
        foreach (string key in areForbidden ? [] : before[1..])
            Assert.Equal(AdministrationStatus.Done, cluster.Complete(new SplitRequest(Text.Encode(key))).Status);
        cluster.RunFor(Seconds(100));
        Assert.Equal(before, Boundaries(cluster));
    }

    private static StoreCluster SplitUnderLoad(PlacementOptions placement, FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 6,
            Faults = faults,
            Controller = new ControllerOptions { Placement = placement with { MergeQuietAfter = Seconds(20) } },
        });
        cluster.Complete(new SplitRequest("m"u8.ToArray()));
        KvClient client = cluster.CreateClient();
        var random = new Random(1);
        for (int step = 0; step < 200; step++)
        {
            for (int i = 0; i < 100; i++) cluster.Begin(() => client.PutAsync($"users/{random.Next(1000)}", "v"));
            cluster.RunFor(Seconds(0.1));
        }
        Assert.InRange(Boundaries(cluster).Length, 2, 3);
        return cluster;
    }

    private static string[] Boundaries(StoreCluster cluster) => [.. cluster.Administer(new ListGroupsRequest()).Groups
        .Skip(1).Select(group => System.Text.Encoding.UTF8.GetString(group.Descriptor.Start))];
}
