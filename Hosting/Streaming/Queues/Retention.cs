using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Finds and deletes the segments of a queue that are too old, or that exceed its size.</summary>
/// <remarks>Invariant: no row is removed from the first undelivered one on.</remarks>
internal sealed class Retention(QueueContext queue, QueueIndex index)
{
    /// <summary>
    /// Delivery waits while rows are deleted, so one round deletes about this many index rows at most.
    /// </summary>
    private const int MostIndexRows = 2048;

    private const int MostSegments = 256;

    // The last row of the oldest segment, if that segment was undelivered in the last round.
    private long _heldThrough;

    /// <summary>
    /// When the age of a segment makes the next round necessary; null while the queue has no segment.
    /// </summary>
    public DateTimeOffset? DueAt { get; private set; } = DateTimeOffset.MinValue;

    /// <summary>Rounds are this far apart, so that each deletes several segments.</summary>
    private TimeSpan Slack => TimeSpan.FromTicks(Math.Clamp(
        queue.Options.Retention.Ticks / 10, queue.Options.CheckpointInterval.Ticks, TimeSpan.TicksPerMinute));

    public bool IsDue(ReaderRecord record) => queue.Runtime.Now >= DueAt
        || (index.Stored.Bytes - index.Removed.Bytes > queue.MostRetainedBytes
            && record.FirstUndelivered > _heldThrough);

    public void NoteSegment() => DueAt ??= queue.Runtime.Now + queue.Options.Retention + Slack;

    /// <summary>Finds the segments that should go, oldest first.</summary>
    public async Task<List<(ReadOnlyMemory<byte> Key, Segment Segment)>> FindAsync(long firstUndelivered)
    {
        List<(ReadOnlyMemory<byte>, Segment)> found = [];
        DateTimeOffset now = queue.Runtime.Now;
        long keptBytes = index.Stored.Bytes - index.Removed.Bytes, indexRows = 0;
        long wantedBytes = keptBytes > queue.MostRetainedBytes ? queue.MostRetainedBytes / 20 * 19 : long.MaxValue;
        DateTimeOffset? dueAt = null;
        _heldThrough = 0;
        await foreach (KeyValueEntry row in queue.Store.ScanAsync(
            queue.Keys.Segments, new ScanOptions(Limit: MostSegments), queue.Stopping))
        {
            var segment = Segment.Decode(row.Key, row.Value);
            DateTimeOffset expires = segment.Indexed + queue.Options.Retention;
            bool isHeld = segment.Last.Sequence > index.Stored.Sequence || (segment.Last.Sequence >= firstUndelivered
                && !(keptBytes > wantedBytes && queue.Runtime.Faults.Has(FaultPoint.SizeRemovesUndelivered)));
            bool goes = segment.Last.Sequence <= index.Removed.Sequence
                || (!isHeld && (keptBytes > wantedBytes
                    || (expires <= now && !await queue.Timers.IsYoungAsync(row.Key))));
            if (!goes)
            {
                if (isHeld) _heldThrough = segment.Last.Sequence;
                dueAt = (expires > now ? expires : now) + Slack;
                break;
            }
            found.Add((row.Key, segment));
            keptBytes = Math.Min(keptBytes, index.Stored.Bytes - segment.Last.Bytes);
            if (found.Count < MostSegments && (indexRows += segment.Streams.Length) < MostIndexRows) continue;
            dueAt = now;
            break;
        }
        // Without segments, as after someone has deleted them, there is nothing that the size could remove.
        if (found.Count == 0 && dueAt is null) index.Removed = index.Removed with { Bytes = index.Stored.Bytes };
        DueAt = dueAt;
        return found;
    }

    /// <summary>Deletes segments after the reader's record has given them up. Their own rows go last, so that a later
    /// round finishes what a crash has interrupted.</summary>
    public async Task DeleteAsync(List<(ReadOnlyMemory<byte> Key, Segment Segment)> segments)
    {
        foreach ((Guid Hash, long Last)[] some in segments.SelectMany(found => found.Segment.Streams).Chunk(256))
            await Together.AllAsync(some.Select(stream => DeleteRowAsync(queue.Keys.Index(stream.Hash, stream.Last))));
        await queue.Events.TrimAsync(index.Removed.Sequence, queue.Stopping);
        await Together.AllAsync(segments.Select(found => queue.Store.Transaction().UseReserve()
            .Delete(found.Key).Delete(found.Key, SegmentTimers.Family).CommitAsync(queue.Stopping)));
    }

    /// <summary>Makes the next round due at once, because a failure or another reader may have left work.</summary>
    public void Reset() => DueAt = DateTimeOffset.MinValue;

    private Task DeleteRowAsync(ReadOnlyMemory<byte> key) =>
        queue.Store.DeleteAsync(key, ColumnFamily.Default, queue.Stopping);
}
