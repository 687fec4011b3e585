using System.Globalization;

namespace Orleans.Raft.KeyValue;

/// <summary>The keys of a queue's rows: its prefix, and a sequence number in 16 hexadecimal digits.</summary>
internal static class QueueKeys
{
    public const int Digits = 16;

    public static byte[] Of(ReadOnlySpan<byte> prefix, long sequence)
    {
        byte[] key = new byte[prefix.Length + Digits];
        prefix.CopyTo(key);
        sequence.TryFormat(key.AsSpan(prefix.Length), out _, "x16", CultureInfo.InvariantCulture);
        return key;
    }

    /// <summary>The key after all rows of a queue. No row ever gets it.</summary>
    public static byte[] Last(ReadOnlySpan<byte> prefix) => Of(prefix, long.MaxValue);

    public static bool IsLast(ReadOnlySpan<byte> key) => key.EndsWith("7fffffffffffffff"u8);

    /// <summary>
    /// A key at which a group may split instead of this one. A split at a queue's last key would leave no place for its
    /// next row, so the queue's prefix stands for that key.
    /// </summary>
    public static ReadOnlySpan<byte> ForSplit(ReadOnlySpan<byte> key) => IsLast(key) ? key[..^Digits] : key;

    /// <summary>The sequence number in a key that begins with a queue's prefix; 0 if it is not a row's key.</summary>
    public static long SequenceOf(ReadOnlySpan<byte> key, int prefixLength) =>
        key.Length == prefixLength + Digits && !key[prefixLength..].ContainsAnyInRange((byte)'A', (byte)'F')
        && long.TryParse(key[prefixLength..], NumberStyles.AllowHexSpecifier, null, out long sequence)
            ? Math.Max(sequence, 0)
            : 0;
}
