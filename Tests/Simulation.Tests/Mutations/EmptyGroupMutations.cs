using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Groups that were split for their size, and whose keys are gone.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class EmptyGroupMutations
{
    private const int Keys = 60;

    [Fact]
    public void Detects_an_empty_group_that_merges_across_a_person_s_split() => Mutation.IsFound(
        FaultPoint.AnySplitCountsAsForSize, "the boundaries are []", faults =>
    {
        StoreCluster cluster = SplitAndEmpty(new PlacementOptions(), faults);
        // The next controller must know the boundaries too.
        NodeName controller = cluster.Leader(GroupId.Meta);
        cluster.CrashNode(controller);
        cluster.StartNode(controller);
        cluster.RunFor(Seconds(220));
        Assert.True(Boundaries(cluster) is ["m"], $"the boundaries are [{string.Join(' ', Boundaries(cluster))}]");
    });

    [Fact]
    public void Empty_groups_stay_if_merges_are_forbidden_and_the_status_says_what_to_run()
    {
        StoreCluster cluster = SplitAndEmpty(new PlacementOptions { MergeBytes = 0, SplitBytes = 3500 }, default);
        string[] before = Boundaries(cluster);
        cluster.RunFor(Seconds(80));
        Assert.Equal(before, Boundaries(cluster));
        Assert.Contains("groups have no key", cluster.Administer(new BalanceStatusRequest()).Balance!.Recent[0]);
    }

    [Fact]
    public void Detects_a_change_that_a_watch_repeats_after_a_merge() => Mutation.IsFound(
        FaultPoint.OldChangesSurviveMerge, "z=1 z=1", faults =>
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults, Nodes = 5, Controller = new() });
        KvClient client = cluster.CreateClient();
        var first = new Observer(cluster, client, KeyRange.All);
        first.Stop(cluster);
        cluster.Put(client, "z", "1");
        cluster.Complete(new SplitRequest("m"u8.ToArray()));
        cluster.Put(client, "a", new string('1', 20));
        cluster.Put(client, "z", "2");
        cluster.Run(() => client.DeleteAsync(Text.Encode("z")));
        cluster.Complete(new MergeGroupsRequest(First, cluster.GroupIds()[1]));
        cluster.RunUntil(() => cluster.GroupIds().Length == 1, Seconds(30), "the source is gone");

        var rest = new Observer(cluster, client, KeyRange.All, first.Changes[0].Token);
        cluster.RunFor(Seconds(1));
        string told = string.Join(' ', rest.Told.Where(change => change[0] == 'z'));
        Assert.True(told == "z=1 z=2 z" && rest.Changes.Count == 4, $"the watch has told '{told}' in {rest.Changes.Count} changes");
    });

    private static StoreCluster SplitAndEmpty(PlacementOptions placement, FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Faults = faults,
            Controller = new ControllerOptions
            {
                Placement = placement with { SplitBytes = Math.Min(placement.SplitBytes, 20_000), MergeQuietAfter = Seconds(20) },
            },
        });
        cluster.Complete(new SplitRequest("m"u8.ToArray()));
        KvClient client = cluster.CreateClient();
        for (int key = 0; key < Keys; key++) cluster.Put(client, $"users/{key:d2}", new string('v', 1000));
        cluster.RunFor(Seconds(15));
        Assert.InRange(Boundaries(cluster).Length, 4, Keys);
        cluster.Run(() => client.DeleteRangeAsync(KeyRange.Prefix("users/")));
        return cluster;
    }

    private static string[] Boundaries(StoreCluster cluster) => [.. cluster.Administer(new ListGroupsRequest()).Groups
        .Skip(1).Select(group => System.Text.Encoding.UTF8.GetString(group.Descriptor.Start))];
}
