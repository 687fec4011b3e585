using System.Runtime.InteropServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The keys locked by prepared transactions. A key that a transaction only checks is locked against writes. A key that
/// it will write is also locked against reads. This is only an index: between entries, it can be rebuilt
/// from the prepared parts alone.
/// </summary>
/// <remarks>
/// A prepare can lock a key for a write only if it was already free at the start of the log entry. Otherwise busy
/// clients could release and retake a lock within one entry, and starve all other clients. Before
/// <see cref="FeatureLevel.LockLine"/>, that also holds for keys that a prepare only reads.
/// </remarks>
internal sealed class KeyLocks
{
    // Indexed by column family; null until the first lock. The keys point into prepared parts, which are immutable.
    private Dictionary<ReadOnlyMemory<byte>, Holders>[]? _families;

    // The write-locked keys, in order. Only scans need this, so the first scan builds it. It is dropped when no lock is
    // left.
    private OrderedMap[]? _written;
    private readonly List<(ColumnFamily Family, ReadOnlyMemory<byte> Key)> _released = [];
    private long _entry;
    private int _keyCount;

    /// <summary>The locked ranges. The questions of this class include them.</summary>
    public RangeLocks Ranges { get; } = new();

    /// <summary>At least the number of locked keys, including those released by the entry that is being applied.</summary>
    public int Count => _keyCount + Ranges.Count;

    /// <summary>Call it before each entry is applied.</summary>
    public void BeginEntry()
    {
        _entry++;
        Ranges.BeginEntry();
    }

    /// <summary>Call it after each entry is applied.</summary>
    public void EndEntry()
    {
        foreach ((ColumnFamily family, ReadOnlyMemory<byte> key) in _released)
            if (Find(family, key.Span) is { Readers: 0, Writers: 0 } && _families![(int)family].Remove(key)) _keyCount--;
        _released.Clear();
        Ranges.EndEntry();
        if (Count == 0) _written = null;
    }

    /// <summary>Whether a read or write of a key has to wait.</summary>
    public bool Blocks(ColumnFamily family, ReadOnlySpan<byte> key, bool isWrite) =>
        Count > 0 && (Find(family, key)?.Block(isWrite) == true || Ranges.Blocks(family, key, isWrite, isPrepare: false));

    /// <summary>Whether a prepare that wants to lock a key has to wait.</summary>
    public bool BlocksPrepare(ColumnFamily family, ReadOnlySpan<byte> key, bool isWrite) =>
        Count > 0 && ((Find(family, key) is { } holders && (holders.SinceEntry != _entry || holders.Block(isWrite)))
            || Ranges.Blocks(family, key, isWrite, isPrepare: true));

    /// <summary>Whether a condition on a range has to wait. A prepared write in it may have committed already.</summary>
    public bool BlocksRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isPrepare)
    {
        if (Count == 0) return false;
        foreach ((ReadOnlyMemory<byte> key, Holders holders) in _families![(int)family])
        {
            if ((holders.Writers > 0 || (isPrepare && holders.SinceEntry != _entry))
                && key.Span.SequenceCompareTo(start) >= 0 && (end.IsEmpty || key.Span.SequenceCompareTo(end) < 0))
                return true;
        }
        return isPrepare && Ranges.FirstLocked(family, start, end, onlyEarlier: true) is not null;
    }

    /// <summary>
    /// The first key in a scan's range and direction that a prepared transaction will write; null if there is none.
    /// </summary>
    public byte[]? FirstWritten(in ReadBatchReader scan)
    {
        if (Count == 0) return null;
        _written ??= Array.ConvertAll(_families!, SortWritten);
        using var cursor = new MapRowCursor(_written[(int)scan.Family].Cursor());
        return cursor.Seek(in scan) ? cursor.Key.ToArray() : null;
    }

    /// <summary>
    /// The lowest key in a range that is locked in any way, or was during this entry; null if there is none.
    /// </summary>
    public ReadOnlyMemory<byte>? FirstLocked(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (Count == 0) return null;
        ReadOnlyMemory<byte>? first = Ranges.FirstLocked(family, start, end);
        if (first is { } locked) end = locked.Span;
        foreach (ReadOnlyMemory<byte> key in _families![(int)family].Keys)
        {
            if (key.Span.SequenceCompareTo(start) < 0 || (!end.IsEmpty && key.Span.SequenceCompareTo(end) >= 0)) continue;
            first = key;
            end = key.Span;
        }
        return first;
    }

    public void Take(TransactionContent part) => Change(part, +1);

    public void Release(TransactionContent part) => Change(part, -1);

    private void Change(TransactionContent part, int by)
    {
        _families ??= [new(BytesComparer.Instance), new(BytesComparer.Instance), new(BytesComparer.Instance)];
        foreach (TransactionCondition condition in part.Conditions)
        {
            if (condition.Range is null) Change(condition.Family, condition.Key, by, 0);
            else if (by > 0) Ranges.Take(condition);
            else Ranges.Release(condition.Range);
        }
        foreach (WriteOperation write in part.Writes) Change(write.Family, write.Key, 0, by);
    }

    private void Change(ColumnFamily family, ReadOnlyMemory<byte> key, int readers, int writers)
    {
        ref Holders holders = ref CollectionsMarshal.GetValueRefOrAddDefault(_families![(int)family], key, out bool isOld);
        if (!isOld) _keyCount++;
        holders = new Holders(holders.Readers + readers, holders.Writers + writers, isOld ? holders.SinceEntry : _entry);
        if (holders is { Readers: 0, Writers: 0 }) _released.Add((family, key));
        if (holders.Writers > 0) _written?[(int)family].Set(key.Span, []);
        else _written?[(int)family].Remove(key.Span);
    }

    private Holders? Find(ColumnFamily family, ReadOnlySpan<byte> key) =>
        _families![(int)family].GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Holders holders)
            ? holders
            : null;

    private static OrderedMap SortWritten(Dictionary<ReadOnlyMemory<byte>, Holders> locks)
    {
        var written = new OrderedMap();
        foreach ((ReadOnlyMemory<byte> key, Holders holders) in locks)
            if (holders.Writers > 0) written.Set(key.Span, []);
        return written;
    }

    private readonly record struct Holders(int Readers, int Writers, long SinceEntry)
    {
        public bool Block(bool isWrite) => Writers > 0 || (isWrite && Readers > 0);
    }
}
