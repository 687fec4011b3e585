using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>Holds values. Invariant: only a root leaf is empty.</summary>
internal sealed class MapLeaf(long stamp) : MapNode(stamp)
{
    private ValueArray _values;
    private VersionArray _versions;

    /// <summary>The deadline of each row, 0 for none. Null until a row in this leaf has one.</summary>
    private long[]? _deadlines;

    private ValueOwnership _ownership;

    public Span<byte[]> Values => _values;

    public override int Entries => Count;

    public override bool IsEmpty => Count == 0;

    public override MapLeaf CopyFor(long stamp)
    {
        var copy = new MapLeaf(stamp);
        copy.CopyKeys(this);
        copy._values = _values;
        copy._versions = _versions;
        copy._deadlines = (long[]?)_deadlines?.Clone();
        copy.EarliestDeadline = EarliestDeadline;
        copy.Bytes = Bytes;
        return copy;
    }

    /// <summary>Takes over the right to overwrite values from the lent leaf that this one copies.</summary>
    public void InheritOwnership(MapLeaf lent) => _ownership = lent._ownership.ForCopy();

    public RowHeader HeaderAt(int at) => new(_versions[at], _deadlines?[at] ?? 0);

    /// <summary>Replaces a value with a copy of the given one, and returns the growth in bytes.</summary>
    /// <param name="isLent">Whether the map has a lent snapshot.</param>
    public int SetValue(int at, ReadOnlySpan<byte> value, RowHeader header, bool isLent)
    {
        SetHeader(at, header);
        ref byte[] present = ref Values[at];
        int length = present.Length;
        Bytes += value.Length - length;
        // Overwrite in place where possible, or hot keys would cause most of the garbage collector's work.
        if (length == value.Length && _ownership.MayOverwrite(at, isLent))
        {
            value.CopyTo(present);
            return 0;
        }
        // Never share the log entry's array: rows are overwritten in place, and a small row would keep the entry alive.
        present = value.ToArray();
        _ownership.Take(at);
        return value.Length - length;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // As for InsertKey.
    public void Insert(int at, byte[] key, byte[] value, RowHeader header)
    {
        Bytes += key.Length + value.Length;
        OpenGap(Values, at, Count);
        Values[at] = value;
        OpenGap<ulong>(_versions, at, Count);
        if (_deadlines is not null) OpenGap<long>(_deadlines, at, Count);
        SetHeader(at, header);
        _ownership.Insert(at);
        InsertKey(at, key);
    }

    public void RemoveAt(int at)
    {
        Bytes -= BytesAt(at);
        CloseGap(Values, at, Count);
        CloseGap<ulong>(_versions, at, Count);
        if (_deadlines is not null) CloseGap<long>(_deadlines, at, Count);
        _ownership.RemoveAt(at);
        RemoveKey(at);
    }

    /// <summary>Moves the upper half into a new leaf, which is returned.</summary>
    public MapLeaf Split()
    {
        int middle = Count / 2;
        var right = new MapLeaf(Stamp);
        right.AddKeys(Keys[middle..Count]);
        Values[middle..Count].CopyTo(right.Values);
        Values[middle..Count].Clear();
        right.CopyHeaders(this, middle, Count, 0);
        _deadlines?.AsSpan(middle).Clear();
        right._ownership = _ownership.CutFrom(middle);
        CutKeys(middle);
        right.Bytes = right.BytesOf(0, right.Count);
        Bytes -= right.Bytes;
        return right;
    }

    /// <summary>The bytes of the keys and values in a range of indexes.</summary>
    public long BytesOf(int first, int end)
    {
        long bytes = 0;
        for (int i = first; i < end; i++) bytes += BytesAt(i);
        return bytes;
    }

    private int BytesAt(int at) => Keys[at].Length + Values[at].Length;

    /// <summary>Copies a range of entries into a new leaf that no map may modify; null if the range is empty.</summary>
    public MapLeaf? Part(int first, int end)
    {
        if (first == end) return null;
        var part = new MapLeaf(Stamp);
        part.AddKeys(Keys[first..end]);
        Values[first..end].CopyTo(part.Values);
        part.CopyHeaders(this, first, end, 0);
        part.Bytes = part.BytesOf(0, part.Count);
        return part;
    }

    /// <summary>Appends all entries of the next leaf.</summary>
    public void Merge(MapLeaf next)
    {
        next.Values[..next.Count].CopyTo(Values[Count..]);
        CopyHeaders(next, 0, next.Count, Count);
        // A leaf with another stamp may be shared with a snapshot, and so may its values.
        if (next.Stamp == Stamp) _ownership.Append(next._ownership, Count);
        Bytes += next.Bytes;
        AddKeys(next.Keys[..next.Count]);
    }

    /// <summary>How many rows have a deadline.</summary>
    public int DeadlineCount => _deadlines is null ? 0 : Count - _deadlines.AsSpan(0, Count).Count(0);

    /// <summary>Recomputes the exact earliest deadline from the rows.</summary>
    public void MeasureDeadlines()
    {
        long earliest = long.MaxValue;
        foreach (long deadline in _deadlines.AsSpan())
            if (deadline != 0) earliest = Math.Min(earliest, deadline);
        EarliestDeadline = earliest;
    }

    /// <summary>Shifts all deadlines, clamping them to the valid range.</summary>
    public void ShiftDeadlines(long by)
    {
        foreach (ref long deadline in _deadlines.AsSpan())
            if (deadline != 0)
                deadline = by > long.MaxValue - 1 - deadline ? long.MaxValue - 1 : Math.Max(1, deadline + by);
        MeasureDeadlines();
    }

    private void SetHeader(int at, RowHeader header)
    {
        _versions[at] = header.Version;
        if (header.DeadlineMilliseconds != 0) SetDeadline(at, header.DeadlineMilliseconds);
        else if (_deadlines is not null) _deadlines[at] = 0;
    }

    private void SetDeadline(int at, long deadline)
    {
        _deadlines ??= new long[Capacity];
        _deadlines[at] = deadline;
        EarliestDeadline = Math.Min(EarliestDeadline, deadline);
    }

    /// <summary>Copies versions and deadlines from a range of another leaf into unused slots of this one.</summary>
    private void CopyHeaders(MapLeaf source, int first, int end, int to)
    {
        ((ReadOnlySpan<ulong>)source._versions)[first..end].CopyTo(((Span<ulong>)_versions)[to..]);
        if (source._deadlines is null) return;
        _deadlines ??= new long[Capacity];
        source._deadlines.AsSpan(first..end).CopyTo(_deadlines.AsSpan(to));
        MeasureDeadlines();
    }

    [InlineArray(Capacity)]
    private struct ValueArray
    {
        private byte[] _item;
    }

    [InlineArray(Capacity)]
    private struct VersionArray
    {
        private ulong _item;
    }
}
