using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>Backups of changes. Each is also compared with a full backup of its moment.</summary>
public sealed class ChangesTests
{
    private static readonly GroupId Second = new(2);

    [Fact]
    public void Only_written_deleted_and_expired_rows_are_moved() => WriteAndDelete(default);

    internal static void WriteAndDelete(FaultPoints faults)
    {
        var scene = new Scene(new() { Groups = 2, Faults = faults });
        scene.Commit(new StoreTransaction(scene.Client).Put("B", "brief", Seconds(2)).Put("C", "long", Seconds(90)));
        scene.BackUp();
        scene.Commit(new StoreTransaction(scene.Client).Put("A1", "new").Delete("z1")
            .Put(Bytes.Of("A1"), Bytes.Of("other"), null, ColumnFamily.Lock));
        scene.Cluster.RunFor(Seconds(4));
        Assert.Equal("A1 A1 -B -z1", scene.BackUp());
        Assert.Equal("", scene.BackUp());
    }

    [Fact]
    public void A_split_and_a_new_leader_keep_the_changes_and_a_merge_moves_only_one_group() => SplitAndMerge(default);

    internal static void SplitAndMerge(FaultPoints faults)
    {
        var scene = new Scene(new() { Groups = 2, Faults = faults, Controller = new ControllerOptions() });
        StoreCluster cluster = scene.Cluster;
        scene.BackUp();
        cluster.Put(scene.Client, "z9", "before");
        Assert.Equal(AdministrationStatus.Done, cluster.Complete(new SplitRequest(Bytes.Of("z5"))).Status);
        cluster.Put(scene.Client, "z8", "after");
        NodeName leader = cluster.Leader(Second);
        cluster.Run(() => cluster.TransferLeadershipAsync(Second, cluster.Names.First(node => node != leader)));
        cluster.RunFor(Seconds(1));
        Assert.Equal("z8 z9", scene.BackUp());

        scene.Commit(new StoreTransaction(scene.Client).Delete("A1").Delete("z1"));
        Assert.Equal(AdministrationStatus.Done, cluster.Complete(new MergeGroupsRequest(First, Second)).Status);
        Assert.DoesNotContain("z9", scene.BackUp());
    }

    [Theory]
    [InlineData(ColumnFamily.Default)]
    [InlineData(ColumnFamily.Write)]
    public void A_large_range_delete_moves_only_what_is_left_in_its_range(ColumnFamily family)
    {
        var scene = new Scene(new() { Groups = 2, Limits = new() { ScanPageBytes = 60 } });
        scene.Cluster.Run(() => scene.Client.BatchAsync(
            [.. Enumerable.Range(0, 1500).Select(i => new WriteOperation(Bytes.Of($"k{i}"), Bytes.Of("1"), family))]));
        scene.Cluster.Put(scene.Client, "k-kept", "1");
        scene.BackUp();
        scene.Cluster.Run(() => scene.Client.DeleteRangeAsync(KeyRange.Between("k0", "l"), family));
        scene.Commit(new StoreTransaction(scene.Client).Put("j", "1").Put("k7", "1").Put("k8", "1").Put("l", "1"));
        Assert.Equal("j k7 k8 l", scene.BackUp());
    }

    [Theory]
    [InlineData(OperationKind.Decide, "0")]
    [InlineData(OperationKind.Finish, "1")]
    internal void A_prepared_write_is_moved_once_its_transaction_has_committed(OperationKind stop, string meanwhile)
    {
        var held = new HeldCommit(resolves: false);
        var chain = new ImageChain();
        Add(held.Cluster, chain);
        held.StopBefore(stop);
        Add(held.Cluster, chain);
        Assert.Equal(meanwhile, Bytes.Text(chain.Moved[^1].Value.Span));
        held.Release();
        Add(held.Cluster, chain);
        Assert.Equal("1", Bytes.Text(chain.Moved[^1].Value.Span));
        Assert.Equal(2, chain.Extensions);
    }

    [Fact]
    public void A_group_that_has_too_many_changes_for_its_memory_still_gives_only_those()
    {
        var scene = new Scene(new() { Groups = 2, Replica = new() { NodeLogBytes = 1 << 20 } });
        scene.BackUp();
        scene.Cluster.Run(() => scene.Client.BatchAsync(
            [.. Enumerable.Range(0, 5000).Select(i => new WriteOperation(Bytes.Of($"B{i}"), Bytes.Of("1")))]));
        string moved = scene.BackUp();
        Assert.Equal(5000, moved.Split(' ').Count(key => key.StartsWith('B')));
        Assert.DoesNotContain("A0", moved);
        Assert.DoesNotContain("z0", moved);
        scene.Cluster.Put(scene.Client, "A1", "again");
        Assert.Equal("A1", scene.BackUp());
    }

    private static void Add(StoreCluster cluster, ImageChain chain) => cluster.Run(async () =>
    {
        await using ClusterImage image = await ClusterImage.TakeAsync(cluster.CreateClient());
        string? difference = (await chain.AddAsync(image)).Difference;
        Assert.True(difference is null, difference);
    });

    /// <summary>Two groups with the keys A0 to A9 and z0 to z9.</summary>
    private sealed class Scene
    {
        private readonly ImageChain _chain = new();

        public Scene(StoreClusterOptions options)
        {
            Cluster = StoreCluster.Start(options);
            Client = Cluster.CreateClient();
            for (int i = 0; i < 10; i++) Commit(new StoreTransaction(Client).Put($"A{i}", "old").Put($"z{i}", "old"));
        }

        public StoreCluster Cluster { get; }

        public KvClient Client { get; }

        public void Commit(StoreTransaction transaction)
        {
            Assert.True(Cluster.Run(() => transaction.CommitAsync()).Committed);
            Cluster.RunFor(Seconds(0.1));
        }

        /// <returns>The keys that the backup moved; a minus marks a deletion.</returns>
        public string BackUp()
        {
            Add(Cluster, _chain);
            return string.Join(' ', _chain.Moved.Select(row => (row.IsDeletion ? "-" : "") + Bytes.Text(row.Key.Span)));
        }
    }
}
