using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What the leader has decided about a patch. A client sends <see cref="Fits"/>.</summary>
internal enum PatchVerdict : byte
{
    Fits = 1,

    /// <summary>The answer is <see cref="AnswerStatus.Mismatch"/>, and the client sends whole values.</summary>
    Refused = 2,

    /// <summary>The entry builds enough without it. The answer is <see cref="AnswerStatus.Busy"/>.</summary>
    Deferred = 3,
}

/// <summary>
/// Stands for the value of a transaction's put, and says how to build it from its <i>base</i>: a row of the default
/// family at one version. See <c>PROTOCOLS.md</c>.
/// </summary>
/// <remarks>
/// Its bytes are the verdict, the base's version, and a block with the base's key, which is empty for the put's own key.
/// Then come a block of the base's first bytes, the result's length and CRC-32C, and
/// steps. Each step is a block of new bytes, and then the offset and length of bytes of the base.
/// </remarks>
internal ref struct RowPatch
{
    /// <summary>A record's random stamp lies in these first bytes, so a wrong base need not be found by 32 bits alone.</summary>
    private const int StartBytes = 12;

    private ReadOnlySpan<byte> _baseStart;
    private ReadOnlySpan<byte> _steps;
    private uint _checksum;
    private long _leastBaseBytes;

    public PatchVerdict Verdict { get; private set; }

    public ulong BaseVersion { get; private set; }

    public ReadOnlySpan<byte> BaseKey { get; private set; }

    /// <summary>The length of the result.</summary>
    public int Length { get; private set; }

    /// <summary>Encodes a patch whose result is another row's value.</summary>
    public static byte[] Copy(ReadOnlySpan<byte> key, long version, ReadOnlySpan<byte> value)
    {
        ByteBuffer patch = Begin(key, version, value, value.Length, Crc32C.Compute(value));
        WriteStep(patch, [], 0, value.Length);
        return patch.ToArray();
    }

    /// <summary>Encodes a patch that turns a row's value into another, which is given in two parts.</summary>
    /// <param name="header">Replaces as many bytes at the start of the old value.</param>
    /// <returns>Null if the patch would not save half of the bytes.</returns>
    public static byte[]? Edit(long version, ReadOnlySpan<byte> old, ReadOnlySpan<byte> header, ReadOnlySpan<byte> rest)
    {
        // The checksum comes from the wanted bytes and not from the steps, so it also finds a fault in making them.
        ByteBuffer patch = Begin(key: [], version, old, header.Length + rest.Length, Crc32C.Append(Crc32C.Compute(header), rest));
        WriteStep(patch, header, 0, 0);
        for (var runs = new CommonRuns(old, Math.Min(old.Length, header.Length), rest); runs.MoveNext();)
        {
            if (patch.Length + runs.Added.Length > rest.Length / 2) return null;
            WriteStep(patch, runs.Added, runs.Offset, runs.Length);
        }
        return patch.ToArray();
    }

    /// <summary>Reads a patch that is known to be well formed.</summary>
    public static RowPatch Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> bytes)
    {
        Invariant.Require(TryRead(key, bytes, out RowPatch patch), "a patch is malformed");
        return patch;
    }

    /// <param name="key">The key of the put.</param>
    public static bool TryRead(ReadOnlySpan<byte> key, ReadOnlySpan<byte> bytes, out RowPatch patch)
    {
        patch = default;
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte verdict) || (PatchVerdict)verdict is < PatchVerdict.Fits or > PatchVerdict.Deferred
            || !reader.TryVarint(out ulong version) || !reader.TryBlock(out ReadOnlySpan<byte> baseKey)) return false;
        patch = new RowPatch { Verdict = (PatchVerdict)verdict, BaseVersion = version, BaseKey = baseKey.IsEmpty ? key : baseKey };
        if (!reader.TryBlock(out patch._baseStart) || !TryReadSize(ref reader, out int length)
            || !reader.TryUInt32(out patch._checksum)) return false;
        patch.Length = length;
        patch._steps = reader.Rest;
        long built = 0;
        while (!reader.IsAtEnd)
        {
            if (!TryReadStep(ref reader, out ReadOnlySpan<byte> added, out int offset, out int count)) return false;
            built += added.Length + (long)count;
            patch._leastBaseBytes = Math.Max(patch._leastBaseBytes, offset + (long)count);
        }
        return built == length;
    }

    /// <summary>Whether this base gives the result that the patch's maker has meant.</summary>
    public readonly bool Fits(ReadOnlySpan<byte> old)
    {
        if (old.Length < _leastBaseBytes || !old.StartsWith(_baseStart)) return false;
        uint checksum = 0;
        for (var steps = new ByteReader(_steps); TryReadStep(ref steps, out ReadOnlySpan<byte> added, out int offset, out int count);)
            checksum = Crc32C.Append(Crc32C.Append(checksum, added), old.Slice(offset, count));
        return checksum == _checksum;
    }

    /// <summary>Adds the result to a buffer. The patch must fit the base.</summary>
    public readonly void Build(ReadOnlySpan<byte> old, ByteBuffer result)
    {
        for (var steps = new ByteReader(_steps); TryReadStep(ref steps, out ReadOnlySpan<byte> added, out int offset, out int count);)
        {
            result.Bytes(added);
            result.Bytes(old.Slice(offset, count));
        }
    }

    private static ByteBuffer Begin(ReadOnlySpan<byte> key, long version, ReadOnlySpan<byte> old, int length, uint checksum)
    {
        var patch = ByteBuffer.Scratch(expectedBytes: 0);
        patch.Byte((byte)PatchVerdict.Fits);
        patch.Varint((ulong)version);
        patch.Block(key);
        patch.Block(old[..Math.Min(old.Length, StartBytes)]);
        patch.Varint((ulong)length);
        patch.UInt32(checksum);
        return patch;
    }

    private static void WriteStep(ByteBuffer patch, ReadOnlySpan<byte> added, int offset, int count)
    {
        patch.Block(added);
        patch.Varint((ulong)offset);
        patch.Varint((ulong)count);
    }

    private static bool TryReadStep(scoped ref ByteReader reader, out ReadOnlySpan<byte> added, out int offset, out int count)
    {
        offset = count = 0;
        return reader.TryBlock(out added) && TryReadSize(ref reader, out offset) && TryReadSize(ref reader, out count);
    }

    private static bool TryReadSize(scoped ref ByteReader reader, out int size)
    {
        bool read = reader.TryVarint(out ulong number) && number <= int.MaxValue;
        size = read ? (int)number : 0;
        return read;
    }
}

/// <summary>A transaction's patches cannot be used. Nothing was written, and it may be sent with whole values.</summary>
internal sealed class PatchRefusedException() : Exception("A patch of the transaction was refused.");
