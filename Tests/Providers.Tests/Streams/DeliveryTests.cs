using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class DeliveryTests(SharedCluster cluster)
{
    private readonly StreamInspector _inspector = new(cluster.Store);

    [Theory]
    [InlineData(SharedCluster.Streams)]
    [InlineData(SharedCluster.Uncached)]
    public async Task Each_subscriber_gets_events_and_batches_in_order_from_its_subscription_on(string provider)
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(provider);
        Recorder<int> early = new(), late = new();
        StreamSubscriptionHandle<int> handle = await stream.SubscribeAsync(early);
        await stream.PublishAsync(0, 20);
        Assert.Equal(Enumerable.Range(0, 20), await early.NextAsync(20));
        await stream.SubscribeAsync(late);
        await stream.OnNextBatchAsync(Enumerable.Range(20, 300));
        Assert.Equal(Enumerable.Range(20, 300), await early.NextAsync(300));
        // A subscription can also get events that were published just before it.
        Assert.Equal(Enumerable.Range(20, 300), (await late.UntilAsync(319)).SkipWhile(number => number < 20));
        Assert.Equal(early.Tokens.Order().Distinct(), early.Tokens);

        await handle.UnsubscribeAsync();
        await stream.OnNextAsync(-1);
        Assert.Equal([-1], await late.NextAsync(1));
        await stream.SubscribeAsync(early, StreamSubscriptionStartPosition.Latest);
        await stream.OnNextAsync(-2);
        Assert.Equal([-2], (await early.UntilAsync(-2)).SkipWhile(number => number is -1 or >= 20));
    }

    [Fact]
    public async Task Many_producers_of_one_stream_each_keep_their_order()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var seen = new Recorder<int>();
        await stream.SubscribeAsync(seen);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(producer => stream.PublishAsync(100 * producer, 10)));
        Assert.All((await seen.NextAsync(80)).GroupBy(number => number / 100),
            producer => Assert.Equal(Enumerable.Range(100 * producer.Key, 10), producer));
    }

    [Fact]
    public async Task A_batch_observer_gets_all_events_and_each_has_its_request_context()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var seen = new Recorder<string>();
        await stream.SubscribeAsync(async (IList<SequentialItem<int>> batch) =>
        {
            foreach (SequentialItem<int> one in batch)
                await seen.OnNextAsync($"{one.Item}:{RequestContext.Get("who")}");
        });
        await Task.WhenAll(Enumerable.Range(0, 30).Select(async number =>
        {
            if (number % 3 > 0) RequestContext.Set("who", number / 3);
            await stream.OnNextAsync(number);
        }));
        Assert.Equal(Enumerable.Range(0, 30).Select(n => n % 3 > 0 ? $"{n}:{n / 3}" : $"{n}:"),
            await seen.NextAsync(30));
    }

    [Fact]
    public async Task A_filter_sees_each_event_and_does_not_hold_back_a_rewind()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(SharedCluster.Filtered);
        Recorder<int> even = new(), thirds = new();
        await stream.SubscribeAsync(even, token: null, filterData: "..");
        await stream.PublishAsync(1, 20);
        Assert.Equal(Enumerable.Range(1, 10).Select(n => 2 * n), await even.NextAsync(10));
        await stream.SubscribeAsync(thirds, StreamSubscriptionStartPosition.EarliestAvailable, filterData: "...");
        Assert.Equal([3, 6, 9, 12, 15, 18], await thirds.NextAsync(6));
    }

    [Fact]
    public async Task An_implicit_subscriber_resumes_after_the_token_in_its_state()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(space: "implicit");
        for (int round = 0; round < 3; round++)
        {
            await stream.OnNextBatchAsync([3 * round, (3 * round) + 1]);
            await stream.OnNextAsync((3 * round) + 2);
            Assert.Equal(Enumerable.Range(3 * round, 3), await Recorders.Of(stream).NextAsync(3));
            await cluster.Client.GetGrain<IImplicitGrain>(Guid.Parse(stream.StreamId.GetKeyAsString())).Deactivate();
        }
    }

    [Theory]
    [InlineData(SharedCluster.Streams)]
    [InlineData(SharedCluster.Uncached)]
    public async Task A_subscriber_that_hangs_stops_no_other_and_shows_as_lag(string provider)
    {
        IAsyncStream<int>[] streams =
            [.. Enumerable.Range(0, 6).Select(_ => cluster.NewStream<int>(provider, "implicit"))];
        var released = new TaskCompletionSource();
        Recorders.Of(streams[0]).Before = _ => released.Task;
        for (int batch = 0; batch < 5; batch++)
            await Task.WhenAll(streams.Select(stream => stream.PublishAsync(10 * batch, 10)));
        foreach (IAsyncStream<int> other in streams[1..])
            Assert.Equal(Enumerable.Range(0, 50), await Recorders.Of(other).NextAsync(50));
        await Wait.UntilAsync(
            () => AnyQueueAsync(provider, queue => queue is { WaitingStreams: 1, RowsBehind: >= 50, Lag.Ticks: > 0 }));

        released.SetResult();
        Assert.Equal(Enumerable.Range(0, 50), await Recorders.Of(streams[0]).UntilAsync(49));
        await Wait.UntilAsync(async () => !await AnyQueueAsync(provider, queue => queue.RowsBehind > 0));
    }

    [Fact]
    public async Task A_refused_event_alone_becomes_a_dead_letter_and_is_sent_again_to_that_subscriber()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        Recorder<int> picky = new() { Before = n => n == 5
            ? throw new FormatException("not five")
            : Task.CompletedTask }, other = new();
        await stream.SubscribeAsync(picky);
        await stream.SubscribeAsync(other);
        await stream.OnNextBatchAsync(Enumerable.Range(0, 10));
        Assert.Equal([0, 1, 2, 3, 4, 6, 7, 8, 9], await picky.UntilAsync(9));
        DeadLetter letter = Assert.Single(await LettersOfAsync(stream));
        Assert.Equal("FormatException: not five", letter.Reason);
        Assert.Matches("no stream provider evnets; .* events", await cluster.RunAsync("streams resend evnets all"));
        Assert.Contains($"id={letter.Id} ", await cluster.RunAsync("streams dead events"));

        picky.Before = _ => Task.CompletedTask;
        Assert.Equal("(1 dead letters sent again)", await cluster.RunAsync($"streams resend events {letter.Id}"));
        Assert.Equal([5], await picky.NextAsync(1));
        await Wait.UntilAsync(async () => (await LettersOfAsync(stream)).Count == 0);
        Assert.False(await _inspector.ResendAsync(letter));
        Assert.StartsWith("ERR BadArgument", await cluster.RunAsync($"streams discard events {letter.Id}"));
        await stream.OnNextAsync(10);
        Assert.Equal(Enumerable.Range(0, 11), await other.NextAsync(11));
    }

    [Fact]
    public async Task A_subscriber_that_cannot_be_reached_causes_no_dead_letter()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(space: "implicit");
        int attempts = 0;
        Recorders.Of(stream).Before = _ => ++attempts < 6 ? throw new SiloUnavailableException() : Task.CompletedTask;
        await stream.PublishAsync(0, 3);
        Assert.Equal([0, 1, 2], await Recorders.Of(stream).NextAsync(3));
        Assert.Empty(await LettersOfAsync(stream));
    }

    [Fact]
    public async Task Events_and_rows_that_cannot_be_read_become_dead_letters_and_the_queue_goes_on()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var recorder = new Recorder<int>();
        await stream.SubscribeAsync(recorder);
        var publisher = cluster.Silo.GetRequiredKeyedService<Streaming.Publisher>(SharedCluster.Streams);
        await publisher.PublishAsync(publisher.Serialize(stream.StreamId, ["no number"], null));
        await publisher.PublishAsync(
            publisher.Serialize(stream.StreamId, [1], null) with { Events = [[255, 255, 255]] });
        foreach (byte[] prefix in (await publisher.GetQueuesAsync()).EventPrefixes)
            await cluster.Store.EnqueueAsync(prefix, new byte[] { 7 });
        await stream.OnNextAsync(2);
        Assert.Equal([2], await recorder.NextAsync(1));
        Assert.Equal(2, (await LettersOfAsync(stream)).Count);
        await Wait.UntilAsync(async () => await _inspector.GetDeadLettersAsync()
            .CountAsync(letter => letter.Stream == "?") == 2);
    }

    [Fact]
    public async Task An_event_above_the_limit_is_refused_and_one_below_it_is_delivered()
    {
        IAsyncStream<byte[]> stream = cluster.NewStream<byte[]>();
        var recorder = new Recorder<byte[]>();
        await stream.SubscribeAsync(recorder);
        Assert.Contains("Nothing was published",
            (await Assert.ThrowsAsync<ArgumentException>(() => stream.OnNextAsync(new byte[1 << 20]))).Message);
        await stream.OnNextAsync(new byte[1_000_000]);
        Assert.Equal(1_000_000, (await recorder.NextAsync(1))[0].Length);
    }

    private async Task<bool> AnyQueueAsync(string provider, Func<StreamQueueStatus, bool> fits) =>
        await _inspector.GetQueuesAsync().AnyAsync(queue => queue.Provider == provider && fits(queue));

    private async Task<List<DeadLetter>> LettersOfAsync(IAsyncStream stream) =>
        await _inspector.GetDeadLettersAsync().Where(letter => letter.Stream == $"{stream.StreamId}").ToListAsync();
}
