using Orleans.Providers.Streams.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class RewindTests(SharedCluster cluster)
{
    [Fact]
    public async Task A_new_subscriber_reads_an_idle_stream_from_the_beginning_or_from_a_token()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        await stream.PublishAsync(0, 40);
        await stream.OnNextBatchAsync(Enumerable.Range(40, 10));
        await Wait.UntilAsync(async () => await QueuesAsync(SharedCluster.Streams)
            .AllAsync(queue => queue.RowsBehind == 0));

        Recorder<int> all = new(), fromZero = new(), rest = new();
        await stream.SubscribeAsync(all, StreamSubscriptionStartPosition.EarliestAvailable);
        Assert.Equal(Enumerable.Range(0, 50), await all.NextAsync(50));
        await stream.SubscribeAsync(fromZero, new EventSequenceTokenV2(0));
        Assert.Equal(all.Tokens.Count, (await fromZero.UntilAsync(49)).Count);
        Assert.Equal(all.Tokens, fromZero.Tokens);
        await stream.SubscribeAsync(rest, all.Tokens[45]);
        Assert.Equal([45, 46, 47, 48, 49], await rest.NextAsync(5));
    }

    [Fact]
    public async Task Resuming_from_an_earlier_token_needs_no_new_event()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var recorder = new Recorder<int>();
        StreamSubscriptionHandle<int> handle = await stream.SubscribeAsync(recorder);
        await stream.PublishAsync(0, 10);
        await recorder.NextAsync(10);
        await handle.ResumeAsync(recorder, recorder.Tokens[7]);
        Assert.Equal([7, 8, 9], await recorder.NextAsync(3));
    }

    [Theory]
    [InlineData("provider")]
    [InlineData("stream")]
    [InlineData("kind")]
    public async Task A_token_from_elsewhere_gets_an_error_and_no_event_is_skipped(string other)
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        IAsyncStream<int> source = other == "stream"
            ? cluster.NewStream<int>()
            : cluster.Client.GetStreamProvider(SharedCluster.Uncached).GetStream<int>(stream.StreamId);
        Recorder<int> foreign = new(), recorder = new();
        await source.SubscribeAsync(foreign);
        await source.OnNextAsync(0);
        await foreign.NextAsync(1);
        await stream.SubscribeAsync(recorder, other == "kind"
            ? new EventSequenceTokenV2(long.MaxValue)
            : foreign.Tokens[0]);
        await stream.PublishAsync(1, 3);
        Assert.Contains("is not from the stream", Assert.IsType<ArgumentException>(await recorder.NextErrorAsync())
            .Message);
        Assert.Equal([1, 2, 3], await recorder.NextAsync(3));
    }

    [Fact]
    public async Task Age_removes_only_delivered_events_and_a_token_of_one_gets_an_error()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(SharedCluster.ShortLived),
            stuck = cluster.NewStream<int>(SharedCluster.ShortLived, "implicit");
        Recorder<int> recorder = new(), late = new();
        await stream.SubscribeAsync(recorder);
        await stream.PublishAsync(0, 5);
        await recorder.NextAsync(5);
        await Wait.UntilAsync(() => IsEmptyAsync(SharedCluster.ShortLived));

        var released = new TaskCompletionSource();
        Recorders.Of(stuck).Before = _ => released.Task;
        await stuck.PublishAsync(0, 20);
        await stream.PublishAsync(5, 2);
        await stream.SubscribeAsync(late, recorder.Tokens[2]);
        Assert.IsType<DataNotAvailableException>(await late.NextErrorAsync());
        Assert.Equal([5, 6], await late.NextAsync(2));
        released.SetResult();
        Assert.Equal(Enumerable.Range(0, 20), await Recorders.Of(stuck).UntilAsync(19));
        await Wait.UntilAsync(() => IsEmptyAsync(SharedCluster.ShortLived));
        Assert.Equal(0, (await QueuesAsync(SharedCluster.ShortLived).SingleAsync()).Losses);
    }

    [Fact]
    public async Task The_size_limit_removes_only_delivered_events()
    {
        IAsyncStream<string> stream = cluster.NewStream<string>(SharedCluster.Small);
        var released = new TaskCompletionSource();
        var recorder = new Recorder<string> { Before = _ => released.Task };
        await stream.SubscribeAsync(recorder);
        string[] events = [.. Enumerable.Range(0, 40).Select(number => $"{number}".PadRight(1000))];
        foreach (string item in events) await stream.OnNextAsync(item);
        QueueRowKeys keys = new StreamKeys(cluster.Cluster.Options.ServiceId, SharedCluster.Small).Queue(0);
        await Wait.UntilAsync(async () => await QueueHold.ReadAsync(cluster.Store, keys, default, default)
            is { Refused: RefusedEvents.None });

        released.SetResult();

        Assert.Equal(events, await recorder.UntilAsync(events[^1]));
        await Wait.UntilAsync(async () => await QueuesAsync(SharedCluster.Small).SingleAsync()
            is { Losses: 0, RetainedBytes: <= 20_000 });
    }

    private IAsyncEnumerable<StreamQueueStatus> QueuesAsync(string provider) =>
        new StreamInspector(cluster.Store).GetQueuesAsync().Where(queue => queue.Provider == provider);

    /// <summary>Whether only the reader's record is left.</summary>
    private async Task<bool> IsEmptyAsync(string provider) => await cluster.Store.CountAsync(
        KeyRange.Prefix(ProviderKeys.Prefix("streams", cluster.Cluster.Options.ServiceId, provider, "000"))) == 1;
}
