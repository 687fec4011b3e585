using Orleans.Raft.Grains;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how the table of slots is kept in grain storage, with Orleans' default serializer.</summary>
[Collection(nameof(SharedSlots))]
public sealed class SlotTableStoreTests(SharedSlots shared)
{
    [Fact]
    public async Task Reading_the_table_changes_neither_the_empty_table_nor_one_that_was_read_before()
    {
        SlotTestCluster cluster = await shared.TakeAsync();
        var store = new SlotTableStore(cluster.Silos.ServicesOf(RaftTestCluster.Names[0]));

        SlotTable first = await store.ReadAsync(), second = await store.ReadAsync();

        Assert.Equal(SlotTestCluster.Slots.Length, first.Slots.Length);
        Assert.NotSame(first, second);
        Assert.Equal(0, SlotTable.Empty.Version);
        Assert.Empty(SlotTable.Empty.Slots);
    }
}
