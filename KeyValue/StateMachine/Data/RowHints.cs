namespace Orleans.Raft.KeyValue;

/// <summary>Limits for telling <see cref="IRows"/> which keys come next.</summary>
internal static class RowHints
{
    /// <summary>With many more hints, the first rows would leave the processor's cache before they are used.</summary>
    public const int Most = 64;

    private const int FetchedEntryBytes = 32 << 10;

    /// <summary>
    /// Prefetches the start of an entry. It has usually left the cache while it waited for its commit.
    /// </summary>
    public static void FetchEntry(ReadOnlySpan<byte> payload)
    {
        if (Prefetch.IsSupported) Prefetch.Bytes(payload[..Math.Min(payload.Length, FetchedEntryBytes)]);
    }
}
