using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// Writes a journal's batches to the tables of a slot, with one transaction and one round trip per batch. Each
/// transaction is retried until the database answers.
/// </summary>
internal sealed class TableWriter : IBatchWriter
{
    // The approximate size of a row without its payload.
    private const int RowBytes = 100;
    private const int EntryBytes = 32;

    private readonly SlotSession _session;
    private readonly SnapshotTable _snapshots;
    private readonly SortedDictionary<GroupId, GroupRows> _groups;

    // The batch that is being composed.
    private readonly SortedDictionary<GroupId, GroupRows> _changed = [];
    private FormationRow? _formation;
    private long _bytes;

    private ulong _lastFlush;
    private long _liveBytes;

    /// <param name="groups">The groups that the tables already hold.</param>
    public TableWriter(SlotSession session, SnapshotTable snapshots, SortedDictionary<GroupId, GroupRows> groups,
        ulong lastFlush)
    {
        _session = session;
        _snapshots = snapshots;
        _groups = groups;
        _lastFlush = lastFlush;
        _liveBytes = groups.Values.Sum(group => group.TakeGrowth());
    }

    public string Description => _session.Database.Description;

    /// <inheritdoc/>
    /// <remarks>The parameters of one statement must be smaller than 1 GiB.</remarks>
    public long MaxWriteBytes => 256 << 20;

    public bool HasWork => false;

    /// <summary>Bytes of the rows that a restart would need. May be read from any thread.</summary>
    public long LiveBytes => Interlocked.Read(ref _liveBytes);

    public long BytesOf(PersistRequest write)
    {
        long bytes = RowBytes;
        foreach (ref readonly LogEntry entry in write.Entries.Span) bytes += EntryBytes + entry.Payload.Length;
        return bytes;
    }

    public void Begin() => _bytes = 0;

    /// <summary>An empty batch accepts a request of any size.</summary>
    public bool TryMakeRoom(in JournalRequest request)
    {
        long bytes = request.Persist is { } write ? BytesOf(write) : RowBytes + (request.Formation?.Length ?? 0);
        if (_bytes > 0 && _bytes + bytes > _session.Options.MaxFlushBytes) return false;
        _bytes += bytes;
        return true;
    }

    public JournalGroup GroupOf(GroupId group) => FindOrAdd(group);

    public void WriteFormation(byte[] formation) => _formation = _session.Checksum.SealFormation(formation);

    public void WriteMeta(GroupId group, in GroupMeta meta, bool forgetsEntries = false)
    {
        GroupRows rows = Change(group);
        StoredSnapshot? snapshot = meta.Snapshot is not { } file ? null
            : rows.Snapshot?.File == file ? rows.Snapshot
            : _snapshots.StoredOf(file);
        rows.SetMeta(meta, forgetsEntries, snapshot);
    }

    public void WriteEntries(GroupId group, ReadOnlySpan<LogEntry> entries) => Change(group).Append(entries);

    public ValueTask WriteAsync(Stall stall)
    {
        SlotFlush flush = TakeFlush();
        return flush.IsEmpty ? ValueTask.CompletedTask : _session.UntilDoneAsync(
            database => FlushAsync(database, flush), trouble => stall.Trouble = trouble);
    }

    public void TidyUp()
    {
    }

    private GroupRows FindOrAdd(GroupId group)
    {
        if (!_groups.TryGetValue(group, out GroupRows? rows)) _groups[group] = rows = new GroupRows(group);
        return rows;
    }

    private GroupRows Change(GroupId group) => _changed[group] = FindOrAdd(group);

    private SlotFlush TakeFlush()
    {
        var deleted = new List<DeletedEntries>();
        var rows = new List<ReplicaRow>();
        var entries = new List<EntryRow>();
        foreach (GroupRows group in _changed.Values)
        {
            group.TakeChanges(_session.Checksum, deleted, rows, entries);
            Interlocked.Add(ref _liveBytes, group.TakeGrowth());
        }
        _changed.Clear();
        var flush = new SlotFlush(_session.Incarnation, _lastFlush + 1, deleted, rows, entries, _formation);
        _formation = null;
        if (!flush.IsEmpty) _lastFlush++; // Either the flush is applied, or the session ends.
        return flush;
    }

    private async ValueTask FlushAsync(ISlotDatabase database, SlotFlush flush)
    {
        try
        {
            await database.FlushAsync(flush);
        }
        catch (FencedException) when (_session.Options.Faults.Has(FaultPoint.FencedInstanceWrites))
        {
        }
    }
}
