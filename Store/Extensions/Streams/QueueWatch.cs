using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Notices that nobody reads a queue. It compares no clocks of two silos, and wakes no idle group.</summary>
/// <param name="checkpointInterval">How often the reader stores its progress.</param>
internal sealed class QueueWatch(RecordStore records, QueueRowKeys keys, TimeSpan checkpointInterval)
{
    /// <summary>By then, Orleans has given the queues of a dead silo to others.</summary>
    public static readonly TimeSpan TakeOverTime = TimeSpan.FromSeconds(30);

    private (long Indexed, long Since)? _waiting;

    /// <summary>Call it regularly.</summary>
    /// <returns>When the oldest undelivered event was published; null unless the queue stands still.</returns>
    public async Task<DateTimeOffset?> FindUnreadAsync(CancellationToken token)
    {
        (IKeyValueStore store, TimeProvider time) = (records.Store, records.Runtime.Time);
        ReaderRecord reader = await store.GetAsync(keys.Reader, new(Consistency: Consistency.Stale), token) switch
        {
            null => ReaderRecord.Empty,
            { } row when RecordHead.Decode(keys.Reader, row).Value is { } all => ReaderRecord.Decode(keys.Reader, all),
            _ => await ReaderRecord.ReadAsync(records, keys, token),
        };
        (var events, long indexed) = (new StoreQueue(store, keys.Events), reader.Indexed.Sequence);
        if (!await HasRowsAsync(events.Range with { Start = events.KeyOf(indexed + 1) })
            && !await HasRowsAsync(KeyRange.Prefix(keys.Outbox)))
            _waiting = null;
        else if (_waiting?.Indexed != indexed) _waiting = (indexed, time.GetTimestamp());
        return _waiting is var (_, since) && time.GetElapsedTime(since) >= TakeOverTime + checkpointInterval
            ? await StreamInspector.FindOldestAsync(store, keys, reader.FirstUndelivered, token)
            : null;

        ValueTask<bool> HasRowsAsync(KeyRange range) => store
            .ScanAsync(range, new(Consistency: Consistency.Stale, Limit: 1) { KeysOnly = true }, token).AnyAsync(token);
    }
}
