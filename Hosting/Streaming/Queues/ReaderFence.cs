using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Another reader has written the queue's record.</summary>
internal sealed class QueueTakenException() : Exception("Another silo has begun to read the queue.");

/// <summary>
/// One reader's hold on the queue's <see cref="ReaderRecord"/>. While silos disagree about a queue, it has two readers.
/// Both may deliver, but only the one that wrote the record last may change it or move events.
/// </summary>
internal sealed class ReaderFence(QueueContext queue, string silo)
{
    private readonly RecordStore _records = new(queue.Store, queue.Runtime);
    private RecordVersion _version;
    private byte[] _written = [];

    public Guid Reader { get; } = queue.Runtime.NewId();

    /// <summary>Fences all earlier writes, including this reader's own that got no answer.</summary>
    /// <returns>The record as it was.</returns>
    public async Task<ReaderRecord> TakeAsync()
    {
        StoredRecord? stored = await _records.ReadAsync(queue.Keys.Reader, queue.Stopping);
        ReaderRecord record =
            stored?.Value is { } bytes ? ReaderRecord.Decode(queue.Keys.Reader, bytes) : ReaderRecord.Empty;
        (_version, _written) = (stored?.Version ?? default, []);
        await WriteAsync(record, queue.Stopping);
        return record;
    }

    /// <summary>Stores the record under this reader's name, unless it is unchanged.</summary>
    public async Task WriteAsync(ReaderRecord record, CancellationToken token)
    {
        byte[] bytes = (record with { Reader = Reader, Silo = silo }).Encode();
        if (bytes.AsSpan().SequenceEqual(_written)) return;
        RecordWrite write = await _records.WriteAsync(queue.Keys.Reader, bytes, _version, token, useReserve: true);
        (_version, _written) = write.Applied ? (write.Version, bytes) : throw new QueueTakenException();
    }

    /// <summary>Commits a transaction only if no other reader has taken the queue.</summary>
    public async Task CommitAsync(StoreTransaction transaction)
    {
        if (!(await transaction.RequireVersion(queue.Keys.Reader, _version.Number).CommitAsync(queue.Stopping))
            .Committed)
            throw new QueueTakenException();
    }
}
