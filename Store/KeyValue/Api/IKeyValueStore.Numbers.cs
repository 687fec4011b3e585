using System.Numerics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <content>
/// Overloads that keep a number or a null array from being misread. They are generic, so that <c>default</c> and
/// method groups still mean the other methods.
/// </content>
public partial interface IKeyValueStore
{
    /// <summary>Sets a key's value if the key still has the given version; 0 means that it must be missing.</summary>
    [OverloadResolutionPriority(1)]
    sealed Task<WriteResult> PutAsync<TNumber>(StoreBytes key, StoreBytes value, TNumber ifVersion,
        CancellationToken cancellationToken = default) where TNumber : IBinaryInteger<TNumber> =>
        BareNumbers.WriteIfAsync(this, key, value.Required, long.CreateChecked(ifVersion), cancellationToken);

    /// <summary>Removes a key if it still has the given version.</summary>
    [OverloadResolutionPriority(1)]
    sealed Task<WriteResult> DeleteAsync<TNumber>(StoreBytes key, TNumber ifVersion,
        CancellationToken cancellationToken = default) where TNumber : IBinaryInteger<TNumber> =>
        BareNumbers.WriteIfAsync(this, key, value: null, long.CreateChecked(ifVersion), cancellationToken);

#pragma warning disable CA1068 // The last parameter only gives these overloads other signatures than the two above.
    [Obsolete(BareNumbers.InWrite, error: true, DiagnosticId = BareNumbers.Error), OverloadResolutionPriority(2)]
    sealed Task<WriteResult> PutAsync<TInt>(StoreBytes key, StoreBytes value, TInt number,
        CancellationToken cancellationToken = default, bool unused = false)
        where TInt : IBinaryInteger<TInt>, IEquatable<int> => throw new NotSupportedException(BareNumbers.InWrite);

    [Obsolete(BareNumbers.InWrite, error: true, DiagnosticId = BareNumbers.Error), OverloadResolutionPriority(2)]
    sealed Task<WriteResult> DeleteAsync<TInt>(StoreBytes key, TInt number,
        CancellationToken cancellationToken = default, bool unused = false)
        where TInt : IBinaryInteger<TInt>, IEquatable<int> => throw new NotSupportedException(BareNumbers.InWrite);
#pragma warning restore CA1068

    /// <summary>Adds a row at the end of a queue. A null array is refused.</summary>
    [OverloadResolutionPriority(2)]
    sealed Task<long> EnqueueAsync<TByte>(StoreBytes prefix, TByte[]? value,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        EnqueueAsync(prefix.Required, NullArrays.Require(value), cancellationToken);

    /// <summary>Adds a row at the end of a queue. A null array is refused.</summary>
    [OverloadResolutionPriority(1)]
    sealed Task<long> EnqueueAsync<TByte>(TByte[]? prefix, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        EnqueueAsync(NullArrays.RequirePrefix(prefix), value, cancellationToken);
}
