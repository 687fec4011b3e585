using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The rows of a state's last checkpoint, below the changes in memory.</summary>
/// <param name="Earliest">For each family, a lower bound of the deadlines.</param>
/// <param name="CacheOwner">
/// See <see cref="RowCache.NewOwner"/>. Invariant: a cached key inside the clip has its stored row, unless a change
/// in memory hides it. That holds for both caches, but a cached pointer's file may have been collected since.
/// </param>
internal sealed record SavedRows(RowSource Source, KeyClip Clip, long[] Earliest, long CacheOwner)
{
    [ThreadStatic]
    private static ByteBuffer? t_key;

    /// <summary>Appends a row as the engine has it, with a pointer or a value; nothing if it is missing.</summary>
    public void GetStored(ColumnFamily family, ReadOnlySpan<byte> key, ByteBuffer stored) =>
        Source.Get(EngineFormat.RowKey(t_key ??= new ByteBuffer(), Source.Space, family, key), stored);

    /// <summary>Like <see cref="GetStored"/>; false if that would need the disk.</summary>
    public bool TryGetStoredFromMemory(ColumnFamily family, ReadOnlySpan<byte> key, ByteBuffer stored) =>
        Source.TryGetFromMemory(EngineFormat.RowKey(t_key ??= new ByteBuffer(), Source.Space, family, key), stored);

    /// <summary>Replaces a row's pointer in a buffer by the row's <see cref="EngineFormat.RowValue"/>.</summary>
    /// <remarks>If a checkpoint has changed the row since, the buffer may get the new row, or nothing.</remarks>
    public void FollowPointer(ColumnFamily family, ReadOnlySpan<byte> key, ByteBuffer whole)
    {
        if (TryFollow(family, key, EngineFormat.ReadStoredRow(whole.Written, out _), whole)) return;

        // The file has just been collected or created. Under a hold, any pointer that the engine has can be followed.
        ValueHold hold = Source.Values.Hold();
        try
        {
            whole.Clear();
            GetStored(family, key, whole);
            if (!EngineFormat.IsPointer(whole.Written)) return;
            Follow(family, key, EngineFormat.ReadStoredRow(whole.Written, out _), whole);
        }
        finally
        {
            Source.Values.Release(hold);
        }
    }

    /// <summary>Opens a cursor; null if the clip is empty.</summary>
    public IRowCursor? Cursor(ColumnFamily family)
    {
        if (Clip.IsEmpty) return null;
        ulong space = Source.Space;
        byte[] end = Clip.End is null
            ? EngineFormat.RowsEnd(space, family)
            : EngineFormat.RowKey(space, family, Clip.End);
        var rows = new SavedRowCursor(Source, family, EngineFormat.RowKey(space, family, Clip.Start), end);
        return Clip.GapsOf(family) is { IsEmpty: false } gaps ? new GapCursor(rows, gaps) : rows;
    }

    /// <summary>
    /// Opens a cursor at a family's first deadline that is not before a time, whatever the clip; null if there is none.
    /// </summary>
    public IEngineCursor? SeekDeadline(ColumnFamily family, long timeMilliseconds)
    {
        if (timeMilliseconds == long.MaxValue) return null;
        byte[] start = [.. EngineFormat.DeadlineKey(new ByteBuffer(32), Source.Space, family, timeMilliseconds, [])];
        IEngineCursor? cursor = Source.Cursor(start, EngineFormat.DeadlinesEnd(Source.Space, family));
        try
        {
            if (!cursor.SeekAtOrAfter(start)) return null;
            (IEngineCursor found, cursor) = (cursor, null);
            return found;
        }
        finally
        {
            cursor?.Dispose();
        }
    }

    /// <summary>Raises <see cref="Earliest"/> to the first deadlines that are stored.</summary>
    public SavedRows WithExactDeadlines() => this with
    {
        Earliest = [.. Earliest.Select((bound, family) =>
        {
            using IEngineCursor? cursor = SeekDeadline((ColumnFamily)family, bound);
            long first = long.MaxValue;
            if (cursor is not null) EngineFormat.ReadDeadlineKey(cursor.Key.Span, out first);
            return first;
        })],
    };

    private bool TryFollow(ColumnFamily family, ReadOnlySpan<byte> key, in StoredRow row, ByteBuffer whole)
    {
        if (Source.Values.TryHold(row.Pointer!.Value.File) is not { } hold) return false;
        try
        {
            Follow(family, key, in row, whole);
            return true;
        }
        finally
        {
            Source.Values.Release(hold);
        }
    }

    private void Follow(ColumnFamily family, ReadOnlySpan<byte> key, in StoredRow row, ByteBuffer whole)
    {
        EngineFormat.RowValue(whole, row.Header, []);
        Source.ReadValue(family, key, in row, whole);
    }
}
