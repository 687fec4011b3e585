using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Removes old segments. The live records of the oldest segment are "carried", which means copied to the head of the
/// log, a few with each batch. A batch then records that the segment is no longer needed, and the file is removed only
/// once that batch is durable. Replaying carried entries never truncates a group's log, so a partial copy is valid too.
/// </summary>
/// <remarks>
/// Invariant: when the log is idle, its files are smaller than twice the live bytes plus four segments, provided that
/// requests are much smaller than a segment. Carrying starts when the files exceed 1.5 times the live bytes plus 2.5
/// segments, and it copies two bytes for each byte of new requests. So even if all live bytes must be copied, new
/// requests add less than half of that amount in the meantime. Carrying also requires that enough of the written bytes
/// are obsolete. Unused space that large requests leave at the ends of segments does not count, which guarantees that
/// carrying terminates.
/// </remarks>
internal sealed partial class WriteAheadLog
{
    private const int CarryBytes = 1 << 20;
    private const int CarriedPerAccepted = 2;

    /// <summary>Whether the log stays within its bound if its spare segments grow by this many bytes.</summary>
    private bool HasRoomForSpare(long moreBytes) =>
        FileBytes + moreBytes < (2 * _liveBytes) + (4L * _options.SegmentBytes);

    private bool WantsRemoval => _segments.Count > 1 && (_segments[0].Pins == 0 || WantsCarrying);

    private bool WantsCarrying
    {
        get
        {
            if (_segments.Count <= 1) return false;
            long usedBytes = 0;
            foreach (LogSegment segment in _segments) usedBytes += segment.EndBytes;
            return FileBytes - _supply.SpareBytes > (_liveBytes * 3 / 2) + (_options.SegmentBytes * 5L / 2)
                && usedBytes > (_liveBytes * 5 / 4) + _options.SegmentBytes;
        }
    }

    /// <summary>The total size of the log's files, including prepared and spare segments.</summary>
    private long FileBytes
    {
        get
        {
            long bytes = _supply.AheadBytes;
            foreach (LogSegment segment in _segments) bytes += segment.LengthBytes;
            return bytes;
        }
    }

    private void CarryOldest()
    {
        if (!WantsCarrying || _options.Faults.Has(FaultPoint.IdleGroupDropped)) return;
        LogSegment oldest = _segments[0];
        if (oldest.Pins == 0) return;
        int before = _batch.LengthBytes;
        long limit = Math.Min(Head.RoomBytes - 8, before + Math.Max(CarryBytes, CarriedPerAccepted * (long)before));
        bool isFresh = _batch.IsEmpty && Head.EndBytes == LogFormat.SegmentHeaderBytes;
        if (_formationSegment == oldest
            && (isFresh || before + LogFormat.FormationBytes(_formation) <= limit))
        {
            _batch.WriteFormation(_formation!);
            TakeFormation(_formation!, Head);
        }
        foreach (GroupLog group in _groups.Values)
        {
            if (oldest.Pins == 0) break;
            long live = group.LiveBytes;
            group.Carry(oldest, Head, _batch, limit, atLeastOne: isFresh && _batch.IsEmpty);
            _liveBytes += group.LiveBytes - live;
        }
    }

    /// <summary>
    /// Releases the oldest segments, stopping at the first one that has live records. The header of the current batch
    /// will record that the released segments are no longer needed.
    /// </summary>
    private bool ReleaseUnpinned()
    {
        // A release must be recorded in a batch. If this segment has no room for one, wait for the next segment.
        if (Head.RoomBytes < LogFormat.BatchHeaderBytes && _batch.IsEmpty) return false;
        int count = 0;
        bool dropsOldest = _options.Faults.Has(FaultPoint.IdleGroupDropped) && WantsCarrying;
        while (count < _segments.Count - 1 && (_segments[count].Pins == 0 || (dropsOldest && count == 0)))
            _released.Add(_segments[count++]);
        _segments.RemoveRange(0, count);
        return count > 0;
    }
}
