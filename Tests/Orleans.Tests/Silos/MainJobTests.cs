using System.Text;
using Orleans.Raft.Client;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>What the product is for, on three silo processes.</summary>
public sealed class MainJobTests(SharedSilos shared) : IClassFixture<SharedSilos>
{
    private static readonly byte[][] Keys = [.. Enumerable.Range('!', 90).Select(first => Encoding.ASCII.GetBytes($"{(char)first}/key"))];

    [Fact]
    public async Task A_client_of_IKvGrain_keeps_its_writes_when_groups_are_added_and_a_leader_is_killed()
    {
        SiloCluster silos = await shared.TakeAsync();
        await using StoreClient client = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(silos.Gateways));
        IKvGrain kv = client.Grains.GetGrain<IKvGrain>(0);
        await Task.WhenAll(Keys.Select(key => kv.Put(key, key)));

        int groups = (await client.Administration.GetStatusAsync()).Groups.Count + 4;
        await client.Administration.CompleteAsync(new GrowGroupsRequest(groups), TimeProvider.System);
        await WaitAsync("the new groups serve, and the first silo leads a group", status =>
            status.Groups.Count == groups && RaftTestCluster.AreAllLive(status) && status.Groups.Any(IsLedByFirstSilo));
        await Task.WhenAll(Keys.Select(key => kv.Append(key, [1])));

        silos.Kill(0);
        await WaitAsync("the other silos lead all groups", status => status.Groups.All(group => group.Leader is not null && !IsLedByFirstSilo(group)));
        await Task.WhenAll(Keys.Select(key => kv.Append(key, [2])));

        Assert.Equal(Keys.Select(byte[]? (key) => [.. key, 1, 2]), await Task.WhenAll(Keys.Select(key => kv.Get(key))));

        Task WaitAsync(string what, Func<ClusterStatus, bool> holds) =>
            RaftTestCluster.WaitAsync(what, async () => holds(await client.Administration.GetStatusAsync()));
    }

    private static bool IsLedByFirstSilo(GroupStatus group) => group.Leader?.Value == SiloCluster.NameOf(0);
}
