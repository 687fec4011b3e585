using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Client;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>Tests images: the consistent views of all groups that a backup reads.</summary>
public sealed class ImageTests
{
    [Fact]
    public void An_image_has_all_of_a_decided_transaction() => TakeAfterDecision(default);

    internal static void TakeAfterDecision(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults, resolves: false).StopBefore(
            OperationKind.Finish, transaction => transaction.Put("A", "1").Put("m", "1").Delete("z"));
        held.Cluster.Require(held.Cluster.TakeImage(), "A=1 m=1");
        Assert.Equal("0", held.Cluster.Get(held.Other, "m", Consistency.Stale));
    }

    [Fact]
    public void An_image_has_nothing_of_a_transaction_that_is_decided_later()
    {
        HeldCommit held = new HeldCommit(resolves: false).StopBefore(OperationKind.Decide);
        ClusterImage image = held.Cluster.TakeImage();
        Assert.True(held.Release().Committed);
        held.Cluster.Require(image, "A=0 m=0 z=0");
    }

    [Fact]
    public void A_stalled_backup_holds_writers_for_under_100_ms_and_tries_again() => PinLate(default);

    internal static void PinLate(FaultPoints faults)
    {
        var two = new HeldCommit(faults, resolves: false);
        StoreCluster cluster = two.Cluster;
        Assert.NotEqual(cluster.Leader(First), cluster.Leader(HeldCommit.Second));
        var connection = new WrappedConnection(cluster);
        int pins = 0;
        connection.Handle = async (_, send) =>
        {
            if (StepOf(connection.Requests[^1]) != MaintenanceStep.Pin || ++pins != 2) return await send();
            TimeSpan start = cluster.Time.Now;
            await two.Other.PutAsync("A", "1");
            await two.Other.PutAsync("z", "1");
            Assert.InRange(cluster.Time.Now - start, Seconds(0.05), Seconds(0.1));
            return await send();
        };
        KvClient client = cluster.CreateWrappedClient(_ => connection);
        cluster.Require(cluster.Run(() => ClusterImage.TakeAsync(client)), "A=1 m=0 z=1");
        cluster.RunFor(Seconds(1));
        Assert.Equal(0, cluster.PinnedImages());
    }

    [Fact]
    public void An_image_survives_writes_a_split_the_loss_of_its_leader_and_a_slow_reader()
    {
        var two = new HeldCommit(resolves: false);
        StoreCluster cluster = two.Cluster;
        ClusterImage image = cluster.TakeImage();
        cluster.Put(two.Other, "z", "1");
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, HeldCommit.Second, "p", new(3)).Status);
        cluster.CrashNode(cluster.Leader(HeldCommit.Second));
        cluster.RunFor(2 * ImageSummary.Lifetime);
        cluster.Require(image, "A=0 m=0 z=0");
    }

    [Fact]
    public void The_image_of_a_client_that_is_cut_off_is_dropped_and_cannot_be_read()
    {
        StoreCluster cluster = StoreCluster.Start();
        var connection = new WrappedConnection(cluster);
        ClusterImage image = cluster.Run(() => ClusterImage.TakeAsync(cluster.CreateWrappedClient(_ => connection)));
        connection.Handle = (_, _) => Task.FromResult(GroupReply.Of(GroupReplyStatus.Unknown));
        cluster.RunFor(Seconds(1));
        Assert.Equal(3, cluster.PinnedImages());
        cluster.RunFor(ImageSummary.Lifetime);
        Assert.Equal(0, cluster.PinnedImages());
        connection.Handle = null;
        Assert.Contains("does not have", Assert.Throws<UnavailableException>(() => cluster.Read(image)).Message);
    }

    [Fact]
    public void Many_groups_are_pinned_by_one_request_to_each_node()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 40 });
        var connection = new WrappedConnection(cluster);
        cluster.Run(() => ClusterImage.TakeAsync(cluster.CreateWrappedClient(_ => connection)));
        Assert.Equal(3, connection.Requests.Count(request => StepOf(request) == MaintenanceStep.Pin));
    }

    [Fact]
    public void A_request_that_is_cut_short_is_malformed()
    {
        StoreCluster cluster = StoreCluster.Start();
        GroupRequest whole = new MaintenanceRequest(MaintenanceStep.Read) { Committed = [new(1, 2)] }.Encode();
        for (int length = 0; length < whole.Batch.Length; length++)
        {
            GroupRequest cut = whole with { Batch = whole.Batch[..length] };
            Assert.Equal(GroupReplyStatus.Malformed, cluster.Execute(cluster.ReplicaOn(cluster.Leader()), cut).Status);
        }
    }

    private static MaintenanceStep StepOf(GroupRequest request) => MaintenanceRequest.Decode(request.Batch.Span)!.Step;
}
