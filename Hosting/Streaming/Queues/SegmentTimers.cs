using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Keeps a row beside each segment, which lives as long as the retention. A segment's age compares the wall clocks of
/// two hosts, while the store counts a time to live as elapsed time.
/// </summary>
internal sealed class SegmentTimers(QueueContext queue)
{
    public const ColumnFamily Family = ColumnFamily.Lock;

    private TimeSpan Retention => queue.Options.Retention;

    /// <summary>The row holds its whole time to live, so that a shorter setting applies at once.</summary>
    public StoreTransaction Start(StoreTransaction transaction, byte[] segment) => Retention >= ExpiryTimer.Resolution
        ? transaction.Put(segment, RowFormat.Write(writer => writer.WriteNumber(Retention.Ticks)), Retention, Family)
        : transaction;

    /// <summary>Whether the segment's timer shows that the retention has not passed yet.</summary>
    /// <remarks>0.7.0 has written no timers, and its import has made them permanent.</remarks>
    public async Task<bool> IsYoungAsync(ReadOnlyMemory<byte> segment) =>
        await queue.Store.ReadAsync(segment, new(Family), queue.Stopping) is { TimeLeft: { } left } timer
        && TimeSpan.FromTicks(RowFormat.Read(segment, timer.Value, static reader => reader.ReadNumber()))
            - left < Retention;
}
