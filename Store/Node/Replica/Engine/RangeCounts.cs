using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The ranges of one group that are counted before the entry that deletes them or splits them off. Without such a
/// count, that entry and all later ones wait while a worker reads the range. Used only by the owner of the rows.
/// </summary>
/// <remarks>A count only saves time, so any may be dropped. It holds no view once its worker has ended.</remarks>
internal sealed class RangeCounts(FaultPoints faults)
{
    /// <summary>Every change of a row is compared with each count.</summary>
    internal const int MostCounts = 8;

    /// <summary>A count whose entry never comes is dropped after so many changes. An idle group pays nothing.</summary>
    internal const int MostChanges = 4_000_000;

    // Oldest first.
    private readonly List<RangeCount> _counts = [];

    public RangeCount? Find(ulong id) => _counts.Find(count => count.Id == id);

    /// <summary>Prefers a count whose totals are known.</summary>
    /// <param name="family">Null for the count of all families.</param>
    public RangeCount? Find(ColumnFamily? family, KeyRange range) =>
        _counts.Find(count => count.IsKnown && count.IsOf(family, range))
        ?? _counts.Find(count => count.IsOf(family, range));

    /// <summary>Begins to track the changes of a range; null if workers are reading too many ranges.</summary>
    public RangeCount? Add(ColumnFamily? family, KeyRange range, ulong id = 0)
    {
        if (_counts.Count == MostCounts)
        {
            int oldest = _counts.FindIndex(static count => count.Reading is not { IsCompleted: false });
            if (oldest < 0) return null;
            _counts.RemoveAt(oldest);
        }
        _counts.Add(new RangeCount(family, range, id));
        return _counts[^1];
    }

    public void Remove(RangeCount count) => _counts.Remove(count);

    public void Clear() => _counts.Clear();

    /// <param name="change">The row's totals after the change, minus those before it.</param>
    public void NoteChange(ColumnFamily family, ReadOnlySpan<byte> key, RowTotals change)
    {
        for (int i = _counts.Count - 1; i >= 0; i--)
        {
            RangeCount count = _counts[i];
            if (++count.Age > MostChanges) _counts.RemoveAt(i);
            else if (count.Covers(family) && count.Range.Contains(key)
                && (count.IsKnown || !faults.Has(FaultPoint.ChangeDuringCountLost)))
                count.Add(family, change);
        }
    }

    /// <summary>Drops the counts that have lost an unknown part of a removed range, or all their rows.</summary>
    public void NoteRemoval(ColumnFamily family, KeyRange range, RowTotals removed)
    {
        for (int i = _counts.Count - 1; i >= 0; i--)
        {
            RangeCount count = _counts[i];
            if (!count.Covers(family) || IsBelow(range, count.Range) || IsBelow(count.Range, range)) continue;
            if (Includes(count.Range, range) && !count.IsOf(family, range))
                count.Add(family, default(RowTotals) - removed);
            else _counts.RemoveAt(i);
        }
    }

    private static bool IsBelow(KeyRange one, KeyRange other) =>
        !one.End.IsEmpty && one.End.Span.SequenceCompareTo(other.Start.Span) <= 0;

    private static bool Includes(KeyRange outer, KeyRange inner) =>
        outer.Start.Span.SequenceCompareTo(inner.Start.Span) <= 0
        && (outer.End.IsEmpty || (!inner.End.IsEmpty && inner.End.Span.SequenceCompareTo(outer.End.Span) <= 0));
}
