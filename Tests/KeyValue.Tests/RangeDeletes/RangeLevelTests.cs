using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Repair;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>A cluster that begins with the formats of version 0.2.0.</summary>
public sealed class RangeLevelTests
{
    private readonly Dictionary<NodeName, Func<StoreNodeOptions, StoreNodeOptions>> _programs = [];
    private readonly StoreCluster _cluster;
    private readonly KvClient _client;

    public RangeLevelTests()
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions(),
            PerNode = options => _programs.GetValueOrDefault(options.Name)?.Invoke(options)
                ?? options with { KnownLevel = FeatureLevel.Versions },
        });
        _client = _cluster.CreateClient();
        // After a minute with older nodes, the cluster no longer counts as new.
        _cluster.RunFor(Seconds(70));
        _cluster.Put(_client, "a", "1");
    }

    [Fact]
    public void Range_deletes_and_counts_are_refused_until_the_last_node_is_upgraded()
    {
        foreach (NodeName node in _cluster.Names)
        {
            RequireOldFormats();
            Restart(node, options => options);
        }
        Assert.Equal((1, 1), (_cluster.Count(_client), _cluster.DeletePrefix(_client, "a")));
        Assert.Equal("0.3.0", _cluster.Run(() => _client.GetFormatsAsync()));
    }

    [Fact]
    public void Upgraded_nodes_keep_the_formats_while_an_older_process_may_take_their_place()
    {
        foreach (NodeName node in _cluster.Names) Restart(node, options => options with { LevelLimit = () => 1 });
        RequireOldFormats();
    }

    [Fact]
    public void Nodes_that_are_told_to_keep_the_formats_do_so_even_through_a_recovery()
    {
        foreach (NodeName node in _cluster.Names) Restart(node, options => options with { HasOlderHosts = () => true });
        RequireOldFormats();
        foreach (NodeName node in _cluster.Names.Skip(1)) _cluster.CrashNode(node);
        _cluster.RunFor(Seconds(10));
        _cluster.Recover();
        _cluster.RunFor(Seconds(10));
        RequireOldFormats();
    }

    private void Restart(NodeName node, Func<StoreNodeOptions, StoreNodeOptions> program)
    {
        _programs[node] = program;
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
        _cluster.RunFor(Seconds(10));
    }

    private void RequireOldFormats()
    {
        foreach (Func<long> call in new Func<long>[] { () => _cluster.DeletePrefix(_client, "a"), () => _cluster.Count(_client) })
            Assert.Contains("needs all nodes to run version 0.3.0", Assert.Throws<UpgradeNeededException>(() => call()).Message);
        KeyValueEntry row = Assert.Single(_cluster.Scan(_client, KeyRange.All, new ScanOptions { KeysOnly = true }));
        Assert.True(row.Value.IsEmpty);
        Assert.NotNull(_cluster.Run(() => _client.ReadAsync("a")));
        Assert.Equal("0.2.0", _cluster.Run(() => _client.GetFormatsAsync()));
        Assert.All(_cluster.Nodes.Values.SelectMany(node => node.Replicas),
            replica => Assert.Equal(new FeatureLevel(1, "0.2.0"), replica.State.Level));
    }
}
