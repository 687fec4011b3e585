using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Streaming;
using Orleans.Serialization;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The parts of a reader, on a queue that no agent reads.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ReaderTests(SharedCluster cluster)
{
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

    private async Task<QueueContext> QueueOnAsync(IKeyValueStore store)
    {
        var publisher = new Publisher(new ServiceCollection().AddOptions().AddLogging().AddSingleton(store)
            .AddSingleton(cluster.Silo.GetRequiredService<Serializer>()).BuildServiceProvider(), _provider);
        return new QueueContext(publisher, await publisher.GetQueuesAsync(), number: 0, CancellationToken.None);
    }
}
