using System.Buffers.Binary;

namespace Orleans.Raft.Node;

/// <summary>Finds a split key for a range from its bounds alone.</summary>
internal static class KeySpace
{
    /// <summary>
    /// A short key near the middle of a range, treating keys as fractions; null if the first eight bytes leave no room
    /// for one.
    /// </summary>
    /// <param name="start">Inclusive. An empty start stands for the beginning of printable text.</param>
    /// <param name="end">
    /// Exclusive. An empty end stands for the end of printable text or, if the range starts at or beyond that, for the
    /// end of all keys.
    /// </param>
    public static byte[]? Middle(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        const byte BeforeText = 0x20;
        const byte AfterText = 0x7f;
        const ulong Before = (ulong)BeforeText << 56, After = (ulong)AfterText << 56;
        ulong low = !start.IsEmpty ? Fraction(start) : end.IsEmpty || end[0] > BeforeText ? Before : 0;
        ulong high = !end.IsEmpty ? Fraction(end) : low < After ? After : ulong.MaxValue;
        if (high <= low) return null;
        Span<byte> middle = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(middle, low + (high - low) / 2);
        for (int length = 1; length <= middle.Length; length++)
        {
            ReadOnlySpan<byte> key = middle[..length];
            bool isInside = key.SequenceCompareTo(start) > 0 && (end.IsEmpty || key.SequenceCompareTo(end) < 0);
            if (isInside) return key.ToArray();
        }
        return null;
    }

    private static ulong Fraction(ReadOnlySpan<byte> key)
    {
        Span<byte> first = stackalloc byte[sizeof(ulong)];
        key[..Math.Min(key.Length, first.Length)].CopyTo(first);
        return BinaryPrimitives.ReadUInt64BigEndian(first);
    }
}
