using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Large values in their own files, in a simulated cluster.</summary>
public sealed class LargeValueTests
{
    private const int ValueBytes = 300, Keys = 40;

    private readonly FaultPoints _faults;

    public LargeValueTests()
    {
    }

    internal LargeValueTests(FaultPoints faults) => _faults = faults;

    [Fact]
    public void Puts_deletes_and_conditions_on_versions_read_no_large_value()
    {
        EngineStage stage = Start(nodes: 1);
        Fill(stage, round: 0);
        long version = stage.Cluster.Run(() => stage.Client.ReadAsync(Bytes.Of("k2")))!.Version;
        stage.Restart(stage.FirstNode);
        long before = FilesOn(stage, stage.FirstNode).ReadBytes;

        stage.Put("k0", "small");
        stage.Cluster.Run(() => stage.Client.DeleteAsync(Bytes.Of("k1")));
        StoreTransaction checkedPut = stage.Client.Transaction().RequireVersion("k2", version).Put("k2", "new");
        Assert.True(stage.Cluster.Run(() => checkedPut.CommitAsync()).Committed);
        stage.Checkpoint(stage.FirstNode);
        Assert.Equal(Keys - 1, CountKeys(stage));

        Assert.Equal(before, FilesOn(stage, stage.FirstNode).ReadBytes);
    }

    [Fact]
    public void An_installed_snapshot_has_value_files_and_the_replaced_state_loses_its_own()
    {
        EngineStage stage = Start(nodes: 3);
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        Fill(stage, round: 0, behind);
        IReadOnlyList<ulong> oldFiles = FilesOn(stage, behind).List();
        stage.Cluster.CrashNode(behind);
        for (int key = 0; key < Keys; key++) stage.Put($"k{key}", ValueOf(key, round: 1));
        stage.CutLog(leader);
        stage.Cluster.StartNode(behind);
        stage.Cluster.WaitForEqualReplicas();

        stage.Cluster.RunUntil(
            () => !FilesOn(stage, behind).List().Intersect(oldFiles).Any(), Seconds(10), "the old files are deleted");
        Assert.InRange(FilesOn(stage, behind).Bytes, Keys * ValueBytes, 1.3 * Keys * ValueBytes);
    }

    [Fact]
    public void Overwritten_values_are_collected_and_the_live_ones_survive_a_power_failure()
    {
        EngineStage stage = Start(nodes: 1);
        Fill(stage, round: 0);
        // Every round leaves a few values in each file.
        for (int round = 1; round < 8; round++)
        {
            for (int key = 0; key < Keys; key++)
                if (key % 8 >= round) stage.Put($"k{key}", ValueOf(key, round));
            stage.Checkpoint(stage.FirstNode);
        }
        stage.Cluster.RunUntil(() => FilesOn(stage, stage.FirstNode).Bytes < 2 * Keys * ValueBytes, Seconds(10),
            "the files are collected");
        stage.Restart(stage.FirstNode);
        for (int key = 0; key < Keys; key++) RequireValue(stage, key, round: key % 8);
    }

    [Fact]
    public void A_value_survives_wherever_its_checkpoint_or_its_collection_is_interrupted()
    {
        for (int operations = 0; operations < 40; operations += 2)
        {
            EngineStage stage = Start(nodes: 1);
            Fill(stage, round: 0);
            for (int key = 0; key < Keys; key++)
                if (key % 4 > 0) stage.Put($"k{key}", ValueOf(key, round: 1));
            stage.Cluster.Disks[stage.FirstNode].PowerOffAfter(operations);
            stage.Checkpoint(stage.FirstNode);
            stage.Cluster.RunFor(Seconds(1.5));
            stage.Restart(stage.FirstNode, CrashLoss.Random);
            for (int key = 0; key < Keys; key++) RequireValue(stage, key, round: Math.Min(1, key % 4));
        }
    }

    [Fact]
    public void The_files_of_a_checkpoint_that_found_no_room_are_deleted()
    {
        EngineStage stage = Start(nodes: 1);
        stage.Put("k0", ValueOf(0, round: 0));
        stage.Cluster.Disks[stage.FirstNode].FailNext(DiskOperationKind.Write, "rows", DiskFailure.Full);
        stage.Checkpoint(stage.FirstNode);
        Assert.NotNull(stage.Cluster.ReplicaOn(stage.FirstNode).SnapshotProblem);
        stage.Cluster.RunFor(Seconds(2));
        Assert.Empty(FilesOn(stage, stage.FirstNode).List());

        stage.Checkpoint(stage.FirstNode);
        stage.Restart(stage.FirstNode);
        RequireValue(stage, 0, round: 0);
    }

    [Theory]
    [InlineData("k", 0)]
    [InlineData("k1", 29)]
    public void The_space_of_a_deleted_range_returns(string prefix, int keptKeys)
    {
        EngineStage stage = Start(nodes: 1);
        Fill(stage, round: 0);
        long bytesPerKey = FilesOn(stage, stage.FirstNode).Bytes / Keys;
        stage.Cluster.Run(() => stage.Client.DeleteRangeAsync(KeyRange.Prefix(prefix)));
        stage.Checkpoint(stage.FirstNode);
        stage.Cluster.RunUntil(() => FilesOn(stage, stage.FirstNode).Bytes <= 1.15 * keptKeys * bytesPerKey,
            Seconds(10), "the space has returned");
        Assert.Equal(keptKeys, CountKeys(stage));
    }

    [Fact]
    public void A_damaged_value_is_never_served()
    {
        EngineStage stage = Start(nodes: 1);
        Fill(stage, round: 0);
        FilesOn(stage, stage.FirstNode).Damage(Bytes.Of(ValueOf(7, round: 0)));
        Replica replica = stage.Cluster.ReplicaOn(stage.FirstNode);
        Assert.ThrowsAny<KeyValueException>(() => stage.Cluster.Get(stage.Client, "k7"));
        Assert.True(replica.IsDamaged);
    }

    private static SimulatedValueFiles FilesOn(EngineStage stage, NodeName node) => stage.EngineOn(node).ValueFiles;

    private static long CountKeys(EngineStage stage) =>
        stage.Cluster.Run(() => stage.Client.CountAsync(KeyRange.Prefix("k")));

    private static string ValueOf(int key, int round) => $"{key}-{round}-".PadRight(ValueBytes, 'x');

    private static void Fill(EngineStage stage, int round, NodeName? node = null)
    {
        for (int key = 0; key < Keys; key++) stage.Put($"k{key}", ValueOf(key, round));
        stage.Cluster.WaitForEqualReplicas();
        stage.Checkpoint(node ?? stage.FirstNode);
    }

    private static void RequireValue(EngineStage stage, int key, int round)
    {
        Replica replica = stage.Cluster.ReplicaOn(stage.FirstNode);
        string? value = null;
        Exception? failure = Record.Exception(() => value = stage.Cluster.Get(stage.Client, $"k{key}"));
        Assert.True(failure is null, $"{replica.StopReason} {failure}");
        Assert.Equal(ValueOf(key, round), value);
    }

    private EngineStage Start(int nodes)
    {
        var stage = new EngineStage(nodes, _faults);
        NodeName leader = stage.Cluster.Leader();
        stage.Cluster.RunUntil(() => stage.Cluster.ReplicaOn(leader).State.Level.Number >= FeatureLevel.ValueFiles,
            Seconds(20), "the group has the level of value files");
        return stage;
    }
}
