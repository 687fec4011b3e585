using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>A row of a queue.</summary>
internal sealed record QueuedRow(long Sequence, EventRow Content, int Bytes);

/// <summary>All rows that a stream has from some position on, up to and including a sequence number.</summary>
internal sealed record HistoryPage(List<QueuedRow> Rows, long Through);

/// <summary>
/// Knows which rows of the queue belong to which stream, so that a subscriber that is behind reads only its own.
/// </summary>
internal sealed class QueueIndex(QueueContext queue)
{
    private const int SegmentRows = 4096;
    private const int SegmentBytes = 2 << 20;
    private const int PageBytes = 256 << 10;
    private const int ScannedIndexRows = 16;

    // The rows after Stored, up to Read.
    private readonly Dictionary<StreamName, List<IndexEntry>> _unstored = [];
    private int _unstoredRows;

    /// <summary>The last row that was read from the queue.</summary>
    public QueueMark Read { get; private set; }

    /// <summary>The last row whose index is in the store.</summary>
    public QueueMark Stored { get; private set; }

    /// <summary>The last row that the retention has given up.</summary>
    public QueueMark Removed { get; set; }

    public bool IsSegmentFull => _unstoredRows >= SegmentRows || Read.Bytes - Stored.Bytes >= SegmentBytes;

    public void Adopt(ReaderRecord record)
    {
        (Read, Stored, Removed, _unstoredRows) = (record.Indexed, record.Indexed, record.Removed, 0);
        _unstored.Clear();
    }

    /// <param name="stream">Null if the row has no events.</param>
    public void Add(QueueItem item, StreamName? stream)
    {
        Read = new QueueMark(item.Sequence, Read.Bytes + item.Value.Length);
        _unstoredRows++;
        if (stream is not { } name) return;
        if (!_unstored.TryGetValue(name, out List<IndexEntry>? entries)) _unstored[name] = entries = [];
        entries.Add(new IndexEntry(item.Sequence, item.Value.Length));
    }

    /// <summary>
    /// Stores the index of the rows that were read. Every reader finds the same entries, so one that has lost the queue
    /// may write them too. The segment comes first, because the retention finds the other rows through it.
    /// </summary>
    public async Task StoreAsync(Guid reader, CancellationToken token)
    {
        if (Read == Stored) return;
        (Guid Hash, List<IndexEntry> Entries)[] streams = [.. _unstored.Select(pair => (pair.Key.Hash, pair.Value))];
        var segment = new Segment(
            Read, queue.Runtime.Now,
                Array.ConvertAll(streams, stream => (stream.Hash, stream.Entries[^1].Sequence)));
        byte[] key = queue.Keys.Segment(Read.Sequence, reader);
        await queue.Timers.Start(queue.Store.Transaction().UseReserve().Put(key, segment.Encode()), key)
            .CommitAsync(token);
        foreach ((Guid Hash, List<IndexEntry> Entries)[] some in streams.Chunk(256))
        {
            await Together.AllAsync(some.Select(stream => queue.PutAsync(
                queue.Keys.Index(stream.Hash, stream.Entries[^1].Sequence), IndexEntry.Encode(stream.Entries), token)));
        }
        (Stored, _unstoredRows) = (Read, 0);
        _unstored.Clear();
    }

    /// <summary>Reads a stream's rows from a sequence number on.</summary>
    public async Task<HistoryPage> ReadAsync(StreamName stream, long first, int mostRows)
    {
        (List<IndexEntry> entries, long through) = await FindAsync(stream, first);
        int count = 0;
        for (long bytes = 0; count < Math.Min(entries.Count, mostRows) && bytes < PageBytes; count++)
            bytes += entries[count].Bytes;
        if (count < entries.Count) through = entries[count].Sequence - 1;
        QueuedRow?[] rows = await Together.AllAsync(entries.Take(count).Select(entry => GetAsync(entry.Sequence)));
        return new HistoryPage([.. rows.OfType<QueuedRow>()], through);
    }

    private async Task<(List<IndexEntry> Entries, long Through)> FindAsync(StreamName stream, long first)
    {
        long through = Read.Sequence;
        IndexEntry[] unstored = [.. _unstored.GetValueOrDefault(stream) ?? []];
        List<IndexEntry> found = [];
        Guid hash = stream.Hash;
        int rows = 0;
        await foreach (KeyValueEntry row in queue.Store.ScanAsync(queue.Keys.Index(hash, first),
            queue.Keys.Index(hash, long.MaxValue), new ScanOptions(Limit: ScannedIndexRows), queue.Stopping))
        {
            IndexEntry[] entries = IndexEntry.Decode(row.Key, row.Value);
            Take(entries);
            if (++rows == ScannedIndexRows) through = Math.Min(through, entries[^1].Sequence);
        }
        Take(unstored);
        return (found, through);

        // The rows of two readers may overlap.
        void Take(IndexEntry[] entries)
        {
            foreach (IndexEntry entry in entries)
            {
                if (entry.Sequence < first || entry.Sequence > through) continue;
                found.Add(entry);
                first = entry.Sequence + 1;
            }
        }
    }

    private async Task<QueuedRow?> GetAsync(long sequence)
    {
        ReadOnlyMemory<byte> key = queue.Events.KeyOf(sequence);
        if (await queue.Store.GetAsync(key, default, queue.Stopping) is { } row)
            return new QueuedRow(sequence, EventRow.Decode(key, row), row.Length);
        return sequence <= Removed.Sequence
            ? null
            : throw new InvalidDataException($"The row '{ProviderKeys.Describe(key)}' is missing. Another reader of "
                + "the queue has removed it, or an application has.");
    }
}
