using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A write reads only the summary of a large row, and that summary always describes the row.</summary>
public sealed class RowSummaryTests
{
    private const int Large = 4000;

    private readonly FaultPoints _faults;

    public RowSummaryTests()
    {
    }

    internal RowSummaryTests(FaultPoints faults) => _faults = faults;

    [Fact]
    public void Puts_deletes_and_conditions_on_versions_read_no_large_value()
    {
        EngineStage stage = StartWithSummaries(nodes: 1);
        foreach (string key in new[] { "put", "deleted", "checked" }) stage.Put(key, new string('x', Large));
        long version = stage.Cluster.Run(() => stage.Client.ReadAsync(Bytes.Of("checked")))!.Version;
        stage.Checkpoint(stage.FirstNode);
        stage.Restart(stage.FirstNode);
        long before = stage.EngineOn(stage.FirstNode).ReadBytes;

        stage.Put("put", "small");
        stage.Cluster.Run(() => stage.Client.DeleteAsync(Bytes.Of("deleted")));
        StoreTransaction checkedPut = stage.Client.Transaction().RequireVersion("checked", version).Put("checked", "new");
        Assert.True(stage.Cluster.Run(() => checkedPut.CommitAsync()).Committed);
        stage.Checkpoint(stage.FirstNode);

        Assert.InRange(stage.EngineOn(stage.FirstNode).ReadBytes - before, 1, 100);
        Assert.Equal("putsmallcheckednew".Length, BytesOn(stage, stage.FirstNode));
    }

    [Fact]
    public void An_installed_snapshot_has_summaries_too()
    {
        EngineStage stage = StartWithSummaries(nodes: 3);
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        stage.Cluster.CrashNode(behind);
        stage.Put("a", new string('x', Large));
        stage.CutLog(leader);
        stage.Cluster.StartNode(behind);
        stage.Cluster.WaitForEqualReplicas();
        long before = stage.EngineOn(behind).ReadBytes;

        stage.Put("a", "small");
        stage.Cluster.WaitForEqualReplicas();
        Assert.InRange(stage.EngineOn(behind).ReadBytes - before, 1, 100);
    }

    [Fact]
    public async Task A_checkpoint_caches_a_large_value_only_if_its_predecessor_was_read()
    {
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(RowsKind.Model, cacheBytes: 1 << 20);
        store.Level = FeatureLevel.Highest;
        using var rows = (DiskRows)store.Create();
        await WriteAndSaveAsync(store, rows, "read", "unread");
        Assert.False(rows.IsInMemory(ColumnFamily.Default, "read"u8, needsValue: true));

        IRowFetch fetch = rows.BeginFetch();
        fetch.AddKey(ColumnFamily.Default, "read"u8, needsValue: true);
        await fetch.Start()!;
        Assert.True(rows.TryGet(ColumnFamily.Default, "read"u8, out _, out _));
        await WriteAndSaveAsync(store, rows, "read", "unread");
        Assert.True(rows.IsInMemory(ColumnFamily.Default, "read"u8, needsValue: true));
        Assert.False(rows.IsInMemory(ColumnFamily.Default, "unread"u8, needsValue: true));
        Assert.True(rows.IsInMemory(ColumnFamily.Default, "unread"u8, needsValue: false));
    }

    [Theory]
    [InlineData(FeatureLevel.Release080, 0)]
    [InlineData(FeatureLevel.RowSummaries, 1)]
    public async Task Summaries_are_stored_only_once_the_previous_release_cannot_return(int level, int summaries)
    {
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(RowsKind.Model, cacheBytes: 1 << 20);
        store.Level = FeatureLevel.Of(level);
        using var rows = (DiskRows)store.Create();
        await WriteAndSaveAsync(store, rows, "a");
        // The engine holds the row, a header and its list of spaces.
        Assert.Equal(3 + summaries, ((SimulatedRowEngine)store.Access!.Engine).Count);
    }

    [Fact]
    public void A_summary_of_version_0_9_0_is_read()
    {
        ReadOnlySpan<byte> key = EngineFormat.SummaryKey(new ByteBuffer(), 5, ColumnFamily.Default, "a"u8);
        Assert.Equal("0100000000000000050761", Convert.ToHexString(key));
        Assert.Equal(new RowSummary(new RowHeader(300, 7), Large),
            EngineFormat.ReadSummaryValue(Convert.FromHexString("AC0207A01F")));
    }

    [Fact]
    public void A_summary_describes_its_row_wherever_a_checkpoint_is_interrupted()
    {
        for (int operations = 0; operations < 14; operations++)
        {
            EngineStage stage = StartWithSummaries(nodes: 1);
            stage.Put("a", new string('x', Large));
            stage.Checkpoint(stage.FirstNode);
            stage.Put("a", new string('y', 2 * Large));
            stage.Cluster.Disks[stage.FirstNode].PowerOffAfter(operations);
            stage.Checkpoint(stage.FirstNode);
            stage.Restart(stage.FirstNode);
            Assert.Equal(new string('y', 2 * Large), stage.Cluster.Get(stage.Client, "a"));
            RequireBytes(stage, 1 + (2 * Large));
        }
    }

    [Fact]
    public void A_summary_goes_when_its_row_shrinks_or_is_deleted()
    {
        EngineStage stage = StartWithSummaries(nodes: 1);
        foreach (string key in new[] { "a", "b" }) stage.Put(key, new string('x', Large));
        stage.Checkpoint(stage.FirstNode);
        stage.Put("a", "1");
        stage.Cluster.Run(() => stage.Client.DeleteAsync(Bytes.Of("b")));
        stage.Checkpoint(stage.FirstNode);
        stage.Restart(stage.FirstNode);
        foreach (string key in new[] { "a", "b" }) stage.Put(key, new string('y', 3 * Large));
        RequireBytes(stage, 2 + (6 * Large));
    }

    private EngineStage StartWithSummaries(int nodes)
    {
        var stage = new EngineStage(nodes, _faults);
        NodeName leader = stage.Cluster.Leader();
        stage.Cluster.RunUntil(() => stage.Cluster.ReplicaOn(leader).State.Level.Number >= FeatureLevel.RowSummaries,
            TimeSpan.FromSeconds(20), "the group has the level of summaries");
        return stage;
    }

    private static long BytesOn(EngineStage stage, NodeName node) =>
        stage.Cluster.ReplicaOn(node).State.Rows.KeyValueBytes;

    private static void RequireBytes(EngineStage stage, long bytes)
    {
        long counted = BytesOn(stage, stage.FirstNode);
        Assert.True(counted == bytes, $"a summary was wrong: the rows count {counted} bytes instead of {bytes}");
    }

    private static async Task WriteAndSaveAsync(RowsUnderTest store, DiskRows rows, params string[] keys)
    {
        foreach (string key in keys) rows.Set(ColumnFamily.Default, Bytes.Of(key), new byte[Large], new RowHeader(1));
        RowSaving saving = store.BeginSaving(rows)!;
        await RowsUnderTest.WriteAsync(saving);
        rows.EndSaving(saving);
    }
}
