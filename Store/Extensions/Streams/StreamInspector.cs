using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The state of one queue of a stream provider, as of its reader's last checkpoint.</summary>
/// <param name="Silo">The silo that read the queue last; empty if none has.</param>
/// <param name="Lag">The age of the oldest event that some subscriber may not have; zero if there is none.</param>
/// <param name="RowsBehind">The rows from that event on. Each call of a producer adds one row.</param>
/// <param name="WaitingStreams">The streams with events that were read and are not delivered.</param>
/// <param name="Losses">How often a subscriber has lost undelivered events of a stream.</param>
public sealed record StreamQueueStatus(string Service, string Provider, int Queue, string Silo, TimeSpan Lag,
    long RowsBehind, int WaitingStreams, long RetainedBytes, long DeadLetters, long Losses);

/// <summary>An event that a subscriber kept refusing.</summary>
/// <param name="Id">Unique within the provider.</param>
/// <param name="Reason">The subscriber's last exception.</param>
public sealed record DeadLetter(string Service, string Provider, int Queue, string Id, string Stream, string Subscriber,
    DateTimeOffset Time, string Reason);

/// <summary>Shows the queues of all stream providers in a store, and handles their dead letters.</summary>
public sealed class StreamInspector(IKeyValueStore store)
{
    private readonly IKeyValueStore _store = store.ForProviders();

    /// <summary>Lists every queue of every provider.</summary>
    public async IAsyncEnumerable<StreamQueueStatus> GetQueuesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (StreamLayout layout in LayoutsAsync(cancellationToken))
        {
            IEnumerable<Task<StreamQueueStatus>> queues =
                Enumerable.Range(0, layout.Queues).Select(queue => DescribeAsync(layout, queue, cancellationToken));
            foreach (StreamQueueStatus status in await Together.AllAsync(queues)) yield return status;
        }
    }

    /// <summary>Lists the dead letters of each queue, oldest event first.</summary>
    /// <param name="provider">Null for all providers.</param>
    public async IAsyncEnumerable<DeadLetter> GetDeadLettersAsync(
        string? provider = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (StreamLayout layout in LayoutsAsync(cancellationToken))
        {
            for (int queue = 0; queue < layout.Queues && (provider ?? layout.Provider) == layout.Provider; queue++)
            {
                string prefix = layout.Keys.Queue(queue).DeadLetters;
                await foreach (
                    KeyValueEntry row in _store.ScanAsync(KeyRange.Prefix(prefix), default, cancellationToken))
                {
                    var letter = DeadLetterRow.Decode(row.Key, row.Value);
                    yield return new DeadLetter(layout.Service, layout.Provider, queue,
                        ProviderKeys.Describe(row.Key[prefix.Length..]), letter.Stream, letter.Subscriber, letter.Time,
                        letter.Reason);
                }
            }
        }
    }

    /// <summary>
    /// Sends a dead letter again, to its subscriber alone and after the stream's later events. The letter stays until
    /// it is delivered, so it stays for good if that subscription has ended.
    /// </summary>
    /// <returns>False if the dead letter no longer exists.</returns>
    public Task<bool> ResendAsync(DeadLetter letter, CancellationToken cancellationToken = default) =>
        LettersOf(letter).SendAsync(letter.Id, toAll: false, cancellationToken);

    /// <summary>
    /// Sends a dead letter to all present subscribers of its stream, even to those that have had the event. The letter
    /// stays until one of them has it.
    /// </summary>
    /// <returns>False if the dead letter no longer exists.</returns>
    public Task<bool> RepublishAsync(DeadLetter letter, CancellationToken cancellationToken = default) =>
        LettersOf(letter).SendAsync(letter.Id, toAll: true, cancellationToken);

    /// <summary>Deletes a dead letter; false if it no longer exists.</summary>
    public Task<bool> DiscardAsync(DeadLetter letter, CancellationToken cancellationToken = default) =>
        LettersOf(letter).DeleteAsync(letter.Id, isSettled: false, cancellationToken);

    /// <summary>
    /// Drops the events that a provider keeps for a subscriber now. It gets later events, unless no silo has its class.
    /// </summary>
    /// <param name="subscriber">See <see cref="GiveUpOrder.Subscriber"/>.</param>
    /// <returns>The number of queues that had undelivered events.</returns>
    internal async Task<int> GiveUpAsync(
        StreamLayout layout, string subscriber, bool onlyAbsent, CancellationToken token)
    {
        int queues = await GiveUpOrder.GiveAsync(_store, layout, subscriber, onlyAbsent, token);
        await SubscriberClass.ForgetAsync(_store, layout, subscriber, token);
        return queues;
    }

    /// <summary>The layouts of all services that have a provider of this name.</summary>
    internal async Task<StreamLayout[]> FindLayoutsAsync(string provider, CancellationToken token) =>
        await LayoutsAsync(token).Where(layout => layout.Provider == provider).ToArrayAsync(token);

    internal async Task<string[]> ListProvidersAsync(CancellationToken token) =>
        await LayoutsAsync(token).Select(layout => layout.Provider).Distinct().ToArrayAsync(token);

    /// <summary>
    /// When the oldest event was published, among those from a sequence number on and those in the outbox; null if
    /// there is none. The outbox is in the order of its states' hashes, so its first rows are a sample.
    /// </summary>
    internal static async Task<DateTimeOffset?> FindOldestAsync(
        IKeyValueStore store, QueueRowKeys keys, long first, CancellationToken token)
    {
        var queue = new StoreQueue(store, keys.Events);
        KeyRange[] ranges =
            [KeyRange.Prefix(keys.Outbox), queue.Range with { Start = queue.KeyOf(Math.Max(first, 1)) }];
        return await ranges.ToAsyncEnumerable().SelectMany(range => store.ScanAsync(range, new(Limit: 8), token))
            .Select(TimeOf).MinAsync(cancellationToken: token);
    }

    private static DateTimeOffset? TimeOf(KeyValueEntry row)
    {
        try
        {
            return row.Value.IsEmpty ? null : EventRow.Decode(row.Key, row.Value).Published;
        }
        catch (InvalidDataException)
        {
            // The reader reports such a row as a dead letter. The next one has a time.
            return null;
        }
    }

    private ResentLetters LettersOf(DeadLetter letter)
    {
        ArgumentNullException.ThrowIfNull(letter);
        return new(_store, new StreamKeys(letter.Service, letter.Provider).Queue(letter.Queue));
    }

    private IAsyncEnumerable<StreamLayout> LayoutsAsync(CancellationToken token) => _store
        .ScanAsync(KeyRange.Prefix(StreamKeys.LayoutPrefix), default, token)
        .Select(row => StreamLayout.Decode(row.Key, row.Value));

    private async Task<StreamQueueStatus> DescribeAsync(StreamLayout layout, int number, CancellationToken token)
    {
        QueueRowKeys keys = layout.Keys.Queue(number);
        var queue = new StoreQueue(_store, keys.Events);
        ReaderRecord record = await ReaderRecord.ReadAsync(new RecordStore(_store), keys, token);
        long first = Math.Max(record.FirstUndelivered, 1);
        TimeSpan lag = ProviderRuntime.System.Now - await FindOldestAsync(_store, keys, first, token) ?? TimeSpan.Zero;
        long behind = await queue.CountAsync(first - 1, token)
            + await _store.CountAsync(KeyRange.Prefix(keys.Outbox), default, token);
        return new StreamQueueStatus(layout.Service, layout.Provider, number, record.Silo,
            lag > TimeSpan.Zero ? lag : TimeSpan.Zero, behind, record.Waiting.Length,
            record.Indexed.Bytes - record.Removed.Bytes,
            await _store.CountAsync(KeyRange.Prefix(keys.DeadLetters), default, token), record.Losses);
    }
}
