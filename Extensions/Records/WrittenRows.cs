using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The large rows that this process has written last, so that their next writes can be patches. The oldest are forgotten
/// first, and a miss only costs a whole write. Thread-safe.
/// </summary>
/// <remarks>
/// Rows that were read are not kept. A damaged leader would accept a patch of its own bytes, and stop its sound followers.
/// </remarks>
internal sealed class WrittenRows(long limitBytes)
{
    /// <summary>A smaller value is sent whole.</summary>
    public const int LeastBytes = 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, LinkedListNode<WrittenRow>> _byKey = new(BytesComparer.Instance);
    private readonly LinkedList<WrittenRow> _oldestFirst = new();
    private long _bytes;

    public static long DefaultLimitBytes { get; } = Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32, 64 << 20);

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
            return _byKey.GetValueOrDefault(key)?.Value is { } row && row.Version == version
                ? RowPatch.Copy(key, version, row.Bytes.Span)
                : null;
        }
    }

    /// <summary>Remembers a row whose write was applied.</summary>
    public void Keep(WrittenRow row, long version)
    {
        row.Version = version;
        lock (_lock)
        {
            if (_byKey.TryGetValue(row.Key, out LinkedListNode<WrittenRow>? other)) Remove(other);
            _byKey[row.Key] = _oldestFirst.AddLast(row);
            _bytes += row.MemoryBytes;
            while (_bytes > limitBytes) Remove(_oldestFirst.First!);
        }
    }

    /// <summary>Removes the key's own row, or else the row that a new one would push out.</summary>
    private WrittenRow? Take(byte[] key, int length, out bool isOwn)
    {
        lock (_lock)
        {
            isOwn = _byKey.TryGetValue(key, out LinkedListNode<WrittenRow>? node);
            node ??= _bytes + length > limitBytes ? _oldestFirst.First : null;
            if (node is not null) Remove(node);
            return node?.Value;
        }
    }

    private void Remove(LinkedListNode<WrittenRow> node)
    {
        _byKey.Remove(node.Value.Key);
        _oldestFirst.Remove(node);
        _bytes -= node.Value.MemoryBytes;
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
