namespace Orleans.Raft.KeyValue;

/// <content>The calls with arrays, which may be null; see <see cref="IKeyValueStore"/>.</content>
public sealed partial class KvClient
{
    /// <inheritdoc cref="IKeyValueStore.PutAsync{TByte}"/>
    public Task PutAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? value, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        NullArrays.Optional(value) is { } given
            ? PutAsync(key, given, family, cancellationToken)
            : NullArrays.RefuseNull();

    /// <inheritdoc cref="IKeyValueStore.AppendAsync{TByte}"/>
    public Task AppendAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? suffix,
        ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        NullArrays.Optional(suffix) is { } given
            ? AppendAsync(key, given, family, cancellationToken)
            : NullArrays.RefuseNull();

    /// <inheritdoc cref="IKeyValueStore.CompareAndSetAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}?, ColumnFamily, CancellationToken)"/>
    public Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? expected,
        TByte[]? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(
            key, NullArrays.Optional(expected), NullArrays.Optional(replacement), family, cancellationToken);

    /// <inheritdoc cref="IKeyValueStore.CompareAndSetAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}?, ColumnFamily, CancellationToken)"/>
    public Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(key, NullArrays.Optional(expected), replacement, family, cancellationToken);

    /// <inheritdoc cref="IKeyValueStore.CompareAndSetAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}?, ColumnFamily, CancellationToken)"/>
    public Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        TByte[]? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(key, expected, NullArrays.Optional(replacement), family, cancellationToken);
}
