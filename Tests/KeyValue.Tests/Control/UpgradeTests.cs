using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.RangeDeletes;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>A cluster that begins with the formats of version 0.8.0.</summary>
public sealed class UpgradeTests
{
    private static readonly TimeSpan Hold = TimeSpan.FromMinutes(10);

    private readonly Dictionary<NodeName, Func<StoreNodeOptions, StoreNodeOptions>> _programs = [];
    private readonly StoreCluster _cluster;
    private readonly KvClient _client;

    public UpgradeTests()
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions { KeepFormatsFor = Hold },
            Joining = [new("node-4")],
            PerNode = options => _programs.GetValueOrDefault(options.Name, Older)(options),
        });
        _client = _cluster.CreateClient();
        // A real older controller would not have waived the wait. This one takes that back after a minute.
        _cluster.RunFor(Seconds(70));
        _cluster.Put(_client, "a", "1");
    }

    private string Formats => _cluster.Run(() => _client.GetFormatsAsync());

    private string Status => _cluster.Administer(new UpgradeStatusRequest()).Text;

    [Fact]
    public void A_new_cluster_begins_with_the_newest_formats()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new ControllerOptions() });
        Assert.Equal("0.9.0", cluster.Run(() => cluster.CreateClient().GetFormatsAsync()));
        Assert.StartsWith("formats 0.9.0: older versions cannot", cluster.Administer(new UpgradeStatusRequest()).Text);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void The_old_formats_stay_for_the_set_time_and_a_new_controller_continues_the_count()
    {
        RestartAll(options => options);
        Assert.StartsWith("formats 0.8.0: kept for 0 h 10 min more", Status);
        _cluster.RunFor(Hold / 2);
        Restart(_cluster.Leader(GroupId.Meta), options => options);
        _cluster.RunFor(Hold * 0.4);
        // The calls of 0.8.0 do not end the wait.
        Assert.Equal(2, _cluster.Run(() => _client.IncrementAsync("a", 1, Hold)));
        Assert.True(_cluster.Run(() => _client.IncrementWithinAsync("a", -1, min: 0)).Applied);
        Assert.Equal((1, 1), (_cluster.Count(_client), _cluster.DeletePrefix(_client, "a")));
        Assert.Equal("0.8.0", Formats);
        _cluster.RunFor(Hold * 0.25);
        Assert.Equal("0.9.0", Formats);
        Assert.All(_cluster.Nodes.Values.SelectMany(node => node.Replicas),
            replica => Assert.Equal(FeatureLevel.Highest, replica.State.Level));
    }

    [Fact]
    public void The_count_is_hidden_from_older_controllers()
    {
        RestartAll(options => options);
        _cluster.RunFor(Hold / 2);
        GroupState meta = _cluster.ReplicaOn(_cluster.Leader(GroupId.Meta), GroupId.Meta).State;
        Assert.False(meta.Rows.TryGet(ColumnFamily.Default, "u"u8, out _, out _));
        Assert.True(meta.Rows.TryGet(MetaRows.HiddenFamily, "u"u8, out _, out _));
    }

    [Fact]
    public void Finishing_is_refused_while_a_node_is_older_or_down_and_then_takes_effect_at_once()
    {
        foreach (NodeName node in _cluster.Names.Skip(1)) Restart(node, options => options);
        RequireRefused("a version before 0.9.0 or has KeepFormats (reported by node-1)");
        Restart(_cluster.Names[0], options => options with { LevelLimit = () => FeatureLevel.Floor });
        RequireRefused("KeepFormats (reported by node-1)");
        _cluster.CrashNode(_cluster.Names[0]);
        _cluster.RunFor(Seconds(10));
        RequireRefused("do not answer (node-1)");
        _programs[_cluster.Names[0]] = options => options;
        _cluster.StartNode(_cluster.Names[0]);
        _cluster.RunFor(Seconds(10));

        Assert.Equal(AdministrationStatus.Done, _cluster.Complete(new FinishUpgradeRequest()).Status);
        Assert.All(_cluster.Nodes.Values, node => Assert.Equal(FeatureLevel.Highest.Number, node.Ranges.Level));
        Assert.Equal(AdministrationStatus.Done, _cluster.Administer(new FinishUpgradeRequest()).Status);
    }

    [Fact]
    public void The_first_call_that_needs_the_new_formats_ends_the_wait()
    {
        Assert.StartsWith("A new call needs all nodes to run version 0.9.0", Assert.Throws<UpgradeNeededException>(
            () => _cluster.Run(() => _client.UseFormatsAsync(FeatureLevel.Release090, "A new call", default))).Message);
        RestartAll(options => options);
        _cluster.Run(() => _client.UseFormatsAsync(FeatureLevel.Release090, "A new call", default));
        Assert.StartsWith("formats 0.9.0: older versions cannot", Status);
    }

    [Theory]
    [InlineData(new byte[] { 1, 0, 15 }, "This client is too old for the cluster")]
    [InlineData(new byte[] { 1, 0, 15, FeatureLevel.Floor }, "formats 0.8.0: kept for")]
    public void The_tool_of_an_earlier_version_leaves_the_way_back_open(byte[] finish, string answer)
    {
        RestartAll(options => options);
        Assert.True(AdministrationCodec.TryDecodeRequest(finish, out AdministrationRequest released));
        Assert.StartsWith(answer, _cluster.Complete(released).Text);
        Assert.StartsWith("formats 0.8.0: kept for", Status);
    }

    [Fact]
    public void A_new_node_that_keeps_the_formats_learns_those_in_use_before_it_has_a_replica()
    {
        var joining = new NodeName("node-4");
        _cluster.Complete(new SwitchBalanceRequest(On: false));
        _programs[joining] = options => options with { LevelLimit = () => FeatureLevel.Floor };
        _cluster.StartJoiningNode(joining);
        _cluster.RunFor(Seconds(20));
        Assert.Empty(_cluster.Nodes[joining].Replicas);
        Assert.Equal(FeatureLevel.Floor, _cluster.Nodes[joining].Ranges.Level);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void The_way_back_stays_open_through_random_restarts_and_rollbacks()
    {
        for (int seed = 0; seed < 100; seed++) new FormatHoldModel(seed).Run();
    }

    private static StoreNodeOptions Older(StoreNodeOptions options) => options with { KnownLevel = FeatureLevel.Floor };

    private void RequireRefused(string why)
    {
        AdministrationAnswer answer = _cluster.Administer(new FinishUpgradeRequest());
        Assert.Equal(AdministrationStatus.Refused, answer.Status);
        Assert.Contains(why, answer.Text);
        Assert.Contains(why, Status);
        Assert.Equal("0.8.0", Formats);
    }

    private void RestartAll(Func<StoreNodeOptions, StoreNodeOptions> program)
    {
        foreach (NodeName node in _cluster.Names) Restart(node, program);
    }

    private void Restart(NodeName node, Func<StoreNodeOptions, StoreNodeOptions> program)
    {
        _programs[node] = program;
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
        _cluster.RunFor(Seconds(10));
    }
}
