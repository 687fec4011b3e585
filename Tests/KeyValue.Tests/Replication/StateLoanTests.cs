using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Replication;

/// <summary>
/// A replica lends its state to write a snapshot or compute a digest. The loan must last as long as that work, and end
/// with it.
/// </summary>
public sealed class StateLoanTests
{
    private readonly StoreCluster _cluster;
    private readonly KvClient _client;
    private readonly Replica _leader;

    public StateLoanTests()
        : this(faults: default)
    {
    }

    internal StateLoanTests(FaultPoints faults)
    {
        _cluster = StoreCluster.Start(
            new StoreClusterOptions { Faults = faults, Engine = StoreClusterOptions.InMemory });
        _client = _cluster.CreateClient();
        // The first row fills more than one piece of a snapshot, so the others are read later.
        _cluster.Put(_client, "a", new string('x', 300_000));
        _cluster.Put(_client, "b", "old");
        _cluster.Put(_client, "c", "old");
        _cluster.WaitForEqualReplicas();
        _leader = _cluster.ReplicaOn(_cluster.Leader());
    }

    private SimulatedDisk Disk => _cluster.Disks[_leader.Host.Name];

    [Fact]
    public void A_snapshot_file_does_not_hold_a_write_that_came_while_it_was_written()
    {
        Disk.Latency = operation => operation.Kind == DiskOperationKind.Write && operation.Path.Contains("snapshots")
            ? new ValueTask(Task.Delay(Seconds(0.5), _cluster.Time))
            : ValueTask.CompletedTask;
        BeginSnapshot();
        _cluster.Put(_client, "b", "new");
        Assert.True(_leader.Snapshots.Taking.IsUnderWay);
        WaitForSnapshot();
        GroupState written = _cluster.Run(
            () => SnapshotFiles.LoadAsync(_leader.Storage, _leader.Storage.Snapshot!, _leader.State.Limits, default));
        string value = Bytes.Text(StoredValue(written, "b"));
        Assert.True(value == "old", $"the snapshot holds '{value}'");
        RequireOverwrittenInPlace();
    }

    [Fact]
    public void The_loan_ends_if_the_disk_has_no_room_for_the_snapshot()
    {
        Disk.FailNext(DiskOperationKind.Write, "snapshots", DiskFailure.Full);
        BeginSnapshot();
        WaitForSnapshot();
        Assert.NotNull(_leader.SnapshotProblem);
        RequireOverwrittenInPlace();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_digest_does_not_cover_a_write_that_came_while_it_was_computed(int comparisons)
    {
        SessionId session = _cluster.OpenSession(_leader, timeoutMilliseconds: 60_000);
        _cluster.WaitForEqualReplicas();
        uint expected = _cluster.ReplicaOn(_cluster.Followers()[0]).State.Snapshot().ForMerge().Digest();
        GroupRequest compare = Unsessioned(new ReplicaNote(NoteKind.Compare).Encode());
        // These entries are committed together, so the put is applied before the digest reaches its row.
        _cluster.Run(() =>
        {
            for (int i = 0; i < comparisons; i++) _ = _leader.WriteOwnAsync(compare.Batch);
            return _leader.ExecuteAsync(PutOf(session, 1, "b", "new"));
        });
        _cluster.RunFor(Seconds(1));
        Assert.Equal("new", Bytes.Text(StoredValue(_leader.State, "b")));
        Assert.Equal(expected,
            GroupComparison.Decode(_leader.Group, _leader.Maintenance.Digests.Report()).DigestOf(_leader.Id));
        RequireOverwrittenInPlace();
    }

    private static byte[] StoredValue(GroupState state, string key) => StoredRows.ArrayOf(state, Bytes.Of(key))!;

    private void BeginSnapshot() =>
        Assert.True(_cluster.Run(() => _leader.AskAsync<bool>(leader => leader.Snapshots.Taking.TryTake())));

    private void WaitForSnapshot() =>
        _cluster.RunUntil(() => !_leader.Snapshots.Taking.IsUnderWay, Seconds(20), "the snapshot has ended");

    private void RequireOverwrittenInPlace()
    {
        byte[] stored = StoredValue(_leader.State, "c");
        _cluster.Put(_client, "c", "new");
        Assert.Equal("new", Bytes.Text(stored));
    }
}
