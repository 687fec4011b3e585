namespace Orleans.Raft.KeyValue;

/// <summary>Appends and compare-and-sets after which a key expires when it would have without them.</summary>
/// <remarks>Each reads the key, and puts its new value if the key is unchanged. Otherwise it begins again.</remarks>
internal static class TimeKeepingWrites
{
    public static async Task AppendAsync(IKeyValueStore store, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
        ColumnFamily family, CancellationToken token)
    {
        while (true)
        {
            VersionedValue? present = await store.ReadAsync(key, new ReadOptions(family), token);
            byte[] value = [.. (present?.Value ?? default).Span, .. suffix.Span];
            if (await TryPutAsync(store, key, value, present, family, token)) return;
        }
    }

    public static async Task<CompareAndSetResult> CompareAndSetAsync(IKeyValueStore store, ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? replacement, ColumnFamily family, CancellationToken token)
    {
        // A key that is created or removed has no time to keep.
        if (expected is not { } before || replacement is not { } after)
            return await store.CompareAndSetAsync(key, expected, replacement, family, token);
        while (true)
        {
            VersionedValue? present = await store.ReadAsync(key, new ReadOptions(family), token);
            if (present is null || !present.Value.Span.SequenceEqual(before.Span)) return new(false, present?.Value);
            if (await TryPutAsync(store, key, after, present, family, token)) return new(true, null);
        }
    }

    private static async Task<bool> TryPutAsync(IKeyValueStore store, ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value, VersionedValue? present, ColumnFamily family, CancellationToken token)
    {
        StoreTransaction put = store.Transaction().RequireVersion(key, present?.Version ?? 0, family)
            .Put(key, value, timeToLive: null, keepTimeToLive: true, family);
        return (await put.CommitAsync(token)).Committed;
    }
}
