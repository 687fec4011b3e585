using Orleans.Raft.Core;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Storage.PostgreSql;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests two activations of one replica under load, on real storage. On a disk, one silo may activate a
/// replica twice. In PostgreSQL, two silos may activate it.</summary>
[Collection(nameof(SharedFailingCluster))]
[Trait(Tier.Name, Tier.All)]
public sealed class TwoActivationsTests(SharedFailingCluster shared, PostgresFixture server, ITestOutputHelper output)
    : IClassFixture<PostgresFixture>
{
    private static readonly int Operations = Effort.Scaled(2_000);

    [PostgresFact]
    public async Task If_two_silos_host_a_slot_in_PostgreSQL_only_one_continues_and_the_history_is_linearizable()
    {
        var databases = new Dictionary<NodeName, PostgresOptions>();
        foreach (NodeName slot in SlotTestCluster.Slots)
        {
            databases[slot] = new PostgresOptions
            {
                ConnectionString = await server.CreateDatabaseAsync(),
                Slot = slot.Value,
            };
            await new SlotSchema(databases[slot]).PrepareAsync(Guid.NewGuid);
        }
        await using SlotTestCluster cluster = await SlotTestCluster.StartAsync(silos: 3,
            connect: slot => new PostgresSlotDatabase(databases[slot]));
        output.WriteLine($"time {await SlotTests.HostTwiceAsync(cluster, Operations)}");
    }

    [Fact]
    public async Task If_two_activations_open_one_disk_only_one_continues_and_the_history_is_linearizable()
    {
        RaftTestCluster silos = await shared.TakeAsync();
        var options = HistoryLoadOptions.For(await silos.Administration.GetStatusAsync(), "W", "X", "Y", "x", "z");
        var load = new HistoryLoad(silos.Store, options);
        await load.RunWhileAsync(Operations, async answeredAsync =>
        {
            foreach (NodeName silo in RaftTestCluster.Names)
            {
                await answeredAsync(Effort.Scaled(300));
                await Task.WhenAll(silos.NodeOf(silo).Store!.OwnGroups
                    .Select(group => ActivateTwiceAsync(silos.NodeOf(silo).Store!, group)));
            }
        });
        output.WriteLine($"time {load.Judge("two activations on a disk")}");
    }

    /// <summary>
    /// Opens a second activation of a replica, and waits until the silo has started a third. This method stops the
    /// second activation, unless the silo has already replaced it.
    /// </summary>
    private static async Task ActivateTwiceAsync(StoreNode store, GroupId group)
    {
        Replica first = store.Find(group)!;
        Replica second = await store.OpenReplicaAsync(group, TaskScheduler.Default);
        await RaftTestCluster.WaitAsync("the first activation's replica has stopped",
            () => first.StopReason is not null);
        await RaftTestCluster.WaitAsync("the second one leads, follows or has stopped",
            () => second.Leader is not null || second.StopReason is not null);
        second.Stop("its grain was deactivated");
        await RaftTestCluster.WaitAsync("the silo activated the replica again",
            () => store.Find(group) is { StopReason: null, Leader: not null } third
                && third.Incarnation > second.Incarnation);
    }
}
