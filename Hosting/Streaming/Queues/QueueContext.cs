using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// What the parts of one queue's reader share. They all run on the scheduler of Orleans' agent for the queue, one turn
/// at a time, so they need no locks.
/// </summary>
internal sealed class QueueContext(Publisher publisher, Queues queues, int number, CancellationToken stopping)
{
    public Publisher Publisher => publisher;

    public IKeyValueStore Store => publisher.Store;

    public OrleansRaftStreamOptions Options => publisher.Options;

    public ProviderRuntime Runtime => publisher.Runtime;

    public ILogger Logger => publisher.Logger;

    public int Number => number;

    public QueueRowKeys Keys => queues.Keys[number];

    public StoreQueue Events { get; } = new(publisher.Store, queues.Keys[number].Events);

    public SegmentTimers Timers => field ??= new(this);

    public int QueueCount => queues.Keys.Length;

    public long MostRetainedBytes => Options.MaxRetainedBytes / QueueCount;

    /// <summary>Whether the queue refuses publishers.</summary>
    public bool IsFull { get; set; }

    /// <summary>Cancelled as soon as Orleans begins to take the queue from this silo.</summary>
    public CancellationToken Stopping => stopping;

    /// <summary>Set whenever the reader has something new to do.</summary>
    public Signal Work { get; } = new(publisher.Runtime.Time);

    public string Name => $"Queue {number} of the streams '{publisher.Provider}'";

    public string CommandToGiveUp(string subscriber, bool isAbsent = false) =>
        $"kv streams give-up '{publisher.Provider}' '{subscriber}'{(isAbsent ? " --absent" : "")}";

    /// <summary>Puts a row even into a full store, because delivering is what lets the retention free space.</summary>
    public Task PutAsync(byte[] key, byte[] value, CancellationToken token) =>
        Store.Transaction().UseReserve().Put(key, value).CommitAsync(token);

    /// <summary>Stores a dead letter. The same event and subscription always get the same id.</summary>
    public async Task SetAsideAsync(
        EventPosition position, Guid subscription, string stream, string subscriber, byte[] row, Exception failure)
    {
        string id = $"{DeadLetterRow.IdPrefixOf(number, position.Sequence)}{position.Index}-{subscription:N}";
        var letter = new DeadLetterRow(
            stream, subscriber, Runtime.Now, $"{failure.GetType().Name}: {failure.Message}", row);
        await PutAsync(ProviderKeys.Encode(Keys.DeadLetters + id), letter.Encode(), stopping);
        StreamLog.DeadLetter(Logger, stream, subscriber, id, failure);
        StreamMetrics.CountDeadLetter(this);
    }
}
