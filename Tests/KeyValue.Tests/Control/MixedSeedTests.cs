using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.PlatformStage;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>
/// A store at level 1, as the seeds run it. Some of its nodes send only the binary control frames, as a seed of 0.8.0
/// does until it has got a record.
/// </summary>
public sealed class MixedSeedTests
{
    private readonly HashSet<string> _oldKinds = [];

    [Theory]
    [InlineData(1, 2, 3)]
    [InlineData(2, 4)]
    [InlineData(4)]
    public void A_lost_seed_is_replaced_whichever_seeds_send_old_frames(params int[] old)
    {
        StoreCluster cluster = Start([.. old.Select(NodeAt)]);
        cluster.Put(cluster.CreateClient(), "silo", "kept");

        cluster.CrashNode(NodeAt(3));
        cluster.StartJoiningNode(NodeAt(4));
        cluster.RunUntil(() => cluster.IsReady(NodeAt(4)), Seconds(60), "the new seed has its replicas");

        // Only with the new seed is there a majority.
        cluster.CrashNode(NodeAt(1));
        cluster.RunFor(Seconds(5));
        Assert.Equal("kept", cluster.Get(cluster.CreateClient(), "silo"));
        Assert.Contains(nameof(NodeReport), _oldKinds);
    }

    [Fact]
    public void A_node_at_level_1_sends_only_records()
    {
        StoreCluster cluster = Start([]);
        HashSet<byte> versions = [];
        cluster.Network.Sent = (_, _, frame) =>
        {
            if (ControlFrame.IsControlFrame(frame.Span)) versions.Add(frame.Span[8]);
        };
        cluster.RunFor(Seconds(5));
        Assert.Equal(FeatureLevel.Versions, cluster.Nodes[NodeAt(1)].Ranges.Level);
        Assert.Equal([5], versions);
    }

    private StoreCluster Start(NodeName[] old)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Groups = 1,
            Controller = new ControllerOptions { IsBalanceOn = false, SelfRepair = new() },
            PerNode = node => node with { LevelLimit = () => FeatureLevel.Versions },
            WrapNetwork = (name, network) => old.Contains(name) ? new OldSender(network, _oldKinds) : network,
        });
        cluster.RunFor(Seconds(8));
        return cluster;
    }

    private sealed class OldSender(INetwork network, HashSet<string> kinds) : INetwork
    {
        public ValueTask SendAsync(NodeName to, ReadOnlyMemory<byte> frame)
        {
            ControlFrame.TryDecode(frame.Span, out FrameHeader header, out ControlMessage? message);
            if (message is null) return network.SendAsync(to, frame);
            kinds.Add(message.GetType().Name);
            return network.SendAsync(to, OldControlWriter.Encode(header, message));
        }
    }
}
