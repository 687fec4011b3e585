using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Large rows that this process has written, so that their next writes can be patches. A miss only costs a whole write.
/// Random rows make room: if the oldest did, a sweep over slightly more rows than fit would find none. Thread-safe.
/// </summary>
/// <remarks>
/// Rows that were read are not kept. A damaged leader would accept a patch of its own bytes, and stop its sound followers.
/// </remarks>
/// <param name="ownBytes">The memory that it may take without borrowing from the store.</param>
internal sealed class WrittenRows(long ownBytes) : IMemoryBorrower
{
    /// <summary>A smaller value is sent whole.</summary>
    public const int LeastBytes = 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, int> _places = new(BytesComparer.Instance);
    private readonly List<WrittenRow> _rows = [];
    private SplitMix64 _random = new(0);
    private long _bytes;
    private long _borrowableBytes;

    public static long DefaultOwnBytes { get; } =
        Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32, 64 << 20);

    public long BorrowedBytes => Math.Max(0, Volatile.Read(ref _bytes) - ownBytes);

    private long LimitBytes => ownBytes + _borrowableBytes;

    public void LimitBorrowing(long bytes)
    {
        lock (_lock)
        {
            _borrowableBytes = bytes;
            while (_bytes > LimitBytes) RemoveAny();
        }
    }

    /// <summary>Drops a row that will not be written again soon.</summary>
    public void Forget(byte[] key)
    {
        lock (_lock)
        {
            if (_places.TryGetValue(key, out int place)) Remove(place);
        }
    }

    /// <summary>
    /// Makes a record's next row, and its patch if the expected version is known. The former row is forgotten, so the write
    /// after a failed one is whole.
    /// </summary>
    /// <param name="patch">Null if the row must be sent whole.</param>
    /// <returns>Its bytes belong to the caller until <see cref="Keep"/>.</returns>
    public WrittenRow Replace(byte[] key, long expected, ReadOnlySpan<byte> value, long stamp, out byte[]? patch)
    {
        byte[] header = RecordHead.Inline([], stamp);
        int length = header.Length + value.Length;
        WrittenRow? old = Take(key, length, out bool isOwn);
        patch = isOwn && old!.Version == expected ? RowPatch.Edit(expected, old.Bytes.Span, header, value) : null;
        // A new array for each write would live just long enough to burden the garbage collector.
        byte[] room = old?.Room.Length >= length && old.Room.Length / 2 <= length
            ? old.Room
            : GC.AllocateUninitializedArray<byte>(length + (length / 16));
        header.CopyTo(room, 0);
        value.CopyTo(room.AsSpan(header.Length));
        return new WrittenRow(key, room, length);
    }

    /// <summary>Makes a patch that copies a row to another key; null unless that version is known.</summary>
    public byte[]? CopyOf(byte[] key, long version)
    {
        lock (_lock)
        {
            return _places.TryGetValue(key, out int place) && _rows[place].Version == version
                ? RowPatch.Copy(key, version, _rows[place].Bytes.Span)
                : null;
        }
    }

    /// <summary>Remembers a row whose write was applied.</summary>
    public void Keep(WrittenRow row, long version)
    {
        row.Version = version;
        lock (_lock)
        {
            if (_places.TryGetValue(row.Key, out int other)) Remove(other);
            _places[row.Key] = _rows.Count;
            _rows.Add(row);
            _bytes += row.MemoryBytes;
            while (_bytes > LimitBytes) RemoveAny();
        }
    }

    /// <summary>Removes the key's own row, or else one that a new row would push out.</summary>
    private WrittenRow? Take(byte[] key, int length, out bool isOwn)
    {
        lock (_lock)
        {
            isOwn = _places.TryGetValue(key, out int place);
            return isOwn ? Remove(place) : _bytes + length > LimitBytes && _rows.Count > 0 ? RemoveAny() : null;
        }
    }

    private WrittenRow RemoveAny() => Remove((int)(_random.Next() % (ulong)_rows.Count));

    private WrittenRow Remove(int place)
    {
        WrittenRow row = _rows[place];
        _rows[place] = _rows[^1];
        _places[_rows[place].Key] = place;
        _rows.RemoveAt(_rows.Count - 1);
        _places.Remove(row.Key);
        _bytes -= row.MemoryBytes;
        return row;
    }
}

/// <summary>A row at the start of an array that later rows use again.</summary>
internal sealed class WrittenRow(byte[] key, byte[] room, int length)
{
    private const int OverheadBytes = 200;

    public byte[] Key => key;

    public byte[] Room => room;

    public ReadOnlyMemory<byte> Bytes => room.AsMemory(0, length);

    public long MemoryBytes => OverheadBytes + key.Length + room.Length;

    public long Version { get; set; }
}
