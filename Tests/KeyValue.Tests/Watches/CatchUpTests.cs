using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Watches;

/// <summary>Tests that a reader learns of every write that has committed while it read.</summary>
public sealed class CatchUpTests
{
    [Fact]
    public void A_reader_catches_up_over_a_split_and_over_several_replies()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient(), writer = cluster.CreateClient();
        cluster.Put(writer, "a", "before");
        WatchToken since = cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        foreach (string key in "b c d e z".Split(' ')) cluster.Put(writer, key, new string('x', 600_000));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", new GroupId(2)).Status);

        RangeChanges found = cluster.Run(() => client.CatchUpAsync(KeyRange.All, since, default))!;
        Assert.Equal("b c d e z", KeysOf(found));
        Assert.Equal("", KeysOf(cluster.Run(() => client.CatchUpAsync(KeyRange.All, found.Token, default))!));
    }

    [Fact]
    public void A_reader_is_told_if_the_changes_are_forgotten()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.BatchAsync(
            [.. Enumerable.Range(0, 1500).Select(i => new WriteOperation(Bytes.Of($"k{i}"), Bytes.Of("1")))]));
        var range = KeyRange.Prefix("k");
        Assert.Null(cluster.Run(() => client.TryReadAtOnceAsync(range, limit: 1499, default)));
        Assert.Equal(1500, cluster.Run(() => client.TryReadAtOnceAsync(range, limit: 1500, default))!.Length);
        WatchToken since = cluster.Run(() => client.MarkAsync(range, default));
        cluster.Run(() => client.DeleteRangeAsync(range));
        Assert.Null(cluster.Run(() => client.CatchUpAsync(range, since, default)));
    }

    private static string KeysOf(RangeChanges found) =>
        string.Join(' ', found.Changes.Select(change => Bytes.Text(change.Key.Span)).Order(StringComparer.Ordinal));
}
