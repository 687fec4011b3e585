using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Streaming;
using Orleans.Raft.Testing;
using Orleans.Serialization;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The parts of a reader, on a queue that no agent reads.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ReaderTests(SharedCluster cluster)
{
    private readonly VirtualTime _time = new();
    private readonly string _provider = $"{Guid.NewGuid():N}";

    [Fact]
    public async Task A_reader_that_has_lost_the_queue_can_neither_store_its_progress_nor_move_events()
    {
        QueueContext queue = await QueueOnAsync(cluster.Store);
        ReaderFence old = new(queue, "old"), next = new(queue, "next");
        await old.TakeAsync();
        await next.TakeAsync();
        await cluster.Store.PutAsync(queue.Keys.Outbox + "a/1", "event");
        await Assert.ThrowsAsync<QueueTakenException>(
            () => old.WriteAsync(ReaderRecord.Empty with { Losses = 1 }, default));
        await Assert.ThrowsAsync<QueueTakenException>(new OutboxMover(queue, old).MoveAsync);
        Assert.True(await new OutboxMover(queue, next).MoveAsync());
        Assert.Equal([0, 5], await queue.Events.ReadAsync().Select(item => item.Value.Length).ToListAsync());
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task An_event_leaves_the_outbox_once_whichever_answer_is_lost(int lostCall)
    {
        await cluster.Store.PutAsync((await QueueOnAsync(cluster.Store)).Keys.Outbox + "a/1", "event");
        QueueContext queue = await QueueOnAsync(
            new InterceptedStore(cluster.Store) { LostAnswer = lostCall, MaxValueBytes = 1 << 20 });
        var fence = new ReaderFence(queue, "silo");
        for (int round = 0; round < 2; round++)
        {
            await fence.TakeAsync();
            Exception? failure = await Record.ExceptionAsync(new OutboxMover(queue, fence).MoveAsync);
            Assert.Equal(round == 0 && lostCall > 3, failure is OutcomeUnknownException);
        }
        Assert.Single(await queue.Events.ReadAsync().Where(item => !item.Value.IsEmpty).ToListAsync());
    }

    [Fact]
    public async Task One_round_moves_the_events_of_many_large_states()
    {
        (QueueContext queue, ReaderFence fence) = await FillOutboxAsync(events: 64, bytes: 8000);

        await new OutboxMover(queue, fence).MoveAsync();

        Assert.Equal(64, await queue.Events.CountAsync());
    }

    [Fact]
    public async Task A_full_outbox_holds_writers_back_only_while_a_reader_empties_it()
    {
        (QueueContext queue, ReaderFence fence) = await FillOutboxAsync(events: 4, bytes: 1);
        await PassAsync();
        await PassAsync();

        await fence.WriteAsync(ReaderRecord.Empty with { Indexed = new(1, 1) }, default);
        Task writer = PassAsync();
        await Wait.UntilAsync(() => Task.FromResult(writer.IsCompleted || _time.UntilNextTimer is not null));
        Assert.False(writer.IsCompleted);

        await new OutboxMover(queue, fence).MoveAsync();
        await fence.WriteAsync(ReaderRecord.Empty with { Indexed = new(2, 2) }, default);
        _time.Advance(_time.UntilNextTimer!.Value);
        await writer;

        Task PassAsync() => queue.Publisher.Brake.PassAsync(queue.Keys, 1 << 20, default).WaitAsync(Wait.Deadline);
    }

    [Fact]
    public async Task The_backlog_of_a_paused_reader_includes_the_rows_that_it_has_not_read()
    {
        QueueContext queue = await QueueOnAsync(cluster.Store);
        var backlog = new QueueBacklog(queue, new QueueIndex(queue));
        await Task.WhenAll(Enumerable.Range(0, 600).Select(_ => queue.Events.EnqueueAsync(new byte[10])));

        Assert.True(await backlog.CountUnreadAsync());
        Assert.False(await backlog.CountUnreadAsync());

        Assert.Equal(6000, await backlog.MeasureAsync(firstUndelivered: 1));
    }

    [Theory]
    [InlineData(1, (int)RefusedEvents.None)]
    [InlineData(1.1, (int)RefusedEvents.New)]
    [InlineData(1.8, (int)RefusedEvents.All)]
    public async Task A_queue_whose_room_is_unknown_is_full_at_its_share(double shares, int refused)
    {
        QueueContext queue = await QueueOnAsync(cluster.Store);

        Assert.Equal((RefusedEvents)refused,
            await new QueueBacklog(queue, new QueueIndex(queue)).JudgeAsync((long)(shares * queue.MostRetainedBytes)));
    }

    [Fact]
    public async Task A_queue_that_nobody_reads_shows_in_its_job_and_in_its_lag()
    {
        (QueueContext queue, ReaderFence fence) = await FillOutboxAsync(events: 1, bytes: 1);
        using var job = new UnreadQueueJob(queue.Publisher);
        await job.RunAsync(default);

        await Wait.UntilAsync(async () => (await LookLaterAsync())?.Message.Contains("these queues: 0.") == true);
        Assert.True(await new StreamInspector(cluster.Store).GetQueuesAsync()
            .AnyAsync(one => one.Provider == _provider && one.Lag > TimeSpan.Zero));
        Assert.Equal((queue.Runtime.Now - DateTimeOffset.UnixEpoch).TotalSeconds, Assert.Single(ReadLagGauge()));

        await new OutboxMover(queue, fence).MoveAsync();
        QueueItem moved = await queue.Events.ReadAsync().SingleAsync();
        await fence.WriteAsync(ReaderRecord.Empty with { Indexed = new(moved.Sequence, 1) }, default);
        await Wait.UntilAsync(async () => await LookLaterAsync() is null);
        Assert.Empty(ReadLagGauge());

        async Task<Exception?> LookLaterAsync()
        {
            _time.Advance(QueueWatch.TakeOverTime);
            return await Record.ExceptionAsync(() => job.RunAsync(default));
        }
    }

    private List<double> ReadLagGauge()
    {
        List<double> lags = [];
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name == "raft.stream_lag_seconds") listener.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<double>((_, lag, tags, _) =>
        {
            if (tags.ToArray().Any(tag => Equals(tag.Value, _provider))) lags.Add(lag);
        });
        meters.Start();
        meters.RecordObservableInstruments();
        return lags;
    }

    private async Task<(QueueContext, ReaderFence)> FillOutboxAsync(int events, int bytes)
    {
        QueueContext queue = await QueueOnAsync(cluster.Store);
        byte[] row = new EventRow(new("s", "k"), DateTimeOffset.UnixEpoch, [], [new byte[bytes]]).Encode();
        await Task.WhenAll(Enumerable.Range(0, events)
            .Select(state => cluster.Store.PutAsync(ProviderKeys.Encode($"{queue.Keys.Outbox}{state}/1"), row)));
        var fence = new ReaderFence(queue, "silo");
        await fence.TakeAsync();
        return (queue, fence);
    }

    private async Task<QueueContext> QueueOnAsync(IKeyValueStore store)
    {
        ServiceProvider services = new ServiceCollection().AddLateServices().AddLogging().AddSingleton(store)
            .AddSingleton(ProviderRuntime.System with { Time = _time })
            .AddSingleton(cluster.Silo.GetRequiredService<Serializer>()).BuildServiceProvider();
        var publisher = ActivatorUtilities.CreateInstance<Publisher>(services, _provider);
        return new QueueContext(publisher, await publisher.GetQueuesAsync(), number: 0, CancellationToken.None);
    }
}
