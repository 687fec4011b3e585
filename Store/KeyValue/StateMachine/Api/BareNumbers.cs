namespace Orleans.Raft.KeyValue;

/// <summary>
/// Calls with a plain number, which a reader could take for a version, a column family or seconds. They do what they
/// always did, and the compiler warns.
/// </summary>
internal static class BareNumbers
{
    public const string Warning = "RAFT001";

    public const string InWrite = "Say what this number means. Write 'ifVersion: 7' (0 if the key must be missing), "
        + "'TimeSpan.FromSeconds(60)' or 'ColumnFamily.Default'.";

    /// <param name="value">Null removes the key.</param>
    /// <param name="source">The number as the caller wrote it. After a key of bytes, C# took a 0 for a column family.</param>
    public static async Task<WriteResult> WriteAsync(IKeyValueStore store, StoreBytes key, ReadOnlyMemory<byte>? value,
        long number, string? source, CancellationToken token)
    {
        if (key.IsText || source != "0") return await WriteIfAsync(store, key, value, number, token);
        await (value is { } given
            ? store.PutAsync(key.Required, given, ColumnFamily.Default, token)
            : store.DeleteAsync(key.Required, ColumnFamily.Default, token));
        return new WriteResult(Applied: true, Version: 0);
    }

    /// <param name="value">Null removes the key.</param>
    public static Task<WriteResult> WriteIfAsync(
        IKeyValueStore store, StoreBytes key, ReadOnlyMemory<byte>? value, long version, CancellationToken token) =>
        KeyValueStoreExtensions.WriteAsync(
            store.Transaction().RequireVersion(key.Required, version).AddCopy(new WriteOperation(key.Required, value)),
                token);
}
