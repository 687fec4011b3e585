using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>Writes continue while the rows of a range delete or a split are counted. Times are virtual.</summary>
public sealed class CountAheadTests
{
    private static readonly GroupId Child = new(50);

    private readonly EngineStage _stage = new(nodes: 3);
    private readonly TaskCompletionSource _disksWork = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public CountAheadTests() => Cluster.RunUntil(
        () => Cluster.Nodes.Values.All(node => node.Find(First)?.State.Level.Number >= FeatureLevel.CountedSplits),
        Seconds(10), "the group has the newest formats");

    private StoreCluster Cluster => _stage.Cluster;

    private KvClient Client => _stage.Client;

    private Replica Leader => Cluster.ReplicaOn(Cluster.Leader());

    [Fact]
    public void Puts_of_the_same_client_and_of_another_are_answered_while_a_delete_is_counted()
    {
        Cluster.Fill(Client, "a", 1500);
        KvClient other = Cluster.CreateClient();
        HoldDisks();
        Running<long> delete = Cluster.Begin(() => Client.DeleteRangeAsync(KeyRange.Prefix("a")));
        Cluster.RunFor(Seconds(1));

        Cluster.Put(Client, "a-new", "1");
        Cluster.Put(other, "a00001", "a longer value");
        Cluster.Run(() => other.DeleteAsync("a00002"));
        Cluster.Put(other, "b", "1");
        Assert.False(delete.HasEnded);

        // The leader needs its disk no more, and the followers still wait for theirs.
        ReleaseOnlyTheWaitingWork();
        Cluster.RunUntil(() => delete.HasEnded, Seconds(1), "the delete has ended");
        Assert.Equal(1500, delete.Result);
        Cluster.Put(Client, "c", "1");
        Assert.Equal(4, Leader.State.KeyValueBytes);
    }

    [Fact]
    public void Puts_are_answered_while_a_split_is_counted_and_then_no_replica_reads_its_rows()
    {
        Cluster.Fill(Client, "a", 300);
        Cluster.Fill(Client, "x", 300);
        HoldDisks();
        Replica leader = Leader;
        Running<SplitAnswer> split = Cluster.Begin(() => leader.SplitAsync(Bytes.Of("m"), Child));
        Cluster.RunFor(Seconds(1));

        Cluster.Put(Client, "a-new", "1");
        Cluster.Put(Client, "x-new", "1");
        Cluster.Run(() => Client.DeleteAsync("x00002"));
        Assert.False(split.HasEnded);

        ReleaseOnlyTheWaitingWork();
        Cluster.RunUntil(() => split.HasEnded, Seconds(1), "the split has ended");
        Assert.Equal(SplitStatus.Split, split.Result.Status);
        Cluster.RunUntil(() => Cluster.Nodes.Values.All(node => node.Find(Child) is not null), Seconds(1),
            "every node has a replica of the new group");
        Assert.All(Cluster.Nodes.Values, node => Assert.Equal((301 * 11 - 5, 300 * 11 - 5),
            (node.Find(First)!.State.KeyValueBytes, node.Find(Child)!.State.KeyValueBytes)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    [InlineData(50)]
    [InlineData(75)]
    public void A_split_off_group_does_not_wait_for_its_parents_next_heartbeat(int milliseconds)
    {
        Cluster.Fill(Client, "x", 300);
        Cluster.RunFor(TimeSpan.FromMilliseconds(milliseconds));
        Replica leader = Leader;
        Cluster.Run(() => leader.SplitAsync(Bytes.Of("m"), Child));
        TimeSpan start = Cluster.Time.Now;
        Cluster.Put(Client, "x", "1");
        Assert.InRange((Cluster.Time.Now - start).TotalMilliseconds, 0, 50);
    }

    [Fact]
    public void A_count_that_takes_most_of_the_timeout_leaves_the_delete_its_own()
    {
        Cluster.Fill(Client, "a", 1500);
        foreach (NodeName node in Cluster.Names)
            Cluster.EngineOf(node).Latency = () => Cluster.Time.AfterAsync(Seconds(3));
        var connection = new WrappedConnection(Cluster);
        connection.Handle = async (_, send) =>
        {
            if (connection.Requests[^1].DeletesRange()) await Cluster.Time.AfterAsync(Seconds(3));
            return await send();
        };
        Assert.Equal(1500, Cluster.DeletePrefix(ClientOn(connection), "a"));
    }

    [Fact]
    public void A_delete_works_with_nodes_that_do_not_know_the_request_to_count()
    {
        Cluster.Fill(Client, "a", 1500);
        var connection = new WrappedConnection(Cluster);
        connection.Handle = (_, send) => connection.Requests[^1] is { Kind: RequestKind.CountAhead } asked
            && !WatchRequest.TryDecode(asked.Batch.Span, out WatchRequest? _)
                ? Task.FromResult(GroupReply.Of(GroupReplyStatus.Malformed))
                : send();
        Assert.Equal(1500, Cluster.DeletePrefix(ClientOn(connection), "a"));
        Assert.Single(connection.Requests, request => request.Kind == RequestKind.CountAhead);
    }

    [Fact]
    public void A_request_to_count_anything_but_a_range_delete_is_malformed()
    {
        Cluster.Put(Client, "a", "1");
        byte[] delete = Operation.DeleteRange(ColumnFamily.Default, KeyRange.Prefix("a"));
        foreach (byte[] wrong in new[] { [], delete[..^1], Operation.OpenSession(1000) })
        {
            Replica leader = Leader;
            Assert.Equal(GroupReplyStatus.Malformed,
                Cluster.Run(() => leader.ExecuteAsync(CountAheadRequest.Encode(wrong))).Status);
        }
    }

    private KvClient ClientOn(WrappedConnection connection) =>
        new(connection, Cluster.Time, Cluster.Scheduler, new KvClientOptions(), seed: 77);

    private void HoldDisks()
    {
        foreach (NodeName node in Cluster.Names) Cluster.EngineOf(node).Latency = () => _disksWork.Task;
    }

    private void ReleaseOnlyTheWaitingWork()
    {
        var never = new TaskCompletionSource();
        foreach (NodeName node in Cluster.Names) Cluster.EngineOf(node).Latency = () => never.Task;
        _disksWork.SetResult();
    }
}
