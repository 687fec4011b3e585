using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A data directory changes its engine only when it is told to, and always keeps its state.</summary>
public sealed class ConversionTests
{
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(StoreEngine.Memory, StoreEngine.Disk, StoreEngine.Disk)]
    [InlineData(StoreEngine.Memory, StoreEngine.Disk, StoreEngine.Memory)]
    [InlineData(StoreEngine.Disk, StoreEngine.Memory, StoreEngine.Memory)]
    [InlineData(StoreEngine.Disk, StoreEngine.Memory, StoreEngine.Disk)]
    public void A_conversion_that_is_interrupted_anywhere_keeps_every_row_version_and_deadline(
        StoreEngine first, StoreEngine interrupted, StoreEngine last)
    {
        for (int operations = 0; operations < 36; operations++)
        {
            var stage = new EngineStage(nodes: 1, engine: first);
            NodeName node = stage.FirstNode;
            stage.Cluster.Run(() => stage.Client.PutAsync("mortal"u8.ToArray(), "1"u8.ToArray(), TimeSpan.FromDays(1)));
            stage.Checkpoint(node);
            stage.Put("logged", "2");
            string[] before = RowsOf(stage);

            stage.Cluster.CrashNode(node);
            stage.Engine = interrupted;
            stage.Cluster.Disks[node].PowerOffAfter(operations);
            stage.Cluster.StartNode(node);
            stage.Cluster.RunFor(Seconds(2));
            stage.Engine = last;
            stage.Restart(node, CrashLoss.Random);

            stage.Cluster.RunFor(Seconds(2));
            Assert.Equal(before, RowsOf(stage));
            Assert.Equal(last == StoreEngine.Disk, stage.Cluster.Disks[node].Files.Contains("rows"));
            Assert.Equal(last == StoreEngine.Disk, CheckpointFile.Is(stage.Cluster.ReplicaOn(node).Storage.Snapshot!));
        }
    }

    [Theory]
    [InlineData(StoreEngine.Memory)]
    [InlineData(StoreEngine.Disk)]
    public void A_directory_keeps_its_engine_if_none_is_named(StoreEngine engine)
    {
        var stage = new EngineStage(nodes: 1, engine: engine, change: options => options with
        {
            PerNode = node => node with { EngineOfNewStores = StoreEngine.Disk },
        });
        stage.Engine = null;
        stage.Restart(stage.FirstNode);
        Assert.Equal(engine == StoreEngine.Disk, IsOnDisk(stage));
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "has set no DiskEngine")]
    public void A_new_store_uses_the_disk_or_warns_why_it_cannot(bool hasEngine, string? reason)
    {
        var log = new LogLines();
        var stage = new EngineStage(nodes: 1, change: options => options with
        {
            Engine = _ => null,
            Logger = log,
            PerNode = node => node with
            {
                EngineOfNewStores = StoreEngine.Disk,
                DiskEngine = hasEngine ? node.DiskEngine : null,
            },
        });
        Assert.Equal(reason is null, IsOnDisk(stage));
        string[] warnings = [.. log.Lines.Where(line => line.Contains("keeps its rows in memory instead"))];
        if (reason is null) Assert.Empty(warnings);
        else Assert.Contains(reason, Assert.Single(warnings));
    }

    [Fact]
    public void A_new_store_that_is_set_to_the_disk_does_not_start_without_the_engine()
    {
        var cluster = new StoreCluster(new StoreClusterOptions
        {
            Nodes = 1,
            Engine = _ => StoreEngine.Disk,
            PerNode = node => node with { DiskEngine = null },
        });
        cluster.StartNode(cluster.Names[0]);
        cluster.RunFor(Seconds(1));
        Assert.Contains("is set to keep its rows on the disk", cluster.StartFailure[cluster.Names[0]].Message);
    }

    [Fact]
    public void Rows_on_disk_never_fall_back_to_memory()
    {
        bool hasEngine = true;
        var stage = new EngineStage(nodes: 1, change: options => options with
        {
            PerNode = node => hasEngine ? node : node with { DiskEngine = null },
        });
        (hasEngine, stage.Engine) = (false, null);
        stage.Cluster.CrashNode(stage.FirstNode);
        stage.Cluster.StartNode(stage.FirstNode);
        stage.Cluster.RunFor(Seconds(1));
        Assert.Contains("its rows are on the disk", stage.Cluster.StartFailure[stage.FirstNode].Message);
    }

    private static bool IsOnDisk(EngineStage stage) =>
        stage.Cluster.Nodes[stage.FirstNode].GetStatus().Health!.Engine is not null;

    private static string[] RowsOf(EngineStage stage)
    {
        List<string> rows = [];
        using IRowCursor cursor = stage.Cluster.ReplicaOn(stage.FirstNode).State.Rows.Cursor(ColumnFamily.Default);
        for (bool found = cursor.SeekAtOrAfter([]); found; found = cursor.MoveNext())
            rows.Add($"{Bytes.Text(cursor.Key.ToArray())} {Bytes.Text(cursor.Value.ToArray())} {cursor.Header}");
        Assert.Equal(2, rows.Count);
        return [.. rows];
    }
}
