using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The ranges that prepared transactions have read. No key in them may be added, changed or removed. Like a key's lock,
/// a released one stays listed until its entry ends. Each question looks at all of them, and every prepared
/// reader of a range has its own. So a write costs more while many such transactions are open.
/// </summary>
internal sealed class RangeLocks
{
    private readonly List<RangeLock> _locks = [];

    /// <summary>At least the number of rows in the ranges, and 0 only without ranges.</summary>
    public int Count { get; private set; }

    public void Take(in TransactionCondition condition)
    {
        _locks.Add(new RangeLock(condition.Family, new KeyRange(condition.Key, condition.Range!.End), condition.Range));
        Count += condition.Range.Count + 1;
    }

    public void Release(RangeRead read) => _locks.Find(held => ReferenceEquals(held.Read, read) && !held.IsReleased)?.IsReleased = true;

    public void Clear()
    {
        _locks.Clear();
        Count = 0;
    }

    /// <summary>Call it before each entry is applied.</summary>
    public void BeginEntry()
    {
        foreach (RangeLock held in _locks) held.IsOfEarlierEntry = true;
    }

    /// <summary>Call it after each entry is applied.</summary>
    public void EndEntry()
    {
        if (Count > 0 && _locks.RemoveAll(static held => held.IsReleased) > 0) Count = _locks.Sum(static held => held.Read.Count + 1);
    }

    /// <summary>Whether a write of a key has to wait, or a prepare that wants to lock it.</summary>
    public bool Blocks(ColumnFamily family, ReadOnlySpan<byte> key, bool isWrite, bool isPrepare)
    {
        foreach (RangeLock held in _locks)
        {
            if (((isWrite && !held.IsReleased) || (isPrepare && held.IsOfEarlierEntry)) && held.Family == family && held.Range.Contains(key))
                return true;
        }
        return false;
    }

    /// <summary>The lowest key of a range that is locked, or was during this entry; null if there is none.</summary>
    /// <param name="onlyEarlier">Whether to leave out the locks that this entry has taken.</param>
    public ReadOnlyMemory<byte>? FirstLocked(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool onlyEarlier = false)
    {
        ReadOnlyMemory<byte>? first = null;
        foreach (RangeLock held in _locks)
        {
            if (held.Family != family || (onlyEarlier && !held.IsOfEarlierEntry)) continue;
            if (held.Range.Contains(start)) return new ReadOnlyMemory<byte>(start.ToArray());
            ReadOnlySpan<byte> key = held.Range.Start.Span;
            if (key.SequenceCompareTo(start) < 0 || (!end.IsEmpty && key.SequenceCompareTo(end) >= 0)) continue;
            first = held.Range.Start;
            end = key;
        }
        return first;
    }

    private sealed record RangeLock(ColumnFamily Family, KeyRange Range, RangeRead Read)
    {
        public bool IsReleased { get; set; }

        public bool IsOfEarlierEntry { get; set; }
    }
}
