using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Writes the changes of <see cref="DiskRows"/> to the engine. It uses only what it was given, so the rows go on
/// changing meanwhile. Calls must not overlap.
/// </summary>
/// <param name="changes">For each family, its changed rows; null if there are none.</param>
/// <param name="old">The rows below the changes. If they are in another space, they are copied first.</param>
/// <param name="target">The space to write to. This source and that of the old rows belong to the saving.</param>
internal sealed class RowSaving(EngineAccess access, OrderedMapSnapshot?[] changes, SavedRows? old, RowSource target)
    : IDisposable
{
    /// <summary>One piece of work copies this much, so that other work on the engine gets its turn.</summary>
    private const int CopiedBytes = 1 << 20;

    private readonly ByteBuffer _key = new();
    private readonly ByteBuffer _value = new();
    private readonly List<(byte[] Start, byte[] End)> _gaps = [];

    // Whether the space is in the engine's catalog.
    private bool _isNamed;
    private bool _hasSummaries;

    public required RowTotals[] Totals { get; init; }

    public required FeatureLevel Level { get; init; }

    /// <summary>About the size of the changes.</summary>
    public required long ChangedBytes { get; init; }

    /// <summary>Whether so many rows have gone that their space is worth reclaiming.</summary>
    public required bool HasShrunk { get; init; }

    /// <inheritdoc cref="IRowsOnDisk.RemovedBytes"/>
    public long RemovedBytes { get; init; }

    public SpaceLease Lease => target.Lease!;

    /// <summary>The saved rows, once they are written.</summary>
    public SavedRows? Result { get; private set; }

    private ulong Space => target.Space;

    /// <summary>Writes the changes and a header in one atomic batch. Call it within the lease's work.</summary>
    /// <param name="header">Makes the header on a worker.</param>
    /// <param name="isDurable">False only as a deliberate bug.</param>
    public async Task WriteAsync(Func<byte[]> header, bool isDurable)
    {
        _isNamed = old is not null;
        _hasSummaries = old is { HasSummaries: true };
        if (old is not null && old.Source != target) await CopyAsync(old);
        if (access.Faults.Has(FaultPoint.SummaryBeforeValue)) await WriteBatchAsync(isDurable, AddOnlySummaries);

        bool isHeaderLate = access.Faults.Has(FaultPoint.RowsWithoutAppliedEntry);
        await WriteBatchAsync(isDurable, batch =>
        {
            for (int i = 0; i < IRows.Families; i++) AddChanges(batch, (ColumnFamily)i);
            // The node may stop right after this batch, so ask before it too.
            Reclaim();
            if (!isHeaderLate) batch.Put(EngineFormat.HeaderKey(Space), header());
        });
        if (isHeaderLate) await WriteBatchAsync(isDurable, batch => batch.Put(EngineFormat.HeaderKey(Space), header()));

        Result = await access.Engine.RunAsync(Finish, isUrgent: false);
        Reclaim();
    }

    public void Dispose()
    {
        old?.Source.Release();
        target.Release();
    }

    private void Reclaim()
    {
        if (HasShrunk) access.Engine.Reclaim(EngineFormat.SpaceStart(Space), EngineFormat.SpaceEnd(Space));
        else foreach ((byte[] start, byte[] end) in _gaps) access.Engine.Reclaim(start, end);
    }

    private async Task WriteBatchAsync(bool isDurable, Action<IEngineBatch> fill)
    {
        using IEngineBatch batch = access.Engine.CreateBatch(ChangedBytes);
        // Later checkpoints leave the space's name out, because this lowest key would make all new files overlap.
        if (!_isNamed)
            batch.Put(EngineFormat.CatalogKey(Space), EngineFormat.CatalogValue(Lease.Space.Group, Lease.Space.Replica));
        await access.Engine.RunAsync(() =>
        {
            fill(batch);
            return true;
        }, isUrgent: false);
        Lease.Require();
        await access.WriteAsync(batch, isDurable);
    }

    private async Task CopyAsync(SavedRows from)
    {
        long totalBytes = Totals.Sum(family => family.Bytes), doneBytes = 0;
        using var filler = new SpaceFiller(access, Lease, totalBytes, () => Level);
        CopyStart start = access.CopyPace?.Begin() ?? default;
        for (var family = ColumnFamily.Default; (int)family < IRows.Families; family++)
        {
            using IRowCursor? cursor = from.Cursor(family);
            bool found = cursor is not null
                && await access.Engine.RunAsync(() => cursor.SeekAtOrAfter([]), isUrgent: false);
            while (found)
            {
                found = await filler.RunAsync(() => CopySome(cursor!, family));
                if (!found || access.CopyPace is not { } pace) continue;
                pace.NoteCopied(CopiedBytes);
                doneBytes += CopiedBytes;
                await pace.WaitAsync(start, Math.Min(1, (double)doneBytes / totalBytes), Lease);
                // A replica that is opened again waits for this copy to end.
                Lease.Require();
            }
        }
        await filler.FinishAsync();
        _hasSummaries = filler.HasSummaries;

        bool CopySome(IRowCursor cursor, ColumnFamily family)
        {
            for (long bytes = 0; bytes < CopiedBytes;)
            {
                filler.Add(family, cursor.Key.Span, cursor.Value.Span, cursor.Header);
                bytes += EngineFormat.PrefixBytes + cursor.Key.Length + cursor.Value.Length;
                if (!cursor.MoveNext()) return false;
            }
            return true;
        }
    }

    private void AddChanges(IEngineBatch batch, ColumnFamily family)
    {
        if (old is { Clip.IsWhole: false } && old.Source == target && !access.Faults.Has(FaultPoint.CutRowsKept))
            DeleteOutsideClip(batch, family, old);

        if (access.Faults.Has(FaultPoint.EmptyRangeDeleted))
            batch.DeleteRange(EngineFormat.RowKey(Space, family, []), EngineFormat.RowKey(Space, family, [0]));
        // Copied rows may include those of a checkpoint that was under way at the split, whose deadlines are unknown.
        bool mayHaveDeadlines = old is not null && (old.Source != target || old.Earliest[(int)family] != long.MaxValue);
        bool mayHaveSummaries = old is not null && _hasSummaries;
        if (changes[(int)family]?.Cursor() is not { } cursor) return;
        for (bool found = cursor.SeekFirst(); found; found = cursor.MoveNext())
        {
            bool mayLeaveSummary = mayHaveSummaries && !GetsSummary(cursor);
            if ((mayHaveDeadlines || mayLeaveSummary) && FindOld(family, cursor.Key) is { } replaced)
                DeleteCompanions(batch, family, cursor, replaced);
            if (cursor.Header != ChangedRows.Tombstone) AddRow(batch, family, cursor);
            else if (!access.Faults.Has(FaultPoint.DeletedRowsKept))
                batch.Delete(EngineFormat.RowKey(_key, Space, family, cursor.Key));
        }
    }

    private bool IsLarge(int valueBytes) => valueBytes >= access.Engine.LargeValueBytes;

    private bool GetsSummary(OrderedMapCursor row) =>
        IsLarge(row.Value.Length) && Level.Number >= FeatureLevel.RowSummaries;

    /// <summary>Deletes the deadline of a row that is replaced, and its summary unless the new row gets one.</summary>
    private void DeleteCompanions(IEngineBatch batch, ColumnFamily family, OrderedMapCursor row, RowSummary replaced)
    {
        if (replaced.Header.DeadlineMilliseconds is not 0 and var deadline)
            batch.Delete(EngineFormat.DeadlineKey(_key, Space, family, deadline, row.Key));
        bool leavesSummary = _hasSummaries && IsLarge(replaced.ValueBytes) && !GetsSummary(row);
        if (leavesSummary && !access.Faults.Has(FaultPoint.StaleSummaryKept))
            batch.Delete(EngineFormat.SummaryKey(_key, Space, family, row.Key));
    }

    private void AddRow(IEngineBatch batch, ColumnFamily family, OrderedMapCursor row)
    {
        (byte[] key, RowHeader header) = (row.Key, row.Header);
        batch.Put(EngineFormat.RowKey(_key, Space, family, key), EngineFormat.RowValue(_value, header, row.Value));
        if (header.DeadlineMilliseconds != 0)
            batch.Put(EngineFormat.DeadlineKey(_key, Space, family, header.DeadlineMilliseconds, key), []);
        if (GetsSummary(row)) AddSummary(batch, family, row);
    }

    private void AddSummary(IEngineBatch batch, ColumnFamily family, OrderedMapCursor row)
    {
        batch.Put(EngineFormat.SummaryKey(_key, Space, family, row.Key), SummaryValueOf(row));
        _hasSummaries = true;
    }

    private ReadOnlySpan<byte> SummaryValueOf(OrderedMapCursor row) =>
        EngineFormat.SummaryValue(_value, new RowSummary(row.Header, row.Value.Length));

    /// <summary>Only a deliberate bug writes the summaries apart from their rows.</summary>
    private void AddOnlySummaries(IEngineBatch batch)
    {
        for (int i = 0; i < IRows.Families; i++)
        {
            OrderedMapCursor? row = changes[i]?.Cursor();
            for (bool found = row?.SeekFirst() == true; found; found = row!.MoveNext())
                if (GetsSummary(row!)) AddSummary(batch, (ColumnFamily)i, row!);
        }
    }

    /// <summary>Deletes the rows that were split off or removed. Some may have come back as changes.</summary>
    private void DeleteOutsideClip(IEngineBatch batch, ColumnFamily family, SavedRows saved)
    {
        // Every range deletion slows the engine's cursors until it is compacted, so leave out those without effect.
        byte[] first = EngineFormat.RowKey(Space, family, saved.Clip.Start);
        byte[] last = saved.Clip.End is { } cut ? EngineFormat.RowKey(Space, family, cut) : EngineFormat.RowsEnd(Space, family);
        DeleteIfAny(EngineFormat.RowKey(Space, family, []), first);
        DeleteIfAny(last, EngineFormat.RowsEnd(Space, family));
        foreach (KeyRange gap in saved.Clip.GapsOf(family).All)
        {
            _gaps.Add((EngineFormat.RowKey(Space, family, gap.Start.Span),
                gap.End.IsEmpty ? EngineFormat.RowsEnd(Space, family) : EngineFormat.RowKey(Space, family, gap.End.Span)));
            // Delete only the part of the gap inside the clip. The two deletions above cover the rest.
            (byte[] from, byte[] until) = _gaps[^1];
            DeleteIfAny(IsBelow(from, first) ? first : from, IsBelow(last, until) ? last : until);
        }

        using IEngineCursor? deadlines = saved.SeekDeadline(family, saved.Earliest[(int)family]);
        for (bool found = deadlines is not null; found; found = deadlines!.MoveNext())
        {
            if (!saved.Clip.Contains(family, EngineFormat.ReadDeadlineKey(deadlines!.Key.Span, out _)))
                batch.Delete(deadlines.Key.Span);
        }

        void DeleteIfAny(byte[] start, byte[] end)
        {
            if (!IsBelow(start, end)) return;
            DeleteKeysIfAny(start, end);
            if (saved.HasSummaries)
                DeleteKeysIfAny(EngineFormat.AmongSummaries(start), EngineFormat.AmongSummaries(end));
        }

        void DeleteKeysIfAny(byte[] start, byte[] end)
        {
            using IEngineCursor rows = target.Cursor(start, end);
            if (rows.SeekAtOrAfter(start)) batch.DeleteRange(start, end);
        }

        static bool IsBelow(byte[] one, byte[] other) => one.AsSpan().SequenceCompareTo(other) < 0;
    }

    private RowSummary? FindOld(ColumnFamily family, byte[] key)
    {
        if (!old!.Clip.Contains(family, key)) return null;
        long owner = old.CacheOwner + (int)family;
        if (old.Source == target && access.Cache.TryGetSummary(owner, key, out RowSummary? cached)) return cached;
        _value.Clear();
        CachedForm form = old.GetSummaryOrRow(family, key, _value);
        return form.Summarize(_value.Written);
    }

    /// <summary>Brings the cache up to date, and describes the rows that are saved now.</summary>
    private SavedRows Finish()
    {
        // Without its clip, the cache would return rows that were just deleted.
        long owner = old is { Clip.IsWhole: true } ? old.CacheOwner : access.Cache.NewOwner();
        long[] earliest = new long[IRows.Families];
        for (int i = 0; i < earliest.Length; i++)
        {
            earliest[i] = Totals[i].Deadlines == 0
                ? long.MaxValue
                : Math.Min(old?.Earliest[i] ?? long.MaxValue, changes[i]?.Root.EarliestDeadline ?? long.MaxValue);
            OrderedMapCursor? cursor = changes[i]?.Cursor();
            for (bool found = cursor?.SeekFirst() == true; found; found = cursor!.MoveNext()) Cache(owner + i, cursor!);
        }
        var saved = new SavedRows(target, KeyClip.Whole, earliest, owner) { HasSummaries = _hasSummaries };
        return saved.WithExactDeadlines();
    }

    /// <summary>
    /// A large value is cached only if its predecessor was read here. So a follower keeps the bases of patches, but no
    /// value that only gets would use.
    /// </summary>
    private void Cache(long owner, OrderedMapCursor row)
    {
        if (row.Header == ChangedRows.Tombstone) access.Cache.Put(owner, row.Key, []);
        else if (IsLarge(row.Value.Length) && !access.Cache.IsValueInUse(owner, row.Key))
            access.Cache.Put(owner, row.Key, SummaryValueOf(row), form: CachedForm.Summary);
        else access.Cache.Put(owner, row.Key, EngineFormat.RowValue(_value, row.Header, row.Value));
    }
}
