using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(RecordingCluster))]
public sealed class EmptyRowTests(RecordingCluster cluster)
{
    [Fact]
    public async Task The_row_of_a_state_that_is_cleared_with_an_event_has_a_time_to_live()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();

        await grain.DoAsync(own =>
        {
            own.StageEvent(own.GetStreamProvider(RecordingCluster.Streams).GetStream<int>("gone", "a"), 1, own.Audit);
            return own.Audit.ClearStateAsync();
        });

        Assert.NotNull((await cluster.Store.ReadAsync(cluster.AddressOf(grain, "audit").RowKey))!.TimeLeft);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(200)]
    public async Task The_rows_of_an_expired_state_go_and_the_versions_in_its_feed_still_grow(int keyLength)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(keyEnd: new('k', keyLength));
        StateAddress state = cluster.AddressOf(grain);
        await grain.WriteAsync("brief", TimeSpan.Zero);
        long expired = (await PurchaseFeedGrain.Log.WaitAsync(grain, 2))[1].Version;
        await grain.DoAsync(own => own.Order.ReadStateAsync());

        await foreach (KeyValueEntry row in cluster.Store.ScanAsync(KeyRange.Prefix(state.RowKey)))
        {
            Assert.NotNull((await cluster.Store.ReadAsync(row.Key))!.TimeLeft);
            await cluster.Store.DeleteAsync(row.Key);
        }
        long version = await grain.WriteAsync("again");

        Assert.InRange((await PurchaseFeedGrain.Log.WaitAsync(grain, 3))[2].Version, expired + 1, version);
    }

    [Fact]
    public async Task A_sweep_deletes_the_empty_rows_of_a_removed_grain_class()
    {
        var states = cluster.Silo().GetRequiredService<SiloStates>();
        StateAddress state = states.AddressOf("Default", new StateRecord(GrainId.Create("removed", "a"), "state"));
        await cluster.Store.PutAsync(state.RowKey, RecordHead.Cleared(stamp: 1));

        await new EmptyRowJob(states).SweepAsync("Default", default);

        Assert.Null(await cluster.Store.GetAsync(state.RowKey));
    }

    [Fact]
    public async Task A_sweep_deletes_lasting_empty_rows_outside_histories_and_their_active_grains_can_write()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        StateAddress audit = cluster.AddressOf(grain, "audit"), order = cluster.AddressOf(grain);
        StateAddress transactional = cluster.AddressOf(grain, "transactional");
        await grain.DoAsync(own => own.WriteBothAsync("old"));
        await cluster.Rows.FenceAsync(transactional, read: null, stamp: 1, default);
        foreach (StateAddress state in new[] { audit, order })
            await new HandEdits(cluster.Store, silos: null).ChangeAsync(state, null, (_, _) => true, default);
        await grain.DoAsync(own => Task.WhenAll(own.Audit.ReadStateAsync(), own.Order.ReadStateAsync()));

        await new EmptyRowJob(cluster.Silo().GetRequiredService<SiloStates>()).SweepAsync("Default", default);

        Assert.Null(await cluster.Store.GetAsync(audit.RowKey));
        Assert.NotNull(await cluster.Store.GetAsync(order.RowKey));
        Assert.NotNull(await cluster.Store.GetAsync(transactional.RowKey));
        await grain.DoAsync(own => own.WriteBothAsync("new"));
    }
}
