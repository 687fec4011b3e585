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

    private async Task<(IStagingGrain, Recorder<int>)> StartAsync()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var recorder = new Recorder<int>();
        await stream.SubscribeAsync(recorder);
        return (cluster.Client.GetGrain<IStagingGrain>(Guid.Parse(stream.StreamId.GetKeyAsString())), recorder);
    }
}
