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

    // The rows that have got a pointer, in the order of the changes.
    private readonly Queue<StoredRow> _pointers = new();

    // Whether the space is in the engine's catalog.
    private bool _isNamed;

    // Whether any row of the space had a pointer before the changes.
    private bool _hadPointers;

    public required RowTotals[] Totals { get; init; }

    public required FeatureLevel Level { get; init; }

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
        if (target.Values.Failure is { } failure) throw failure;
        await access.Values.RetireDoubtfulAsync(target.Values);
        _isNamed = old is not null;
        if (old is not null && old.Source != target) await CopyAsync(old);

        _hadPointers = target.Values.Table.Files.Length > 0;
        long dataBytes = Totals.Sum(family => family.Bytes);
        using var values = new ValueWriter(access, Lease.Space, dataBytes)
        {
            HasShrunk = HasShrunk || RemovedBytes > dataBytes / 10,
        };
        bool isHeaderLate = access.Faults.Has(FaultPoint.RowsWithoutAppliedEntry);
        target.Values.CacheOwner = null;
        await WriteBatchAsync(values, isDurable, batch =>
        {
            for (int i = 0; i < IRows.Families; i++) AddChanges(batch, values, (ColumnFamily)i);
            // The node may stop right after this batch, so ask before it too.
            Reclaim();
            if (!isHeaderLate) AddHeader(batch);
        });
        if (isHeaderLate) await WriteBatchAsync(values, isDurable, AddHeader);

        Result = await access.Engine.RunAsync(() => Finish(values), isUrgent: false);
        target.Values.CacheOwner = Result.CacheOwner;
        Reclaim();

        void AddHeader(IEngineBatch batch) => batch.Put(EngineFormat.HeaderKey(Space), header());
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

    private async Task WriteBatchAsync(ValueWriter values, bool isDurable, Action<IEngineBatch> fill)
    {
        using IEngineBatch batch = access.Engine.CreateBatch();
        // Later checkpoints leave the space's name out, because this lowest key would make all new files overlap.
        if (!_isNamed)
            batch.Put(EngineFormat.CatalogKey(Space), EngineFormat.CatalogValue(Lease.Space.Group, Lease.Space.Replica));
        await access.Engine.RunAsync(() =>
        {
            fill(batch);
            return true;
        }, isUrgent: false);
        await values.CommitAsync(batch, Lease, isDurable);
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

        bool CopySome(IRowCursor cursor, ColumnFamily family)
        {
            for (long bytes = 0; bytes < CopiedBytes;)
            {
                filler.Add(family, cursor.Key.Span, cursor.Value.Span, cursor.Header);
                bytes += EngineFormat.PrefixBytes + cursor.Key.Length + cursor.ValueBytes;
                if (!cursor.MoveNext()) return false;
            }
            return true;
        }
    }

    private void AddChanges(IEngineBatch batch, ValueWriter values, ColumnFamily family)
    {
        if (old is { Clip.IsWhole: false } && old.Source == target && !access.Faults.Has(FaultPoint.CutRowsKept))
            DeleteOutsideClip(batch, values, family, old);

        if (access.Faults.Has(FaultPoint.EmptyRangeDeleted))
            batch.DeleteRange(EngineFormat.RowKey(Space, family, []), EngineFormat.RowKey(Space, family, [0]));
        // Copied rows may include those of a checkpoint that was under way at the split, whose deadlines are unknown.
        bool mayHaveDeadlines = old is not null && (old.Source != target || old.Earliest[(int)family] != long.MaxValue);
        if (changes[(int)family]?.Cursor() is not { } cursor) return;
        for (bool found = cursor.SeekFirst(); found; found = cursor.MoveNext())
        {
            if ((mayHaveDeadlines || _hadPointers) && FindOld(family, cursor.Key) is { } replaced)
                Forget(batch, values, family, cursor.Key, replaced);
            if (cursor.Header != ChangedRows.Tombstone) AddRow(batch, values, family, cursor);
            else if (!access.Faults.Has(FaultPoint.DeletedRowsKept))
                batch.Delete(EngineFormat.RowKey(_key, Space, family, cursor.Key));
        }
    }

    /// <summary>Deletes the deadline of a row that is replaced, and counts its large value as garbage.</summary>
    private void Forget(IEngineBatch batch, ValueWriter values, ColumnFamily family, byte[] key, StoredRow row)
    {
        if (row.Header.DeadlineMilliseconds is not 0 and var deadline)
            batch.Delete(EngineFormat.DeadlineKey(_key, Space, family, deadline, key));
        if (row.Pointer is { } pointer) values.CountGarbage(pointer, key.Length + row.ValueBytes);
    }

    private void AddRow(IEngineBatch batch, ValueWriter values, ColumnFamily family, OrderedMapCursor row)
    {
        (byte[] key, RowHeader header) = (row.Key, row.Header);
        if (values.Takes(row.Value.Length, Level))
        {
            StoredRow stored = values.Add(family, key, row.Value, header);
            _pointers.Enqueue(stored);
            batch.Put(EngineFormat.RowKey(_key, Space, family, key), EngineFormat.PointerValue(_value, stored));
        }
        else
        {
            batch.Put(EngineFormat.RowKey(_key, Space, family, key), EngineFormat.RowValue(_value, header, row.Value));
        }
        if (header.DeadlineMilliseconds != 0)
            batch.Put(EngineFormat.DeadlineKey(_key, Space, family, header.DeadlineMilliseconds, key), []);
    }

    /// <summary>Deletes the rows that were split off or removed. Some may have come back as changes.</summary>
    private void DeleteOutsideClip(IEngineBatch batch, ValueWriter values, ColumnFamily family, SavedRows saved)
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
            using IEngineCursor rows = target.Cursor(start, end);
            if (!rows.SeekAtOrAfter(start)) return;
            batch.DeleteRange(start, end);
            if (_hadPointers) CountGarbage(rows, values);
        }

        static bool IsBelow(byte[] one, byte[] other) => one.AsSpan().SequenceCompareTo(other) < 0;
    }

    /// <summary>Counts the large values from a cursor's row to its end. This reads none of them.</summary>
    private static void CountGarbage(IEngineCursor rows, ValueWriter values)
    {
        do
        {
            StoredRow row = EngineFormat.ReadStoredRow(rows.Value.Span, out _);
            int rowBytes = rows.Key.Length - EngineFormat.PrefixBytes + row.ValueBytes;
            if (row.Pointer is { } pointer) values.CountGarbage(pointer, rowBytes);
        }
        while (rows.MoveNext());
    }

    /// <summary>The row that a change replaces in the target space; null if there is none.</summary>
    private StoredRow? FindOld(ColumnFamily family, byte[] key)
    {
        if (!old!.Clip.Contains(family, key)) return null;
        if (old.Source == target && access.Cache.TryGetRow(old.CacheOwner + (int)family, key, out StoredRow? cached)
            && !HasMoved(cached?.Pointer))
            return cached;
        _value.Clear();
        target.Get(EngineFormat.RowKey(_key, Space, family, key), _value);
        return _value.Length == 0 ? null : EngineFormat.ReadStoredRow(_value.Written, out _);
    }

    /// <summary>A worker may have cached a pointer just before its file was collected.</summary>
    private bool HasMoved(ValuePointer? pointer) => pointer is { File: var file } && !target.Values.Table.Has(file);

    /// <summary>Brings the cache up to date, and describes the rows that are saved now.</summary>
    private SavedRows Finish(ValueWriter values)
    {
        // The cache would otherwise return rows that were just deleted, or pointers into another space.
        bool keepsCache = old is { Clip.IsWhole: true } && old.Source == target;
        long owner = keepsCache ? old!.CacheOwner : access.Cache.NewOwner();
        long[] earliest = new long[IRows.Families];
        for (int i = 0; i < earliest.Length; i++)
        {
            earliest[i] = Totals[i].Deadlines == 0
                ? long.MaxValue
                : Math.Min(old?.Earliest[i] ?? long.MaxValue, changes[i]?.Root.EarliestDeadline ?? long.MaxValue);
            OrderedMapCursor? cursor = changes[i]?.Cursor();
            for (bool found = cursor?.SeekFirst() == true; found; found = cursor!.MoveNext())
                Cache(owner + i, cursor!, values);
        }
        return new SavedRows(target, KeyClip.Whole, earliest, owner).WithExactDeadlines();
    }

    /// <summary>
    /// A large value is cached only if its predecessor was read here. So a follower keeps the bases of patches, but no
    /// value that only gets would use.
    /// </summary>
    private void Cache(long owner, OrderedMapCursor row, ValueWriter values)
    {
        bool hasPointer = values.Takes(row.Value.Length, Level);
        ReadOnlySpan<byte> stored = row.Header == ChangedRows.Tombstone ? []
            : hasPointer ? EngineFormat.PointerValue(_value, _pointers.Dequeue())
            : EngineFormat.RowValue(_value, row.Header, row.Value);
        access.Cache.Put(owner, row.Key, stored);
        if (_hadPointers) access.ValueCache.ReplaceIfRead(owner, row.Key, row.Header, hasPointer ? row.Value : []);
    }
}
