namespace Orleans.Raft.KeyValue;

/// <summary>
/// Calls with a plain number, which a reader could take for a version, a column family or seconds. The compiler refuses
/// them, because an obsolete overload takes every <see cref="int"/> whose argument has no name.
/// </summary>
internal static class BareNumbers
{
    public const string Error = "RAFT001";

    public const string InWrite = "Say what this number means. Write 'ifVersion: 7' (0 if the key must be missing), "
        + "'TimeSpan.FromSeconds(60)' or 'ColumnFamily.Default'.";

    /// <param name="value">Null removes the key.</param>
    public static Task<WriteResult> WriteIfAsync(
        IKeyValueStore store, StoreBytes key, ReadOnlyMemory<byte>? value, long version, CancellationToken token) =>
        KeyValueStoreExtensions.WriteAsync(
            store.Transaction().RequireVersion(key.Required, version).AddCopy(new WriteOperation(key.Required, value)),
                token);
}
