using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.RangeDeletes;
using Orleans.Raft.KeyValue.Tests.Repair;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>A cluster that begins with formats below <see cref="FeatureLevel.Floor"/>.</summary>
public sealed class LevelFloorTests
{
    private readonly Dictionary<NodeName, Func<StoreNodeOptions, StoreNodeOptions>> _programs = [];
    private StoreCluster _cluster = null!;
    private KvClient _client = null!;

    private string Status => _cluster.Administer(new UpgradeStatusRequest()).Text;

    [Theory]
    [InlineData(0)]
    [InlineData(FeatureLevel.Release070)]
    public void The_level_rises_to_the_floor_when_the_last_old_node_is_upgraded(int level)
    {
        Start(level);
        foreach (NodeName node in _cluster.Names)
        {
            RequireLevel(level);
            Assert.Contains($"a version before 0.8.0 or has KeepFormats (reported by {node}", Status);
            Restart(node, options => options);
        }
        RequireLevel(FeatureLevel.Floor);
        Assert.StartsWith("formats 0.8.0: kept for", Status);
        Assert.Equal((1, 1), (_cluster.Count(_client), _cluster.DeletePrefix(_client, "a")));
    }

    [Fact]
    public void A_client_that_asks_for_formats_below_the_floor_is_told_to_upgrade()
    {
        Start(FeatureLevel.Floor);
        AdministrationAnswer answer = _cluster.Administer(new FinishUpgradeRequest { Level = FeatureLevel.Release070 });
        Assert.Equal(AdministrationStatus.Refused, answer.Status);
        Assert.Contains("Use version 0.8.0 or later", answer.Text);
        RequireLevel(FeatureLevel.Floor);
    }

    [Fact]
    public void No_format_changes_beside_an_old_node_that_supports_more_than_the_cluster_uses()
    {
        Start(FeatureLevel.Release040);
        Restart(_cluster.Names[0], options => options with { KnownLevel = FeatureLevel.Release070 });
        foreach (NodeName node in _cluster.Names.Skip(1)) Restart(node, options => options);
        AdministrationAnswer answer = _cluster.Administer(new FinishUpgradeRequest { Level = FeatureLevel.Floor });
        Assert.Equal(AdministrationStatus.Refused, answer.Status);
        Assert.Contains("(reported by node-1)", answer.Text);
        RequireLevel(FeatureLevel.Release040);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(FeatureLevel.Release070)]
    public void Old_data_rises_to_the_floor_and_no_further_while_one_node_is_lost(int level)
    {
        Start(level);
        _cluster.CrashNode(_cluster.Names[0]);
        foreach (NodeName node in _cluster.Names.Skip(1)) _cluster.CrashNode(node);
        foreach (NodeName node in _cluster.Names.Skip(1))
        {
            _programs[node] = options => options;
            _cluster.StartNode(node);
        }
        _cluster.RunFor(Seconds(20));
        RequireLevel(FeatureLevel.Floor);
        Assert.Equal("formats 0.8.0: kept, because some nodes do not answer (node-1)", Status);
        Assert.Equal(1, _cluster.Count(_client));
    }

    [Fact]
    public void Nodes_that_are_pinned_to_a_level_keep_it_through_a_loss_and_a_recovery()
    {
        Start(FeatureLevel.Versions);
        foreach (NodeName node in _cluster.Names)
            Restart(node, options => options with { LevelLimit = () => FeatureLevel.Versions });
        foreach (NodeName node in _cluster.Names.Skip(1))
        {
            RequireLevel(FeatureLevel.Versions);
            _cluster.CrashNode(node);
            _cluster.RunFor(Seconds(10));
        }
        _cluster.Recover();
        _cluster.RunFor(Seconds(10));
        RequireLevel(FeatureLevel.Versions);
    }

    private void Start(int level)
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions(),
            PerNode = options => _programs.GetValueOrDefault(options.Name)?.Invoke(options)
                ?? options with { KnownLevel = level },
        });
        _client = _cluster.CreateClient();
        // After a minute with older nodes, the cluster no longer counts as new.
        _cluster.RunFor(Seconds(70));
        _cluster.Put(_client, "a", "1");
    }

    private void Restart(NodeName node, Func<StoreNodeOptions, StoreNodeOptions> program)
    {
        _programs[node] = program;
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
        _cluster.RunFor(Seconds(10));
    }

    private void RequireLevel(int level)
    {
        Assert.Equal("1", _cluster.Get(_client, "a"));
        Assert.All(_cluster.Nodes.Values, node => Assert.Equal(level, node.Ranges.Level));
        Assert.All(_cluster.Nodes.Values.SelectMany(node => node.Replicas),
            replica => Assert.Equal(FeatureLevel.Of(level), replica.State.Level));
    }
}
