using System.Runtime.InteropServices;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>One group's state in the log, and the segments that hold it.</summary>
internal sealed class GroupLog(GroupId group) : JournalGroup(group)
{
    /// <summary>Invariant: the ranges are contiguous, oldest first, and together cover all entries.</summary>
    private readonly List<EntryRange> _ranges = [];

    private LogSegment? _metaSegment;

    private record struct EntryRange(LogIndex First, LogIndex Last, LogSegment Segment);

    /// <summary>Bytes of the log that a restart would need for this group.</summary>
    public long LiveBytes => (_metaSegment is null ? 0 : LogFormat.MetaBytes)
        + ((long)_ranges.Count * LogFormat.EntriesHeaderBytes) + ((long)Entries.Count * LogFormat.EntryHeaderBytes)
        + Entries.PayloadBytes;

    /// <summary>Takes note of a <see cref="RecordKind.Meta"/> record in a segment.</summary>
    public void SetMeta(in GroupMeta meta, bool forgetsEntries, LogSegment segment)
    {
        ReplaceMeta(meta, forgetsEntries);
        if (_metaSegment is not null) _metaSegment.Pins--;
        _metaSegment = segment;
        segment.Pins++;
        while (_ranges.Count > 0 && (Entries.Count == 0 || _ranges[0].Last < Entries.First)) RemoveRange(0);
        if (_ranges.Count > 0) CollectionsMarshal.AsSpan(_ranges)[0].First = Entries.First;
    }

    /// <summary>
    /// Records that a segment holds these entries. They replace all stored entries from the first one's index on.
    /// </summary>
    public void Append(ReadOnlySpan<LogEntry> entries, LogSegment segment)
    {
        LogIndex first = entries[0].Index;
        entries = ReplaceEntries(entries);
        while (_ranges.Count > 0 && _ranges[^1].First >= first) RemoveRange(_ranges.Count - 1);
        if (_ranges.Count > 0 && _ranges[^1].Last >= first)
            CollectionsMarshal.AsSpan(_ranges)[^1].Last = first.Previous();
        if (entries.IsEmpty) return;
        AddRange(_ranges.Count, new EntryRange(entries[0].Index, entries[^1].Index, segment));
        MergeAround(_ranges.Count - 1);
    }

    /// <summary>
    /// Copies this group's live records from the segment <paramref name="from"/> into the batch, as many as fit. The
    /// copied records then belong to <paramref name="to"/>.
    /// </summary>
    /// <param name="atLeastOne">True to copy the first record even if it exceeds the size limit.</param>
    public void Carry(LogSegment from, LogSegment to, LogBuffer buffer, long limitBytes, bool atLeastOne)
    {
        if (_metaSegment == from && (atLeastOne || buffer.LengthBytes + LogFormat.MetaBytes <= limitBytes))
        {
            buffer.WriteMeta(Group, Meta, Meta.Snapshot is null ? SnapshotEffect.None : SnapshotEffect.Covers);
            SetMeta(Meta, forgetsEntries: false, to);
            atLeastOne = false;
        }
        for (int i = 0; i < _ranges.Count; i++)
        {
            if (_ranges[i].Segment != from) continue;
            EntryRange range = _ranges[i];
            int fitting = CountFitting(range, limitBytes - buffer.LengthBytes, atLeastOne);
            if (fitting == 0) return;
            atLeastOne = false;
            var carried = new EntryRange(range.First, range.First + (ulong)(fitting - 1), to);
            buffer.WriteEntries(RecordKind.Carried, Group, Entries.Slice(carried.First, carried.Last));
            RemoveRange(i);
            if (carried.Last < range.Last) AddRange(i, range with { First = carried.Last.Next() });
            AddRange(i, carried);
            MergeAround(i);
            if (carried.Last < range.Last) return;
            i = -1; // Start over, since merging may have moved the ranges. The list is short.
        }
    }

    private int CountFitting(in EntryRange range, long room, bool atLeastOne)
    {
        int count = 0;
        long bytes = LogFormat.EntriesHeaderBytes;
        foreach (ref readonly LogEntry entry in Entries.Slice(range.First, range.Last))
        {
            bytes += LogFormat.EntryBytes(entry);
            if (bytes > room && !(atLeastOne && count == 0)) break;
            count++;
        }
        return count;
    }

    private void AddRange(int at, in EntryRange range)
    {
        _ranges.Insert(at, range);
        range.Segment.Pins++;
    }

    private void RemoveRange(int at)
    {
        _ranges[at].Segment.Pins--;
        _ranges.RemoveAt(at);
    }

    private void MergeAround(int at)
    {
        if (at + 1 < _ranges.Count && _ranges[at + 1].Segment == _ranges[at].Segment) MergeWithNext(at);
        if (at > 0 && _ranges[at - 1].Segment == _ranges[at].Segment) MergeWithNext(at - 1);
    }

    private void MergeWithNext(int at)
    {
        LogIndex last = _ranges[at + 1].Last;
        RemoveRange(at + 1);
        CollectionsMarshal.AsSpan(_ranges)[at].Last = last;
    }
}
