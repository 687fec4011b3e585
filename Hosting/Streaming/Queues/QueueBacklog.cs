using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Measures a queue's backlog, which is its rows from the first undelivered one on, and compares it with the room that
/// the store has left. The queue is full when its backlog exceeds that room, so the rest stays for other writes.
/// </summary>
internal sealed class QueueBacklog(QueueContext queue, QueueIndex index)
{
    /// <summary>A queue whose subscribers keep up may have a few segments of backlog.</summary>
    private const long UsualBytes = 8 << 20;

    private const int PageRows = 512;
    private const int PageBytes = 4 << 20;

    private static readonly TimeSpan RoomLife = TimeSpan.FromSeconds(10);

    // The last row that was counted. It is ahead of the index only after the reader has paused.
    private QueueMark _counted;
    private (long FirstUndelivered, long BytesBefore) _start;
    private (long At, long Backlog, long Room)? _measured;

    /// <summary>Counts a page of the rows that a paused reader has not read; false if that was the last page.</summary>
    public async Task<bool> CountUnreadAsync()
    {
        if (_counted.Sequence < index.Read.Sequence) _counted = index.Read;
        (int rows, long bytes) = (0, 0);
        await foreach (QueueItem item in queue.Events.ReadAsync(_counted.Sequence, PageRows, queue.Stopping))
        {
            _counted = new QueueMark(item.Sequence, _counted.Bytes + item.Value.Length);
            if (++rows == PageRows || (bytes += item.Value.Length) >= PageBytes) return true;
        }
        return false;
    }

    /// <summary>The backlog's bytes, from the start of the segment that has the first undelivered row.</summary>
    public async Task<long> MeasureAsync(long firstUndelivered)
    {
        if (_start.FirstUndelivered != firstUndelivered)
        {
            KeyRange earlier = queue.Keys.Segments with { End = queue.Keys.Segment(firstUndelivered, Guid.Empty) };
            long before = await queue.Store.ScanAsync(earlier, new(Limit: 1, Reverse: true), queue.Stopping)
                .Select(row => Segment.Decode(row.Key, row.Value).Last.Bytes).FirstOrDefaultAsync(queue.Stopping);
            _start = (firstUndelivered, before);
        }
        return Math.Max(_counted.Bytes, index.Read.Bytes) - Math.Max(_start.BytesBefore, index.Removed.Bytes);
    }

    public async Task<RefusedEvents> JudgeAsync(long bytes)
    {
        if (bytes <= Math.Min(UsualBytes, queue.MostRetainedBytes)) return RefusedEvents.None;
        long room = await FindRoomAsync(bytes);
        return bytes <= room ? RefusedEvents.None : bytes / 7 <= room ? RefusedEvents.New : RefusedEvents.All;
    }

    /// <summary>
    /// A measurement asks every node, so it is repeated only after a small share of the room was used. All queues may
    /// grow at once, and a node's reserve grows with its data.
    /// </summary>
    private async Task<long> FindRoomAsync(long bytes)
    {
        TimeProvider time = queue.Runtime.Time;
        if (_measured is not { } last || time.GetElapsedTime(last.At) >= RoomLife
            || Math.Abs(bytes - last.Backlog) > Math.Max(last.Room / 16 / queue.QueueCount, UsualBytes / 8))
        {
            long? room = await queue.Publisher.Room.MeasureAsync(queue.Events.KeyOf(long.MaxValue), queue.Stopping);
            // If the room is unknown, the queue is full at its share of MaxRetainedBytes.
            long share = Math.Min(queue.MostRetainedBytes, long.MaxValue / 4);
            _measured = last = (time.GetTimestamp(), bytes, room ?? ((2 * share) - bytes));
        }
        return last.Room - (bytes - last.Backlog);
    }
}
