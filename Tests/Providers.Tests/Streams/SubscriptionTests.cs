using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One silo with one queue, whose pub-sub calls and clock the tests can disturb.</summary>
public sealed class SubscriptionTests : IAsyncLifetime
{
    private const string Provider = "stream";

    private readonly ShiftedClock _clock = new();
    private readonly Warnings _warnings = new();
    private InProcessTestCluster _cluster = null!;
    private Func<IOutgoingGrainCallContext, Task> _call = call => call.Invoke();

    private IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    private IKeyValueStore Store => Silo.GetRequiredService<IKeyValueStore>().ForProviders();

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_subscription_whose_answer_was_lost_gets_all_events_after_it_is_resumed(bool isPubSubOld)
    {
        await StartAsync(isPubSubOld);
        IAsyncStream<int> stream = NewStream("implicit");
        await stream.OnNextAsync(0);
        await Recorders.Of(stream).NextAsync(1);
        _call = async call =>
        {
            await call.Invoke();
            if (call.MethodName == "RegisterConsumer") throw new TimeoutException();
        };
        var subscriber = new Recorder<int>();
        await Assert.ThrowsAsync<TimeoutException>(() => stream.SubscribeAsync(subscriber));
        await Assert.Single(await stream.GetAllSubscriptionHandles()).ResumeAsync(subscriber);
        await stream.PublishAsync(1, 3);
        Assert.Equal([1, 2, 3], (await subscriber.UntilAsync(3)).Except([0]));
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Streams_whose_subscriptions_cannot_be_read_wait_alone_and_lose_nothing(bool hangs)
    {
        await StartAsync();
        IAsyncStream<int>[] stuck = [.. Enumerable.Range(0, 40).Select(_ => NewStream("implicit"))];
        var repaired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _call = async call =>
        {
            if (call.MethodName == "DiagGetConsumers" && call.ArgumentAt(0) is QualifiedStreamId id
                && stuck.Any(stream => stream.StreamId == id.StreamId) && !repaired.Task.IsCompleted)
                await (hangs ? repaired.Task : throw new InvalidDataException("The state is damaged."));
            await call.Invoke();
        };
        await Task.WhenAll(stuck.Select(stream => stream.PublishAsync(0, 2)));
        IAsyncStream<int> other = NewStream("implicit");
        await other.OnNextAsync(5);
        Assert.Equal([5], await Recorders.Of(other).NextAsync(1));
        await Wait.UntilAsync(async () =>
            (await new StreamInspector(Store).GetQueuesAsync().SingleAsync()).WaitingStreams == 40);
        Assert.Equal(!hangs, _warnings.Lines.Any(line =>
            line.Contains($"{stuck[0].StreamId}", StringComparison.Ordinal)));

        repaired.SetResult();
        foreach (IAsyncStream<int> stream in stuck) Assert.Equal([0, 1], await Recorders.Of(stream).NextAsync(2));
    }

    [Fact]
    public async Task Streams_without_explicit_subscribers_leave_no_row_in_the_pub_sub_storage()
    {
        await StartAsync();
        IAsyncStream<int> unheard = NewStream("plain"), left = NewStream("plain"), heard = NewStream("implicit");
        var subscriber = new Recorder<int>();
        StreamSubscriptionHandle<int> handle = await left.SubscribeAsync(subscriber);
        foreach (IAsyncStream<int> stream in (IAsyncStream<int>[])[unheard, left, heard]) await stream.OnNextAsync(1);
        await subscriber.NextAsync(1);
        await Recorders.Of(heard).NextAsync(1);
        await Wait.UntilAsync(async () =>
            (await new StreamInspector(Store).GetQueuesAsync().SingleAsync()).RowsBehind == 0);
        Assert.Equal(1, await CountPubSubRowsAsync());
        await handle.UnsubscribeAsync();
        Assert.Equal(0, await CountPubSubRowsAsync());

        // The reader remembers that this stream had no subscribers.
        await unheard.SubscribeAsync(subscriber);
        await unheard.OnNextAsync(2);
        Assert.Equal([2], (await subscriber.UntilAsync(2)).Except([1]));
    }

    [Fact]
    public async Task Refused_events_that_wait_together_share_one_DeadLetterAfter_and_a_later_one_gets_its_own()
    {
        await StartAsync();
        IAsyncStream<int> stream = NewStream("implicit");
        ConcurrentDictionary<int, int> attempts = [];
        var other = new Recorder<int>();
        Recorders.Of(stream).Before = number =>
            number == 8 || (attempts.AddOrUpdate(number, 1, (_, count) => count + 1) > 5 && number == 9)
                ? Task.CompletedTask
                : throw new FormatException();
        await stream.SubscribeAsync(other);
        await stream.PublishAsync(0, 4);
        await stream.OnNextBatchAsync([4, 5, 6, 7, 8]);
        await other.UntilAsync(8);
        await Wait.UntilAsync(() => Task.FromResult(attempts.GetValueOrDefault(0) > 3));
        _clock.Shift = TimeSpan.FromMinutes(61);
        Assert.Equal([8], await Recorders.Of(stream).NextAsync(1));

        await stream.OnNextAsync(9);
        Assert.Equal([9], await Recorders.Of(stream).NextAsync(1));
        Assert.Equal(8, await new StreamInspector(Store).GetDeadLettersAsync().CountAsync());
        Assert.DoesNotContain(_warnings.Lines, line => line.Contains("may retry", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Orleans.Streams.StreamConsumerExtension")]
    [InlineData("Orleans.Streams.stream")]
    public async Task A_provider_turns_off_no_warnings_of_Orleans(string category)
    {
        await StartAsync();
        Assert.True(Silo.GetRequiredService<ILoggerFactory>().CreateLogger(category).IsEnabled(LogLevel.Warning));
    }

    [Fact]
    public async Task A_clock_that_is_a_month_ahead_removes_no_delivered_event()
    {
        await StartAsync();
        IAsyncStream<int> stream = NewStream("explicit");
        Recorder<int> early = new(), late = new();
        await stream.SubscribeAsync(early);
        await stream.OnNextAsync(0);
        await early.NextAsync(1);
        await Wait.UntilAsync(async () =>
            await new StreamInspector(Store).GetQueuesAsync().AllAsync(queue => queue.RowsBehind == 0));

        _clock.Shift = TimeSpan.FromDays(30);
        // The reader applies the retention between these two events.
        foreach (int item in new[] { 1, 2 })
        {
            await stream.OnNextAsync(item);
            await early.NextAsync(1);
        }

        await stream.SubscribeAsync(late, StreamSubscriptionStartPosition.EarliestAvailable);
        Assert.Equal([0, 1, 2], await late.UntilAsync(2));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    /// <param name="isPubSubOld">Whether the silo, like one without the provider, changes subscriptions without
    /// writing a row.</param>
    private async Task StartAsync(bool isPubSubOld = false)
    {
        _cluster = SharedCluster.Build(1, silo =>
        {
            silo.AddOrleansRaftStreams(Provider, SharedCluster.Quick).AddOutgoingGrainCallFilter(call => _call(call))
                .AddOrleansRaftStreams(Provider, options =>
                    (options.Queues, options.DeadLetterAfter) = (1, TimeSpan.FromHours(1)))
                .Services.AddSingleton(ProviderRuntime.System with { Time = _clock })
                    .AddSingleton<ILoggerProvider>(_warnings);
            if (!isPubSubOld) return;
            silo.Services.Remove(silo.Services.Single(service =>
                !service.IsKeyedService && service.ImplementationType == typeof(IncomingFilter)));
            silo.Services.AddSingleton<IGrainPropertiesProvider, Unannounced>();
        }, _ => { });
        await _cluster.DeployAsync();
    }

    private IAsyncStream<int> NewStream(string space) =>
        Silo.GetRequiredService<IClusterClient>().GetStreamProvider(Provider).GetStream<int>(space, Guid.NewGuid());

    private Task<long> CountPubSubRowsAsync() =>
        Store.CountAsync(KeyRange.Prefix(ProviderKeys.Prefix("grains", _cluster.Options.ServiceId, "PubSubStore")));

    private sealed class Unannounced : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            foreach (string key in properties.Keys.Where(key =>
                key.Contains("raft-streams", StringComparison.Ordinal)).ToArray())
                properties.Remove(key);
        }
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
