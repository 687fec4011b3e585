namespace Orleans.Raft.KeyValue;

/// <summary>A range of keys, in byte-wise order. The default value holds all keys.</summary>
/// <param name="Start">The inclusive start; empty to start at the first key.</param>
/// <param name="End">The exclusive end; empty to go on to the last key.</param>
public readonly record struct KeyRange(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)
{
    /// <summary>All keys.</summary>
    public static KeyRange All => default;

    /// <summary>The keys that begin with the given bytes.</summary>
    public static KeyRange Prefix(ReadOnlyMemory<byte> prefix)
    {
        byte[] start = prefix.ToArray();
        // To get the end, drop the prefix's trailing 0xff bytes and increment the last remaining byte.
        int length = start.AsSpan().LastIndexOfAnyExcept((byte)0xff) + 1;
        byte[] end = start[..length];
        if (length > 0) end[^1]++;
        return new KeyRange(start, end);
    }

    /// <summary>The keys that begin with the given bytes. A null array is refused, because it would mean all keys.</summary>
    public static KeyRange Prefix<TByte>(TByte[]? prefix) where TByte : struct, IEquatable<byte> =>
        Prefix(NullArrays.RequirePrefix(prefix));

    /// <summary>The keys that begin with a text in UTF-8.</summary>
    public static KeyRange Prefix(string prefix) => Prefix(Text.Encode(prefix));

    /// <summary>The keys from one text in UTF-8 (inclusive) to another (exclusive).</summary>
    public static KeyRange Between(string start, string end) => new(Text.Encode(start), Text.Encode(end));

    /// <summary>The range that holds only this key.</summary>
    public static KeyRange Of(ReadOnlyMemory<byte> key)
    {
        byte[] end = NextKey(key.Span);
        return new KeyRange(end.AsMemory(0, key.Length), end);
    }

    /// <summary>Whether no key but its start lies in this range.</summary>
    internal bool IsOneKey => End.Span is [.. var key, 0] && key.SequenceEqual(Start.Span);

    /// <summary>Whether a key lies in this range.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => TransactionRules.IsWithin(key, Start.Span, End.Span);

    /// <summary>The smallest key that is greater than the given one. It may exceed the limit on a key's length.</summary>
    internal static byte[] NextKey(ReadOnlySpan<byte> key) => [.. key, 0];
}
