using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.KeyValue;

/// <summary>What a transaction has found in a range. The range's start is the key of its condition.</summary>
/// <param name="End">Empty if the range is open.</param>
/// <param name="Count">The number of rows. After a split has cut a prepared range, it is only an upper bound.</param>
/// <param name="Digest">See <see cref="RangeDigest"/>. A prepared range no longer needs it.</param>
/// <param name="Rows">The keys and versions. Only the client has them, to divide the range among groups.</param>
internal sealed record RangeRead(ReadOnlyMemory<byte> End, int Count, ReadOnlyMemory<byte> Digest, KeyValueEntry[]? Rows = null)
{
    /// <summary>The most rows in all ranges of a transaction. A group checks them in about a millisecond.</summary>
    public const int MaxRows = 1000;

    /// <param name="rows">In key order.</param>
    public static RangeRead Of(ReadOnlyMemory<byte> end, KeyValueEntry[] rows)
    {
        using var digest = new RangeDigest();
        foreach (KeyValueEntry row in rows) digest.Add(row.Key.Span, (ulong)row.Version);
        return new RangeRead(end, rows.Length, digest.Finish(), rows);
    }

    public RangeRead CutTo(KeyRange part) =>
        Rows is null ? this with { End = part.End } : Of(part.End, Array.FindAll(Rows, row => part.Contains(row.Key.Span)));
}

/// <summary>A hash of the keys and versions of a range, in key order. Every write of a key changes its version.</summary>
internal sealed class RangeDigest : IDisposable
{
    public const int Bytes = StampFormat.DigestBytes;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    public void Add(ReadOnlySpan<byte> key, ulong version)
    {
        Span<byte> head = stackalloc byte[sizeof(ulong) + sizeof(int)];
        BinaryPrimitives.WriteUInt64LittleEndian(head, version);
        BinaryPrimitives.WriteInt32LittleEndian(head[sizeof(ulong)..], key.Length);
        _hash.AppendData(head);
        _hash.AppendData(key);
    }

    public byte[] Finish() => _hash.GetHashAndReset()[..Bytes];

    public void Dispose() => _hash.Dispose();
}
