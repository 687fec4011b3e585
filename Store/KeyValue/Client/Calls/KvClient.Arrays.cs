using System.Numerics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <content>The calls with plain numbers, and with arrays, which may be null; see <see cref="IKeyValueStore"/>.</content>
public sealed partial class KvClient
{
    /// <summary>Sets a key's value. A null array is refused.</summary>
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

    /// <summary>Sets a key's value if the key still has the given version; 0 means that it must be missing.</summary>
    [OverloadResolutionPriority(1)]
    public Task<WriteResult> PutAsync<TNumber>(StoreBytes key, StoreBytes value, TNumber ifVersion,
        CancellationToken cancellationToken = default) where TNumber : IBinaryInteger<TNumber> =>
        BareNumbers.WriteIfAsync(this, key, value.Required, long.CreateChecked(ifVersion), cancellationToken);

    /// <summary>Removes a key if it still has the given version.</summary>
    [OverloadResolutionPriority(1)]
    public Task<WriteResult> DeleteAsync<TNumber>(StoreBytes key, TNumber ifVersion,
        CancellationToken cancellationToken = default) where TNumber : IBinaryInteger<TNumber> =>
        BareNumbers.WriteIfAsync(this, key, value: null, long.CreateChecked(ifVersion), cancellationToken);

#pragma warning disable CA1068 // The last parameter only gives these overloads other signatures than the two above.
    [Obsolete(BareNumbers.InWrite, error: true, DiagnosticId = BareNumbers.Error), OverloadResolutionPriority(2)]
    public Task<WriteResult> PutAsync<TInt>(StoreBytes key, StoreBytes value, TInt number,
        CancellationToken cancellationToken = default, bool unused = false)
        where TInt : IBinaryInteger<TInt>, IEquatable<int> => throw new NotSupportedException(BareNumbers.InWrite);

    [Obsolete(BareNumbers.InWrite, error: true, DiagnosticId = BareNumbers.Error), OverloadResolutionPriority(2)]
    public Task<WriteResult> DeleteAsync<TInt>(StoreBytes key, TInt number,
        CancellationToken cancellationToken = default, bool unused = false)
        where TInt : IBinaryInteger<TInt>, IEquatable<int> => throw new NotSupportedException(BareNumbers.InWrite);
#pragma warning restore CA1068

    /// <summary>Adds a row at the end of a queue. A null array is refused.</summary>
    [OverloadResolutionPriority(2)]
    public Task<long> EnqueueAsync<TByte>(StoreBytes prefix, TByte[]? value,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        EnqueueAsync(prefix.Required, NullArrays.Require(value), cancellationToken);

    /// <summary>Adds a row at the end of a queue. A null array is refused.</summary>
    [OverloadResolutionPriority(1)]
    public Task<long> EnqueueAsync<TByte>(TByte[]? prefix, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        EnqueueAsync(NullArrays.RequirePrefix(prefix), value, cancellationToken);
}
