using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// What splits must know of the keys of grain states, <c>~orleans/grains/SERVICE/PROVIDER/TYPE/NAME/BUCKET/KEY</c>.
/// Each write of a state checks the guard row of its bucket, whose key ends with <c>BUCKET</c>.
/// </summary>
internal static class StateSplits
{
    private const int TypePart = 4, KeyPart = 7;

    public static bool IsState(ReadOnlySpan<byte> key) =>
        key.StartsWith("~orleans/grains/"u8) && key.Count((byte)'/') >= KeyPart;

    /// <summary>The key of a state's guard, so that a split leaves the bucket whole. Other keys stay.</summary>
    public static ReadOnlySpan<byte> ForSplit(ReadOnlySpan<byte> key)
    {
        while (IsState(key)) key = key[..key.LastIndexOf((byte)'/')];
        return key;
    }

    /// <summary>The grain's type and key; null if this is not a state's key.</summary>
    public static string? FindGrain(ReadOnlySpan<byte> key) =>
        IsState(key) && Encoding.UTF8.GetString(key).Split('/') is var parts
            ? $"{parts[TypePart]}/{parts[KeyPart]}"
            : null;
}
