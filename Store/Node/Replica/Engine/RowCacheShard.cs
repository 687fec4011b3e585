using System.Runtime.InteropServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// One lock's part of a <see cref="RowCache"/>. Rows are appended to the newest segment. When the limit is reached,
/// the oldest segment becomes the newest, and keeps only the rows that were used since its last round.
/// </summary>
internal sealed class RowCacheShard(int segmentBytes)
{
    private const int HeadBytes = 19;

    /// <summary>The estimated size of an entry of the index, including the free slots.</summary>
    private const int IndexBytes = 56;

    private const int MostFetchedBytes = 384;

    /// <summary>A large cache shrinks in steps of this size, because each holds the lock and the caller's thread.
    /// </summary>
    private const int MaxShrunkBytes = 16 << 20;

    private readonly Lock _lock = new();

    // Invariant: this names the latest row of each hash. A row whose hash is taken by another key is lost.
    private readonly RowPlaces _index = new();
    private readonly Queue<int> _oldestFirst = new();
    private readonly List<Segment?> _segments = [];
    private int _newest = -1;
    private long _limitBytes;

    public long Bytes
    {
        get
        {
            lock (_lock) return UsedBytes;
        }
    }

    private long UsedBytes => ((long)_oldestFirst.Count * segmentBytes) + ((long)_index.Count * IndexBytes);

    public static ulong HashOf(long owner, ReadOnlySpan<byte> key) =>
        unchecked((ulong)owner * 0x9E3779B97F4A7C15) ^ Crc32C.Compute(key);

    public void Limit(long bytes)
    {
        lock (_lock)
        {
            _limitBytes = bytes;
            Shrink();
        }
    }

    public void FetchPlace(ulong hash) => _index.Fetch(hash);

    public void FetchRow(ulong hash)
    {
        lock (_lock)
        {
            if (_index.TryGet(hash, out RowPlace place))
                Prefetch.Bytes(RowAt(place)[..Math.Min(place.Length, MostFetchedBytes)]);
        }
    }

    public bool Touch(ulong hash, long owner, ReadOnlySpan<byte> key, bool needsValue)
    {
        lock (_lock)
        {
            Span<byte> row = Find(hash, owner, key);
            if (row.IsEmpty || (needsValue && HeadOf(row).Form != CachedForm.Row)) return false;
            HeadOf(row).IsUsed = true;
            return true;
        }
    }

    public bool TryGet(ulong hash, long owner, ReadOnlySpan<byte> key, ByteBuffer value)
    {
        lock (_lock)
        {
            Span<byte> row = Find(hash, owner, key);
            if (row.IsEmpty || HeadOf(row).Form != CachedForm.Row) return false;
            ReadOnlySpan<byte> stored = row[(HeadBytes + key.Length)..];
            HeadOf(row).IsValueRead = !stored.IsEmpty;
            value.Bytes(stored);
            return true;
        }
    }

    public bool TryGetSummary(ulong hash, long owner, ReadOnlySpan<byte> key, out RowSummary? summary)
    {
        lock (_lock)
        {
            Span<byte> row = Find(hash, owner, key);
            summary = row.IsEmpty ? null : HeadOf(row).Form.Summarize(row[(HeadBytes + key.Length)..]);
            return !row.IsEmpty;
        }
    }

    public bool IsValueInUse(ulong hash, long owner, ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            Span<byte> row = Find(hash, owner, key);
            return !row.IsEmpty && HeadOf(row).IsValueRead;
        }
    }

    public void Put(
        ulong hash, long owner, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, CacheTicket? ticket, CachedForm form)
    {
        int length = HeadBytes + key.Length + value.Length;
        lock (_lock)
        {
            if (ticket is { IsVoid: true }) return;
            Span<byte> row = Find(hash, owner, key);
            // Another worker may just have fetched the value for a read.
            if (ticket is not null && form == CachedForm.Summary && !row.IsEmpty) return;
            Head old = row.IsEmpty ? default : HeadOf(row);
            if (row.Length != length)
            {
                _index.Remove(hash);
                if (length > segmentBytes) return;
                row = Append(hash, length);
                key.CopyTo(row[HeadBytes..]);
            }
            HeadOf(row) = old with { Owner = owner, KeyLength = key.Length, Length = length, Form = form };
            value.CopyTo(row[(HeadBytes + key.Length)..]);
        }
    }

    private static ref Head HeadOf(Span<byte> row) => ref MemoryMarshal.AsRef<Head>(row);

    /// <summary>A key's row with its head; empty if it is not cached.</summary>
    private Span<byte> Find(ulong hash, long owner, ReadOnlySpan<byte> key)
    {
        if (!_index.TryGet(hash, out RowPlace place)) return default;
        Span<byte> row = RowAt(place);
        ref Head head = ref HeadOf(row);
        return head.Owner == owner && key.SequenceEqual(row.Slice(HeadBytes, head.KeyLength)) ? row : default;
    }

    private Span<byte> RowAt(RowPlace place) => _segments[place.Segment]!.Bytes.AsSpan(place.Offset, place.Length);

    private Span<byte> Append(ulong hash, int length)
    {
        // This ends, because a second round finds no row that is marked as used.
        while (_newest < 0 || _segments[_newest]!.Length + length > segmentBytes) BeginSegment();
        Segment segment = _segments[_newest]!;
        _index.Set(hash, new RowPlace(_newest, segment.Length, length));
        segment.Length += length;
        return segment.Bytes.AsSpan(segment.Length - length, length);
    }

    private void BeginSegment()
    {
        Shrink();
        if (_oldestFirst.Count >= 2 && UsedBytes + segmentBytes > _limitBytes)
        {
            _newest = _oldestFirst.Dequeue();
            Sweep(_newest, keepsUsed: true);
        }
        else
        {
            _newest = _segments.IndexOf(null) is >= 0 and var free ? free : _segments.Count;
            if (_newest == _segments.Count) _segments.Add(null);
            _segments[_newest] = new Segment(segmentBytes);
        }
        _oldestFirst.Enqueue(_newest);
    }

    private void Shrink()
    {
        long target = Math.Max(_limitBytes + segmentBytes, UsedBytes - MaxShrunkBytes);
        while (_oldestFirst.Count > 2 && UsedBytes > target)
        {
            int oldest = _oldestFirst.Dequeue();
            Sweep(oldest, keepsUsed: false);
            _segments[oldest] = null;
        }
    }

    /// <summary>Removes a segment's rows, and moves those that stay to its start.</summary>
    private void Sweep(int number, bool keepsUsed)
    {
        Segment segment = _segments[number]!;
        int kept = 0;
        for (int offset = 0, length; offset < segment.Length; offset += length)
        {
            Span<byte> row = segment.Bytes.AsSpan(offset);
            Head head = HeadOf(row);
            length = head.Length;
            ulong hash = HashOf(head.Owner, row.Slice(HeadBytes, head.KeyLength));
            if (!_index.TryGet(hash, out RowPlace place) || place != new RowPlace(number, offset, length)) continue;
            if (!keepsUsed || !head.IsUsed)
            {
                _index.Remove(hash);
                continue;
            }
            HeadOf(row).IsUsed = false;
            HeadOf(row).IsValueRead = false;
            row[..length].CopyTo(segment.Bytes.AsSpan(kept));
            _index.Set(hash, place with { Offset = kept });
            kept += length;
        }
        segment.Length = kept;
    }

    /// <summary>Precedes a row's key and value.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private struct Head
    {
        public long Owner;
        public int KeyLength;

        /// <summary>The length of head, key and value together.</summary>
        public int Length;
        public bool IsUsed;

        /// <summary>Whether any use has needed more than the summary.</summary>
        public bool IsValueRead;
        public CachedForm Form;
    }

    private sealed class Segment(int bytes)
    {
        public byte[] Bytes { get; } = new byte[bytes];

        public int Length { get; set; }
    }
}
