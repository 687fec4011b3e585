using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what the status says about slots.</summary>
[Collection(nameof(SharedSlots))]
public sealed class SlotStatusTests(SharedSlots shared)
{
    [Fact]
    public async Task The_status_says_which_silo_hosts_which_slot_and_which_database_does_not_answer()
    {
        SlotTestCluster cluster = await shared.TakeAsync();
        NodeName[] silos = cluster.Silos.SiloNames;
        ClusterStatus status = await cluster.Silos.Administration.GetStatusAsync();
        Assert.Equal(SlotTestCluster.Slots.Select(slot => cluster.HostsOf(slot, silos).Single().Value),
            status.Nodes.Select(node => node.Silo));
        Assert.All(status.Nodes, node => Assert.Null(node.Problem));

        NodeName slot = SlotTestCluster.Slots[0];
        SiloNodes host = cluster.Silos.NodesOf(cluster.HostsOf(slot, silos).Single());
        cluster.Databases[slot].IsDown = true;
        string expected = $"{slot} has waited for its storage for ";
        await RaftTestCluster.WaitAsync("the silo says why it is not ready", () =>
            host.WhyNotReady is { } why && why.StartsWith(expected, StringComparison.Ordinal)
                && why.Contains($"the database of {slot}", StringComparison.Ordinal));
        Assert.Null(host.WhyNotLive);
        string? problem = (await cluster.Silos.Administration.GetStatusAsync()).Nodes.Single(node => node.Node == slot)
            .Problem;
        Assert.StartsWith(expected, problem, StringComparison.Ordinal);
        cluster.Databases[slot].IsDown = false;
        await RaftTestCluster.WaitAsync("the silo is ready again", () => host.WhyNotReady is null);
    }
}

/// <summary>Tests the status of silos that keep their replicas on their own disks.</summary>
[Collection(nameof(SharedCluster))]
public sealed class StatusWithoutSlotsTests(RaftTestCluster cluster)
{
    [Fact]
    public async Task Without_slots_the_status_names_no_hosts() =>
        Assert.All((await cluster.Administration.GetStatusAsync()).Nodes, node => Assert.Null(node.Silo));
}
