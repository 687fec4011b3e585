using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>How much of a value file is still needed. The sizes of rows count their keys and whole values.</summary>
/// <param name="LengthBytes">Only this much of the file holds records.</param>
/// <param name="RowBytes">The size of all rows that were written to it.</param>
/// <param name="GarbageBytes">The size of those that no longer point to it.</param>
internal readonly record struct ValueFileUse(ulong File, long LengthBytes, long RowBytes, long GarbageBytes)
{
    public bool NeedsCopy => GarbageBytes < RowBytes;

    /// <summary>A measure of the work to collect the file. A compressed file has more rows than its length says.
    /// </summary>
    public long WorkBytes => Math.Max(LengthBytes, RowBytes);
}

/// <summary>The value files of one space. It is stored in the same batch as every change of a pointer.</summary>
/// <param name="Files">From the oldest to the newest.</param>
/// <param name="DataBytes">The size of all rows of the space, large and small.</param>
/// <param name="HasShrunk">Whether much data was deleted, and its space has not returned yet.</param>
internal sealed record ValueTable(ValueFileUse[] Files, long DataBytes, bool HasShrunk)
{
    private const byte Version = 1;

    /// <summary>
    /// Files are collected while their garbage exceeds this share of the data. A value that is replaced at random is
    /// then copied about half a time.
    /// </summary>
    private const double GarbageShare = 0.6;

    /// <summary>This share is allowed instead after much data was deleted, or while the disk is short.</summary>
    private const double TidyShare = 0.1;

    public static ValueTable Empty { get; } = new([], 0, HasShrunk: false);

    public bool Has(ulong file)
    {
        foreach (ValueFileUse use in Files)
            if (use.File == file) return true;
        return false;
    }

    /// <summary>The files that are worth collecting, those with the most garbage first.</summary>
    /// <param name="minGarbageBytes">Less garbage than this is not worth the flushes.</param>
    /// <param name="isDiskShort">Whether the node is about to refuse writes.</param>
    public IEnumerable<ValueFileUse> FindCollectable(long minGarbageBytes, bool isDiskShort)
    {
        double allowedBytes = HasShrunk || isDiskShort
            ? TidyShare * DataBytes
            : Math.Max(GarbageShare * DataBytes, minGarbageBytes);
        long garbageBytes = Files.Sum(use => use.GarbageBytes);
        foreach (ValueFileUse use in Files.OrderByDescending(use => (double)use.GarbageBytes / use.RowBytes))
        {
            if (garbageBytes <= allowedBytes && use.NeedsCopy) yield break;
            garbageBytes -= use.GarbageBytes;
            yield return use;
        }
    }

    /// <summary>Clears <see cref="HasShrunk"/> if the space of the deleted data has returned.</summary>
    public ValueTable Settled() =>
        this with { HasShrunk = HasShrunk && FindCollectable(minGarbageBytes: 0, isDiskShort: false).Any() };

    /// <summary>
    /// Version 1, whether the data has shrunk 1, and then varints: the data's size, and the four numbers of each file.
    /// </summary>
    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(Version);
        buffer.Byte(HasShrunk ? (byte)1 : (byte)0);
        buffer.Varint((ulong)DataBytes);
        foreach (ValueFileUse use in Files)
        {
            buffer.Varint(use.File);
            buffer.Varint((ulong)use.LengthBytes);
            buffer.Varint((ulong)use.RowBytes);
            buffer.Varint((ulong)use.GarbageBytes);
        }
        return buffer.ToArray();
    }

    /// <param name="stored">Empty if the space has no table.</param>
    public static ValueTable Decode(ReadOnlySpan<byte> stored)
    {
        var reader = new ByteReader(stored);
        if (!reader.TryByte(out byte version)) return Empty;
        if (version > Version) throw new UnsupportedFileVersionException(DiskEngine.Folder, version, Version);
        if (version != Version || !reader.TryByte(out byte hasShrunk) || hasShrunk > 1
            || !reader.TryPositive(out long dataBytes))
            throw Malformed();
        List<ValueFileUse> files = [];
        while (!reader.IsAtEnd)
        {
            if (!reader.TryVarint(out ulong file) || !reader.TryPositive(out long lengthBytes)
                || !reader.TryPositive(out long rowBytes) || !reader.TryPositive(out long garbageBytes))
                throw Malformed();
            files.Add(new ValueFileUse(file, lengthBytes, rowBytes, garbageBytes));
        }
        return new ValueTable([.. files], dataBytes, hasShrunk == 1);

        static CorruptionException Malformed() => EngineDamage.Found("a list of value files is malformed");
    }
}
