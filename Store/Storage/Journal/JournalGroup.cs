using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// One group's state in a journal, as recovery would find it once the current batch is written. Only the journal's turn
/// uses it. Entry payloads are shared with the Raft core, not copied.
/// </summary>
internal abstract class JournalGroup(GroupId group)
{
    public GroupId Group => group;

    public GroupMeta Meta { get; private set; }

    /// <summary>The last index that is stored, as an entry or in the snapshot.</summary>
    public LogIndex LastIndex => Entries.Count > 0 ? Entries.Last : SnapshotIndex;

    /// <summary>The entries after the snapshot.</summary>
    protected EntryList Entries { get; } = new();

    private LogIndex SnapshotIndex => Meta.Snapshot?.Last.Index ?? LogIndex.Zero;

    public RecoveredReplica ToRecovered() => new(
        new RaftState(Meta.HardState, Meta.Snapshot?.Last ?? EntryId.Zero, Entries.Items.ToArray()), Meta.Snapshot);

    /// <summary>Says why a write would damage the stored state; null if the write is safe.</summary>
    /// <param name="install">The snapshot that the write installs; null if none.</param>
    public string? ProblemOf(SnapshotFile? install, ReadOnlySpan<LogEntry> entries)
    {
        if (install is not null && install.Last.Index < SnapshotIndex)
            return $"{group} would install snapshot {install.Last} over the newer {Meta.Snapshot!.Last}";
        LogIndex last = install?.Last.Index ?? LastIndex;
        if (!entries.IsEmpty && entries[0].Index > last.Next())
            return $"{group} would store {entries[0].Index} after {last}, leaving a gap";
        return null;
    }

    /// <summary>
    /// Replaces the group's metadata and discards the entries that its snapshot covers. If
    /// <paramref name="forgetsEntries"/> is true, discards all entries.
    /// </summary>
    protected void ReplaceMeta(in GroupMeta meta, bool forgetsEntries)
    {
        Meta = meta;
        if (forgetsEntries) Entries.Clear();
        else Entries.RemoveThrough(SnapshotIndex);
    }

    /// <summary>Stores entries. They replace all stored entries from the first one's index on.</summary>
    /// <returns>The entries that were stored: those that the snapshot covers already are left out.</returns>
    protected ReadOnlySpan<LogEntry> ReplaceEntries(ReadOnlySpan<LogEntry> entries)
    {
        Entries.RemoveFrom(entries[0].Index);
        while (!entries.IsEmpty && entries[0].Index <= SnapshotIndex) entries = entries[1..];
        Entries.Append(entries);
        return entries;
    }
}
