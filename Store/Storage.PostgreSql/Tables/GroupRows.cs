using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>One group's rows in the tables, and the changes that the next flush must make to them.</summary>
internal sealed class GroupRows(GroupId group) : JournalGroup(group)
{
    private const int RowBytes = 100;

    private const int EntryHeaderBytes = 29;

    // The inclusive range of indexes in the table. The range is empty if _storedFirst > _storedLast.
    private ulong _storedFirst = 1;
    private ulong _storedLast;

    /// <summary>The first index at which the table is out of date; null if it is up to date.</summary>
    private ulong? _changedFrom;

    private bool _metaChanged;
    private long _countedBytes;

    /// <summary>The recorded snapshot, and where its chunks are; null if there is none.</summary>
    public StoredSnapshot? Snapshot { get; private set; }

    /// <summary>
    /// Loads the group's rows when the slot is opened. Returns an error message if they are inconsistent, else null.
    /// </summary>
    public string? Recover(ReplicaRow row, ReadOnlySpan<EntryRow> entries)
    {
        Snapshot = row.Snapshot;
        ReplaceMeta(new GroupMeta(row.Incarnation, row.Replica, row.Removed, row.HardState, row.Snapshot?.File),
            forgetsEntries: true);
        var recovered = new LogEntry[entries.Length];
        LogIndex expected = LastIndex.Next();
        for (int i = 0; i < recovered.Length; i++, expected = expected.Next())
        {
            recovered[i] = entries[i].Entry;
            if (recovered[i].Index != expected) return $"entry {expected} is missing; found {recovered[i].Index}";
        }
        if (recovered.Length == 0) return null;
        ReplaceEntries(recovered);
        (_storedFirst, _storedLast) = (Entries.First.Value, Entries.Last.Value);
        return null;
    }

    /// <summary>Replaces the group's row.</summary>
    /// <param name="snapshot">Where the chunks of the snapshot in <paramref name="meta"/> are.</param>
    public void SetMeta(in GroupMeta meta, bool forgetsEntries, StoredSnapshot? snapshot)
    {
        ReplaceMeta(meta, forgetsEntries);
        Snapshot = snapshot;
        _metaChanged = true;
        if (forgetsEntries) _changedFrom = 0;
    }

    /// <summary>Stores entries. They replace all stored entries from the first one's index on.</summary>
    public void Append(ReadOnlySpan<LogEntry> entries)
    {
        _changedFrom = Math.Min(_changedFrom ?? ulong.MaxValue, entries[0].Index.Value);
        ReplaceEntries(entries);
    }

    /// <summary>Adds the group's pending changes to a flush, and treats them as stored from now on.</summary>
    public void TakeChanges(RowChecksum checksum, List<DeletedEntries> deleted, List<ReplicaRow> rows,
        List<EntryRow> inserted)
    {
        if (_metaChanged)
        {
            rows.Add(checksum.Seal(new ReplicaRow(
                Group, Meta.Incarnation, Meta.Replica, Meta.Removed, Meta.HardState, Snapshot, 0)));
        }
        _metaChanged = false;
        ulong first = Entries.Count > 0 ? Entries.First.Value : LastIndex.Value + 1;
        ulong changed = Math.Max(_changedFrom ?? ulong.MaxValue, first);
        _changedFrom = null;
        // Keep the stored entries from `first` up to but not including `changed`.
        Delete(deleted, _storedFirst, Math.Min(_storedLast, first - 1));
        Delete(deleted, Math.Max(changed, _storedFirst), _storedLast);
        if (changed != ulong.MaxValue && Entries.Count > 0)
        {
            foreach (ref readonly LogEntry entry in Entries.Items[(int)(changed - first)..])
                inserted.Add(checksum.Seal(Group, entry));
        }
        (_storedFirst, _storedLast) = Entries.Count > 0 ? (first, LastIndex.Value) : (1, 0);
    }

    /// <summary>Returns how many bytes the group's rows have grown since the previous call.</summary>
    public long TakeGrowth()
    {
        long growth = RowBytes + Entries.PayloadBytes + ((long)Entries.Count * EntryHeaderBytes) - _countedBytes;
        _countedBytes += growth;
        return growth;
    }

    private void Delete(List<DeletedEntries> deleted, ulong first, ulong last)
    {
        if (first <= last) deleted.Add(new DeletedEntries(Group, new LogIndex(first), new LogIndex(last)));
    }
}
