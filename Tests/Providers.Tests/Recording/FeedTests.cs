using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(RecordingCluster))]
public sealed class FeedTests(RecordingCluster cluster)
{
    [Theory]
    [InlineData(SiloBuild.Whole)]
    [InlineData(SiloBuild.Lean)]
    public async Task Subscribers_on_a_silo_and_a_client_get_each_write_and_clear_with_growing_versions(SiloBuild writer)
    {
        var onClient = new FeedLog<Purchase>();
        StreamSubscriptionHandle<StateChanged<Purchase>> handle = await cluster.Client.GetStreamProvider(RecordingCluster.Streams)
            .GetStream<StateChanged<Purchase>>(nameof(Purchase), "changes").SubscribeAsync(onClient);
        IPurchaseGrain grain = await cluster.NewGrainAsync(writer);
        string?[] texts = ["a", "b", null, "c"];
        List<long> versions = [0];
        foreach (string? text in texts)
        {
            versions.Add(await grain.WriteAsync(text));
            await grain.DoAsync(own => own.Order.ReadStateAsync());
        }
        StateChanged<Purchase>[] changes = await PurchaseFeedGrain.Log.WaitAsync(grain, texts.Length);
        Assert.Equal(texts.Select(text => ("order", text is null ? StateChangeKind.Cleared : StateChangeKind.Written, text)),
            changes.Select(change => (change.StateName, change.Kind, change.State?.Text)));
        Assert.All(changes, (change, i) => Assert.InRange(change.Version, versions[i] + 1, versions[i + 1]));
        Assert.Equal(changes, await onClient.WaitAsync(grain, texts.Length));
        await handle.UnsubscribeAsync();
    }

    [Fact]
    public async Task An_expiry_is_an_event()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.WriteAsync("brief", TimeSpan.Zero);
        Assert.Equal([(StateChangeKind.Written, "brief"), (StateChangeKind.Expired, null)],
            (await PurchaseFeedGrain.Log.WaitAsync(grain, 2)).Select(change => (change.Kind, change.State?.Text)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_operators_edit_reaches_the_feed_and_the_history(bool throughSilo)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.WriteAsync("a");
        var edits = new HandEdits(cluster.Store, throughSilo ? cluster.Client.ServiceProvider.GetRequiredService<IStateEditor>() : null);
        Assert.True((await edits.ChangeAsync(cluster.AddressOf(grain), Encoding.UTF8.GetBytes("{\"Text\":\"b\"}"), (_, _) => true, default)).Applied);
        Assert.True((await edits.ChangeAsync(cluster.AddressOf(grain), null, (_, _) => true, default)).Applied);
        Assert.Equal(["a", "b", null], (await PurchaseFeedGrain.Log.WaitAsync(grain, 3)).Select(change => change.State?.Text));
        Assert.Equal([null, "b", "a"],
            await cluster.States().ListVersionsAsync<Purchase>(grain.GetGrainId(), "order").Select(one => one.State?.Text).ToListAsync());
    }

    [Theory]
    [InlineData(600_000)]
    [InlineData(1_200_000)]
    public async Task A_large_state_is_read_at_delivery_and_flagged_if_it_has_changed(int length)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.WriteAsync(new('a', length));
        StateChanged<Purchase> change = Assert.Single(await PurchaseFeedGrain.Log.WaitAsync(grain, 1));
        Assert.Equal((new string('a', length), false), (change.State!.Text, change.IsStateNewer));

        await grain.WriteAsync("b");
        var late = new FeedEvent(cluster.AddressOf(grain), change.Version, FeedCause.Written, change.Time, Stamp: 0, Value: null);
        Assert.Equal(change with { State = new("b"), IsStateNewer = true },
            await cluster.Client.ServiceProvider.GetRequiredService<IFeedDecoder>().DecodeAsync(late.Encode(), default));
    }

    [Fact]
    public async Task A_stream_filter_holds_back_no_event_of_a_feed()
    {
        var log = new FeedLog<NameClaim>();
        StreamSubscriptionHandle<StateChanged<NameClaim>> handle = await cluster.Client.GetStreamProvider(RecordingCluster.Filtered)
            .GetStream<StateChanged<NameClaim>>("claims", "changes").SubscribeAsync(log);
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.PutAsync("a", new NameClaim { Count = 7 });
        Assert.Equal(7, Assert.Single(await log.WaitAsync(grain, 1)).State!.Count);
        await handle.UnsubscribeAsync();
    }
}
