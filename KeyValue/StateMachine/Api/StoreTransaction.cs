namespace Orleans.Raft.KeyValue;

/// <summary>
/// Collects conditions and writes on any keys, which <see cref="CommitAsync"/> applies atomically.
/// Begin one with <see cref="KeyValueStoreExtensions.Transaction"/>. Several reads may run at once.
/// </summary>
/// <remarks>
/// All conditions are checked first, and then the writes are applied in order. Do not modify the buffers of keys and
/// values until <see cref="CommitAsync"/> has returned its task.
/// </remarks>
public sealed partial class StoreTransaction(IKeyValueStore store)
{
    private readonly Lock _lock = new();
    private readonly List<TransactionCondition> _conditions = [];
    private readonly List<WriteOperation> _writes = new(capacity: 1);

    // The result that ReadAsync gives for each key. Null until the first read.
    private Dictionary<(ColumnFamily Family, ReadOnlyMemory<byte> Key), VersionedValue?>? _known;

    /// <summary>The conditions so far, including those that reads have added.</summary>
    public IReadOnlyList<TransactionCondition> Conditions => _conditions;

    /// <summary>The writes so far, in the order in which they will be applied.</summary>
    public IReadOnlyList<WriteOperation> Writes => _writes;

    /// <summary>Whether <see cref="UseReserve"/> was called.</summary>
    internal bool MayUseReserve { get; private set; }

    /// <summary>
    /// Lets the transaction commit while other writes are refused with a <see cref="StoreFullException"/>, until a
    /// small reserve is used up. Use it only for writes without which nothing could be read or deleted, such as the
    /// renewal of a lease.
    /// </summary>
    public StoreTransaction UseReserve()
    {
        MayUseReserve = true;
        return this;
    }

    /// <summary>Requires that a key still has the given version.</summary>
    /// <param name="version">0 if the key must be missing.</param>
    public StoreTransaction RequireVersion(ReadOnlyMemory<byte> key, long version,
        ColumnFamily family = ColumnFamily.Default)
    {
        if (version < 0)
            throw new KeyValueArgumentException(
                "BadArgument", $"The version is {version}; it must be 0 (missing) or more.");
        lock (_lock) _conditions.Add(new TransactionCondition(key, version, Family: family));
        return this;
    }

    /// <summary>Requires that a key still has the given version; 0 means that it must be missing.</summary>
    public StoreTransaction RequireVersion(string key, long version) => RequireVersion(Text.Encode(key), version);

    /// <summary>Requires that a key is missing.</summary>
    public StoreTransaction RequireAbsent(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default) =>
        RequireVersion(key, 0, family);

    /// <summary>Requires that a key is missing.</summary>
    public StoreTransaction RequireAbsent(string key) => RequireAbsent(Text.Encode(key));

    /// <summary>Requires that a key has the given value.</summary>
    public StoreTransaction RequireValue(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family = ColumnFamily.Default)
    {
        lock (_lock) _conditions.Add(new TransactionCondition(key, Version: null, value, family));
        return this;
    }

    /// <summary>Requires that a key has the given value. A null array is refused.</summary>
    public StoreTransaction RequireValue<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, ColumnFamily family = ColumnFamily.Default)
        where TByte : struct, IEquatable<byte> =>
        RequireValue(key, NullArrays.Require(value), family);

    /// <summary>Requires that a key has the given text as its value.</summary>
    public StoreTransaction RequireValue(string key, string value) =>
        RequireValue(Text.Encode(key), Text.Encode(value));

    /// <summary>Sets a key's value.</summary>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public StoreTransaction Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive = null,
        ColumnFamily family = ColumnFamily.Default)
    {
        if (timeToLive <= TimeSpan.Zero)
            throw new KeyValueArgumentException(
                "BadArgument", $"The time to live is {timeToLive}; it must be positive.");
        return Add(new WriteOperation(key, value, family) { TimeToLive = timeToLive });
    }

    /// <summary>Sets a key's value, with an optional time to live. A null array is refused.</summary>
    public StoreTransaction Put<TByte>(ReadOnlyMemory<byte> key, TByte[]? value, TimeSpan? timeToLive = null,
        ColumnFamily family = ColumnFamily.Default) where TByte : struct, IEquatable<byte> =>
        Put(key, NullArrays.Require(value), timeToLive, family);

    /// <summary>Sets a key to a text, stored as UTF-8, with an optional time to live.</summary>
    public StoreTransaction Put(string key, string value, TimeSpan? timeToLive = null) =>
        Put(Text.Encode(key), Text.Encode(value), timeToLive);

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public StoreTransaction Delete(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default) =>
        Add(new WriteOperation(key, default(ReadOnlyMemory<byte>?), family));

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public StoreTransaction Delete(string key) => Delete(Text.Encode(key));

    /// <summary>
    /// Reads a key, and requires that it has not changed when the transaction commits. If this transaction has already
    /// written the key, the result is the pending value, with version 0.
    /// </summary>
    /// <returns>Null if the key is missing.</returns>
    public async Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            if (_known is null)
            {
                _known = new(KeyComparer.Instance);
                foreach (WriteOperation write in _writes) Note(write);
            }
            if (_known.TryGetValue((family, key), out VersionedValue? known)) return known;
        }
        VersionedValue? found = await store.ReadAsync(key, new ReadOptions(family), cancellationToken);
        lock (_lock)
        {
            // Another read of the same key may have finished first. Both must return the same answer.
            if (!_known.TryAdd((family, key), found)) return _known[(family, key)];
            RequireVersion(key, found?.Version ?? 0, family);
        }
        return found;
    }

    /// <summary>
    /// Reads a key, and requires that it has not changed when the transaction commits. Null if the key is missing. If
    /// this transaction has already written the key, the result is the pending value, with version 0.
    /// </summary>
    public Task<VersionedValue?> ReadAsync(string key, CancellationToken cancellationToken = default) =>
        ReadAsync(Text.Encode(key), cancellationToken: cancellationToken);

    /// <summary>
    /// Applies all writes atomically if all conditions hold, whatever groups own the keys. Otherwise nothing is
    /// written, and the result names the first condition that failed.
    /// </summary>
    public Task<TransactionResult> CommitAsync(CancellationToken cancellationToken = default) =>
        FindAppliedCommit() ?? Track(store.CommitAsync(this, cancellationToken));

    /// <summary>Adds a write of any kind.</summary>
    internal StoreTransaction Add(in WriteOperation write)
    {
        lock (_lock)
        {
            RequireUncommitted();
            _writes.Add(write);
            if (_known is not null) Note(write);
        }
        return this;
    }

    private void Note(in WriteOperation write) => _known![(write.Family, write.Key)] =
        write.Value is { } value ? new VersionedValue(value, Version: 0, write.TimeToLive) : null;

    private sealed class KeyComparer : IEqualityComparer<(ColumnFamily Family, ReadOnlyMemory<byte> Key)>
    {
        public static readonly KeyComparer Instance = new();

        public bool Equals(
            (ColumnFamily Family, ReadOnlyMemory<byte> Key) x, (ColumnFamily Family, ReadOnlyMemory<byte> Key) y) =>
            x.Family == y.Family && x.Key.Span.SequenceEqual(y.Key.Span);

        public int GetHashCode((ColumnFamily Family, ReadOnlyMemory<byte> Key) obj) =>
            BytesComparer.Instance.GetHashCode(obj.Key);
    }
}
