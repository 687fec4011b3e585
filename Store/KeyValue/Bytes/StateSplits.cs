using System.Globalization;
using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// What splits must know of the keys of grain states, <c>~orleans/grains/SERVICE/PROVIDER/TYPE/NAME/BUCKET/KEY</c>.
/// Each write of a state checks the guard row of its bucket, whose key ends with <c>BUCKET</c>. The entries of the
/// grains' collections lie right before that guard.
/// </summary>
internal static class StateSplits
{
    private const int TypePart = 4, KeyPart = 7, BucketLength = 3;

    /// <summary>The start of all these keys.</summary>
    public static ReadOnlySpan<byte> Root => "~orleans/grains/"u8;

    public static bool IsState(ReadOnlySpan<byte> key) => key.StartsWith(Root) && key.Count((byte)'/') >= KeyPart;

    /// <summary>What the keys of a bucket's entries have in the place of the bucket.</summary>
    public static string EntriesOf(int bucket) =>
        bucket == 0 ? "---~" : string.Create(CultureInfo.InvariantCulture, $"{bucket - 1:x3}~");

    public static bool IsEntry(ReadOnlySpan<byte> key) => IsState(key) && CutAfterBucket(key)[^1] == '~';

    /// <summary>Whether all keys between two are entries.</summary>
    public static bool AreAmongEntries(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        IsEntry(end) && CutAfterBucket(start).SequenceEqual(CutAfterBucket(end));

    /// <summary>The start of the entries of a state's bucket, so that a split leaves the bucket whole. Other keys stay.
    /// </summary>
    public static ReadOnlySpan<byte> ForSplit(ReadOnlySpan<byte> key)
    {
        key = CutAfterBucket(key);
        if (!key.StartsWith(Root) || key.Count((byte)'/') != KeyPart - 1) return key;
        int start = key.LastIndexOf((byte)'/') + 1;
        bool isNumber = int.TryParse(key[start..], NumberStyles.AllowHexSpecifier, null, out int bucket);
        if (!isNumber || key.Length != start + BucketLength) return key;
        byte[] entries = [.. key[..start], .. Encoding.ASCII.GetBytes(EntriesOf(bucket))];
        return entries;
    }

    /// <summary>The grain's type and key; null if this is not a state's key.</summary>
    public static string? FindGrain(ReadOnlySpan<byte> key) =>
        IsState(key) && Encoding.UTF8.GetString(key).Split('/') is var parts
            ? $"{parts[TypePart]}/{parts[KeyPart]}"
            : null;

    private static ReadOnlySpan<byte> CutAfterBucket(ReadOnlySpan<byte> key)
    {
        if (!IsState(key)) return key;
        int end = -1;
        for (int part = 0; part < KeyPart; part++) end += key[(end + 1)..].IndexOf((byte)'/') + 1;
        return key[..end];
    }
}
