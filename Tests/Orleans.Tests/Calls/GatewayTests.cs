using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests a silo that a client uses as its gateway, and that has no replica of the group that the client
/// needs.</summary>
public sealed class GatewayTests : IAsyncLifetime
{
    private static readonly NodeName Gateway = new("Silo_3");
    private static readonly GroupId First = new(1);

    private readonly RaftTestCluster _cluster = new()
    {
        Silos = 4,
        Configure = raft => raft.Groups = 1,
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_silo_without_a_replica_serves_a_new_group_as_soon_as_its_node_knows_it()
    {
        await _cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: false));
        StoreNode node = _cluster.NodeOf(Gateway).Store!;
        Assert.Null(node.Find(First));
        var connection = new SiloConnection(_cluster.NodesOf(Gateway), _cluster.RouterOf(Gateway));
        GroupReplyStatus first = GroupReplyStatus.Unknown;
        await RaftTestCluster.WaitAsync("a read of the first group ends within its attempt's time",
            async () => (first = await ReadAsync(First)) != GroupReplyStatus.Unknown);
        Assert.Equal(GroupReplyStatus.Answered, first);
        using var deadline = new CancellationTokenSource(RaftTestCluster.Deadline);
        await _cluster.Administration.CompleteAsync(new SplitRequest(Encoding.UTF8.GetBytes("m")), TimeProvider.System,
            cancellationToken: deadline.Token);
        await RaftTestCluster.WaitAsync("the gateway's node has heard of the split",
            () => node.Ranges.Find("m"u8).Group != First);
        GroupId second = node.Ranges.Find("m"u8).Group;
        await RaftTestCluster.WaitAsync("the gateway's silo serves the new group",
            async () => await ReadAsync(second) == GroupReplyStatus.Answered);

        async Task<GroupReplyStatus> ReadAsync(GroupId group)
        {
            var read = new ReadBatchWriter();
            read.AddGet(ColumnFamily.Default, "x"u8);
            var request = new GroupRequest(RequestKind.LinearizableRead, read.ToArray());
            return (await connection.ExecuteAsync(group, request)).Status;
        }
    }
}
