using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Engine;

public sealed class SplitUnderLoadTests
{
    [Theory]
    [InlineData(256, true)]
    [InlineData(8, false)]
    public void Writes_continue_while_a_split_copies_its_rows_as_far_as_the_memory_has_room(int limitMiB, bool continues)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 1,
            Engine = _ => StoreEngine.Disk,
            Replica = new() { NodeLogBytes = 1 << 20, MemoryLimitBytes = limitMiB << 20 },
        });
        KvClient client = cluster.CreateClient(new() { Timeout = Seconds(30) });
        byte[] value = new byte[100_000];
        for (byte key = 1; key < 255; key++) cluster.Run(() => client.PutAsync(new[] { key }, value));
        cluster.EngineOf(cluster.Leader()).Latency = () => cluster.Time.AfterAsync(Seconds(0.05));
        cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).SplitAsync(new byte[] { 2 }, new GroupId(2)));

        TimeSpan slowest = default;
        for (int put = 0; put < 200; put++)
        {
            TimeSpan began = cluster.Time.Now;
            cluster.Run(() => client.PutAsync(new byte[] { 1 }, value));
            slowest = TimeSpan.FromTicks(Math.Max(slowest.Ticks, (cluster.Time.Now - began).Ticks));
            cluster.RunFor(Seconds(0.04));
        }
        Assert.True(continues == slowest < Seconds(0.5), $"the slowest put took {slowest}");
    }
}
