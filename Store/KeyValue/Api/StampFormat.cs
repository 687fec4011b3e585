using System.Buffers.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The text of a range's stamp. It is Base64 for URLs, of a version, the column family, the two bounds with their
/// lengths as varints, and the digest.
/// </summary>
/// <remarks>
/// <c>Grains.Interfaces</c> compiles this file too, so that a call filter sees the same range as the store.
/// </remarks>
internal static class StampFormat
{
    public const int DigestBytes = 16;

    private const byte Version = 1, LastFamily = 2;
    private const string Blanks = " \t\r\n";

    /// <returns>Null if the text is not a stamp.</returns>
    public static (byte Family, byte[] Start, byte[] End, byte[] Digest)? Decode(string? text)
    {
        ReadOnlySpan<char> letters = text.AsSpan().Trim(Blanks);
        // The decoder would skip blanks within the text, on a slow path that allocates many times the text's size.
        if (letters.ContainsAny(Blanks) || !Base64Url.IsValid(letters)
            || Base64Url.DecodeFromChars(letters) is not [Version, <= LastFamily and var family, ..] bytes)
            return null;
        ReadOnlySpan<byte> rest = bytes.AsSpan(2);
        return TakeBound(ref rest) is [_, ..] start && TakeBound(ref rest) is { } end && rest.Length == DigestBytes
            && (end.Length == 0 || start.AsSpan().SequenceCompareTo(end) < 0)
            ? (family, start, end, rest.ToArray())
            : null;
    }

    public static string Encode(
        byte family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, ReadOnlySpan<byte> digest) =>
        Base64Url.EncodeToString([Version, family, .. LengthOf(start), .. start, .. LengthOf(end), .. end, .. digest]);

    private static List<byte> LengthOf(ReadOnlySpan<byte> bound)
    {
        List<byte> varint = [];
        int left = bound.Length;
        for (; left >= 0x80; left >>= 7) varint.Add((byte)(left | 0x80));
        varint.Add((byte)left);
        return varint;
    }

    private static byte[]? TakeBound(ref ReadOnlySpan<byte> rest)
    {
        // Four bytes hold any length that a key can have.
        for (int used = 1, length = 0; used <= Math.Min(4, rest.Length); used++)
        {
            length |= (rest[used - 1] & 0x7f) << (7 * (used - 1));
            if (rest[used - 1] >= 0x80) continue;
            if (length > rest.Length - used) return null;
            byte[] bound = rest.Slice(used, length).ToArray();
            rest = rest[(used + length)..];
            return bound;
        }
        return null;
    }
}
