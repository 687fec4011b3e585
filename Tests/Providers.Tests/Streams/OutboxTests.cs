using Orleans.Raft.Extensions;
using Orleans.Raft.Orleans.Tests;
using Orleans.Storage;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class OutboxTests(SharedCluster cluster)
{
    [Theory]
    [InlineData("1 2 write 3 write write", "1 2 3")]
    [InlineData("1 read 2 write", "2")]
    [InlineData("1 write 2 end", "1")]
    [InlineData("1 2b read-b write-b 3b write-b end", "3")]
    [InlineData("1 read-b write-b write", "1")]
    [InlineData("any write-b write", "0")]
    [InlineData("1 write 2 clear 3 write clear 4 write clear 5 write", "1 2 3 4 5")]
    public async Task Events_appear_exactly_with_the_write_of_their_state(string steps, string expected)
    {
        (IStagingGrain grain, Recorder<int> recorder) = await StartAsync();
        await grain.Run(steps);
        await grain.Run("read 99 write");
        Assert.Equal($"{expected} 99".Split(' ').Order(), (await recorder.NextAsync(expected.Split(' ').Length + 1))
            .Select(n => $"{n}").Order());
    }

    [Fact]
    public async Task The_events_of_one_state_keep_their_order_even_if_it_is_deleted()
    {
        (IStagingGrain grain, Recorder<int> recorder) = await StartAsync();
        await grain.Run(
            string.Join(' ', Enumerable.Range(0, 60).Select(n => n % 3 == 2 ? $"{n} write clear" : $"{n} write")));
        Assert.Equal(Enumerable.Range(0, 60), await recorder.NextAsync(60));
    }

    [Fact]
    public async Task A_write_that_conflicts_and_an_event_above_the_limit_publish_nothing()
    {
        (IStagingGrain grain, Recorder<int> recorder) = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.Run("rival 1 write"));
        await Assert.ThrowsAsync<ArgumentException>(() => grain.Run("huge"));
        await grain.Run("read 2 write");
        Assert.Equal([2], await recorder.NextAsync(1));
    }

    [Theory]
    [InlineData("1 2 unstage-1 write", "2")]
    [InlineData("1 1 unstage-1 write", "1")]
    [InlineData("taken 1 try undo 2 write", "2")]
    [InlineData("taken 1 try undo ; count write", "")]
    [InlineData("taken 1 try ; free count write", "1")]
    [InlineData("taken 1 try free write", "1")]
    [InlineData("taken 1 try free 1 write", "1")]
    [InlineData("taken 1 try free 2 write", "1 2")]
    [InlineData("count write clearing count 1 write", "")]
    [InlineData("count 1 taken try undo keep write", "1")]
    [InlineData("count 1 ; taken 2 try undo keep unstage-2 write", "1")]
    [InlineData("taken 1 queue 2 try undo 3 write", "3")]
    [InlineData("large 1 try small keep write", "1")]
    [InlineData("large 1 try small unstage-1 write", "")]
    [InlineData("large 1 try read count write", "")]
    public async Task After_a_failed_write_an_event_appears_only_with_its_change(string calls, string expected)
    {
        (IStagingGrain other, Recorder<int> recorder) = await StartAsync();
        IClaimingGrain grain = await ClaimAsync(other);
        foreach (string steps in calls.Split(" ; ")) await grain.Run(steps);
        await grain.Run("read 99 write");
        int[] events = [.. expected.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse), 99];
        Assert.Equal(events, await recorder.NextAsync(events.Length));
    }

    [Theory]
    [InlineData("large 1 try", "small write")]
    [InlineData("large 1 try", "clear")]
    [InlineData("count", "taken 1 try own write")]
    [InlineData("count 1", "taken 2 try undo write")]
    public async Task A_write_is_refused_if_it_may_lack_the_change_of_an_event(string first, string second)
    {
        (IStagingGrain other, Recorder<int> recorder) = await StartAsync();
        IClaimingGrain grain = await ClaimAsync(other);
        await grain.Run(first);
        Assert.Contains(
            "KeepStagedEvents", (await Assert.ThrowsAsync<InconsistentStateException>(() => grain.Run(second))).Message);
        await grain.Run("99 write");
        Assert.Equal([99], await recorder.NextAsync(1));
    }

    [Fact]
    public async Task Staged_events_migrate_with_their_grain_and_stay_with_their_state()
    {
        (IStagingGrain grain, Recorder<int> recorder) = await StartAsync();
        await grain.Run("1 2b");
        await MigrateAsync(grain);
        await grain.Run("3 4b");
        await MigrateAsync(grain);
        await grain.Run("write-b 5 write");
        Assert.Equal([2, 4, 1, 3, 5], await recorder.NextAsync(5));
    }

    [Fact]
    public async Task A_state_that_could_not_publish_an_event_refuses_it()
    {
        (IStagingGrain staging, Recorder<int> recorder) = await StartAsync();
        var grain = cluster.Client.GetGrain<IClaimingGrain>(staging.GetPrimaryKey());
        Assert.Contains("'foreign'", (await Assert.ThrowsAsync<InvalidOperationException>(() => grain.Run("foreign"))).Message);
        await MigrateAsync(grain);
        await Assert.ThrowsAsync<InvalidOperationException>(() => grain.Run("foreign"));
        Assert.Contains("name the event's state",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => grain.Run("any"))).Message);
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => cluster.Client.GetGrain<IForeignGrain>(staging.GetPrimaryKey()).Stage());
        await grain.Run("1 write");
        Assert.Equal([1], await recorder.NextAsync(1));
    }

    [Fact]
    public async Task An_event_is_in_its_queue_when_the_write_returns()
    {
        (IStagingGrain grain, Recorder<int> recorder) = await StartAsync();
        IAsyncStream<int> stream =
            cluster.Client.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", grain.GetPrimaryKey());
        for (int i = 0; i < 40; i += 2)
        {
            await grain.Run($"{i} write");
            await stream.OnNextAsync(i + 1);
        }
        Assert.Equal(Enumerable.Range(0, 40), await recorder.NextAsync(40));
    }

    private async Task MigrateAsync(IStepsGrain grain)
    {
        SiloAddress from = await grain.Where();
        await grain.MoveTo(cluster.Cluster.Silos.First(silo => !silo.SiloAddress.Equals(from)).SiloAddress);
        await RaftTestCluster.WaitAsync("the grain has migrated", async () => !from.Equals(await grain.Where()));
    }

    /// <summary>Returns a grain whose step "taken" claims the name of another.</summary>
    private async Task<IClaimingGrain> ClaimAsync(IStagingGrain forKey)
    {
        await cluster.Client.GetGrain<IClaimingGrain>(ClaimingGrain.RivalOf(forKey.GetPrimaryKey())).Run("own write");
        return cluster.Client.GetGrain<IClaimingGrain>(forKey.GetPrimaryKey());
    }

    private async Task<(IStagingGrain, Recorder<int>)> StartAsync()
    {
        // Until a silo's client has its routes, events go through the outbox, which keeps only one state's order.
        await Task.WhenAll(
            cluster.Cluster.Silos.Select(silo => silo.ServiceProvider.GetStore().GetLimitsAsync().AsTask()));
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var recorder = new Recorder<int>();
        await stream.SubscribeAsync(recorder);
        return (cluster.Client.GetGrain<IStagingGrain>(Guid.Parse(stream.StreamId.GetKeyAsString())), recorder);
    }
}
