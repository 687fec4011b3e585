namespace Orleans.Raft.KeyValue;

/// <summary>
/// Collects conditions and writes on any keys, which <see cref="CommitAsync"/> applies atomically.
/// Begin one with <see cref="KeyValueStoreExtensions.Transaction"/>. Several reads may run at once.
/// </summary>
/// <remarks>
/// All conditions are checked first, and then the writes are applied in order. Each method copies the keys and values
/// that it gets, so the caller may reuse its buffers at once.
/// </remarks>
public sealed partial class StoreTransaction(IKeyValueStore store)
{
    private readonly Lock _lock = new();
    private readonly List<TransactionCondition> _conditions = [];
    private readonly List<WriteOperation> _writes = new(capacity: 1);
    private bool _hasDerived;

    // The result that ReadAsync gives for each key. Null until the first read.
    private Dictionary<(ColumnFamily Family, ReadOnlyMemory<byte> Key), VersionedValue?>? _known;

    // The known keys whose increment will fail. Only the commit, or a later read of such a key, reports that.
    private Dictionary<(ColumnFamily Family, ReadOnlyMemory<byte> Key), CounterException>? _failedIncrements;

    /// <summary>The conditions so far, including those that reads have added.</summary>
    internal IReadOnlyList<TransactionCondition> Conditions => _conditions;

    /// <summary>The writes so far, in the order in which they will be applied.</summary>
    internal IReadOnlyList<WriteOperation> Writes => _writes;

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
        return AddCondition(new(key.ToArray(), version, Family: family));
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
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family = ColumnFamily.Default) =>
        AddCondition(new(key.ToArray(), Version: null, value.ToArray(), family));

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
        ColumnFamily family = ColumnFamily.Default) =>
        AddCopy(new WriteOperation(key, value, family) { TimeToLive = Checked(timeToLive) });

    /// <summary>Sets a key's value, with an optional time to live. A null array is refused.</summary>
    public StoreTransaction Put<TByte>(ReadOnlyMemory<byte> key, TByte[]? value, TimeSpan? timeToLive = null,
        ColumnFamily family = ColumnFamily.Default) where TByte : struct, IEquatable<byte> =>
        Put(key, NullArrays.Require(value), timeToLive, family);

    /// <summary>Sets a key to a text, stored as UTF-8, with an optional time to live.</summary>
    public StoreTransaction Put(string key, string value, TimeSpan? timeToLive = null) =>
        Put(Text.Encode(key), Text.Encode(value), timeToLive);

    /// <summary>
    /// Adds to the decimal integer that a key holds, and keeps its time to live. A missing key counts as 0. The new value
    /// is in <see cref="TransactionResult.Counters"/>. Unlike a read and a put, this causes no conflict.
    /// </summary>
    /// <remarks>The commit throws <see cref="CounterException"/> for any other value, or an overflow.</remarks>
    public StoreTransaction Increment(StoreBytes key, long by = 1, ColumnFamily family = ColumnFamily.Default) =>
        Increment(key, by, timeToLive: null, family);

    /// <summary>
    /// Adds to the decimal integer that a key holds. A missing key counts as 0, and is created with the given time to
    /// live. A key that exists keeps its own. The new value is in <see cref="TransactionResult.Counters"/>.
    /// </summary>
    /// <param name="timeToLive">Null if a new key should never expire.</param>
    /// <remarks>The commit throws <see cref="CounterException"/> for any other value, or an overflow.</remarks>
    public StoreTransaction Increment(StoreBytes key, long by, TimeSpan? timeToLive,
        ColumnFamily family = ColumnFamily.Default) =>
        AddCopy(new WriteOperation(key.Required, ReadOnlyMemory<byte>.Empty, family)
        {
            Derivation = Derivation.Increment,
            Amount = by,
            TimeToLive = Checked(timeToLive),
        });

    /// <summary>
    /// Adds to the decimal integer that a key holds, and requires that the sum lies within bounds. Otherwise the
    /// transaction writes nothing, and its conflict has the <see cref="TransactionConflict.Counter"/> that was found.
    /// </summary>
    /// <param name="min">The least sum that is allowed; null for no such bound.</param>
    /// <param name="max">The greatest sum that is allowed; null for no such bound.</param>
    /// <param name="timeToLive">Applies only if the increment creates the key. A missing key counts as 0.</param>
    /// <remarks>The commit throws <see cref="UpgradeNeededException"/> while a silo is older than 0.8.0.</remarks>
    public StoreTransaction IncrementWithin(StoreBytes key, long by, long? min = null, long? max = null,
        TimeSpan? timeToLive = null, ColumnFamily family = ColumnFamily.Default) =>
        AddCopy(new WriteOperation(key.Required, ReadOnlyMemory<byte>.Empty, family)
        {
            Derivation = Derivation.Increment,
            Amount = by,
            Bounds = CounterBounds.Of(min, max),
            TimeToLive = Checked(timeToLive),
        });

    /// <summary>Gives a key a new time to live and a new version, and keeps its value. A missing key stays missing.</summary>
    /// <param name="timeToLive">Null if the key should never expire.</param>
    public StoreTransaction Renew(StoreBytes key, TimeSpan? timeToLive, ColumnFamily family = ColumnFamily.Default) =>
        AddCopy(new WriteOperation(key.Required, ReadOnlyMemory<byte>.Empty, family) { Derivation = Derivation.Renew,
            TimeToLive = Checked(timeToLive) });

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public StoreTransaction Delete(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default) =>
        AddCopy(new WriteOperation(key, default(ReadOnlyMemory<byte>?), family));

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
                _known = new(RowKeyComparer.Instance);
                foreach (WriteOperation write in _writes) Note(write);
            }
            if (TryGetKnown(family, key, out VersionedValue? known)) return known;
        }
        key = key.ToArray();
        VersionedValue? found = await store.ReadAsync(key, new ReadOptions(family), cancellationToken);
        lock (_lock)
        {
            // Another read of the same key may have finished first. Both must return the same answer.
            if (TryGetKnown(family, key, out VersionedValue? known)) return known;
            _conditions.Add(new TransactionCondition(key, found?.Version ?? 0, Family: family));
            // Only derived writes can have left the key unknown.
            for (int i = 0; _hasDerived && i < _writes.Count; i++)
                if (_writes[i].Family == family && _writes[i].Key.Span.SequenceEqual(key.Span)) found = After(_writes[i], found);
            return _known[(family, key)] = found;
        }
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

    /// <summary>Adds a condition whose buffers nobody changes any more.</summary>
    internal StoreTransaction AddCondition(in TransactionCondition condition)
    {
        lock (_lock)
        {
            if (_isOfCallback) (_demanded ??= []).Add(_conditions.Count);
            _conditions.Add(condition);
        }
        return this;
    }

    /// <summary>Adds a write whose buffers belong to the application.</summary>
    internal StoreTransaction AddCopy(in WriteOperation write) =>
        Add(write with { Key = write.Key.ToArray(), Value = NullArrays.Optional(write.Value?.ToArray()) });

    /// <summary>Adds a write whose buffers nobody changes any more.</summary>
    internal StoreTransaction Add(in WriteOperation write)
    {
        lock (_lock)
        {
            RequireUncommitted();
            if (_known is not null) Note(write);
            _writes.Add(write);
            _hasDerived |= write.Derivation != Derivation.None;
        }
        return this;
    }

    private static TimeSpan? Checked(TimeSpan? timeToLive) => timeToLive <= TimeSpan.Zero
        ? throw new KeyValueArgumentException("BadArgument", $"The time to live is {timeToLive}; it must be positive.")
        : timeToLive;

    /// <summary>What a read finds after a pending write.</summary>
    private static VersionedValue? After(in WriteOperation write, VersionedValue? old) =>
        TransactionRules.ValueAfter(AsOwn(write), old?.Value, CounterException.Create) is { } value
            ? new VersionedValue(value, Version: 0,
                old is null || write.Derivation is Derivation.None or Derivation.Renew
                    ? write.TimeToLive
                    : old.TimeLeft)
            : null;

    private static OwnWrite AsOwn(WriteOperation write) => new(write.Key, write.Value,
        write.Derivation == Derivation.Increment ? write.Amount : null, write.Derivation == Derivation.Renew);

    private bool TryGetKnown(ColumnFamily family, ReadOnlyMemory<byte> key, out VersionedValue? known) =>
        _failedIncrements?.GetValueOrDefault((family, key)) is { } failure
            ? throw failure
            : _known!.TryGetValue((family, key), out known);

    private void Note(in WriteOperation write)
    {
        (ColumnFamily, ReadOnlyMemory<byte>) key = (write.Family, write.Key);
        if (!_known!.TryGetValue(key, out VersionedValue? old) && write.Derivation != Derivation.None) return;
        try
        {
            _known[key] = After(write, old);
        }
        catch (CounterException failure)
        {
            (_failedIncrements ??= new(RowKeyComparer.Instance)).TryAdd(key, failure);
        }
    }
}

/// <summary>Compares the column families and the bytes of keys.</summary>
internal sealed class RowKeyComparer : IEqualityComparer<(ColumnFamily Family, ReadOnlyMemory<byte> Key)>
{
    public static readonly RowKeyComparer Instance = new();

    public bool Equals((ColumnFamily Family, ReadOnlyMemory<byte> Key) x, (ColumnFamily Family, ReadOnlyMemory<byte> Key) y) =>
        x.Family == y.Family && x.Key.Span.SequenceEqual(y.Key.Span);

    public int GetHashCode((ColumnFamily Family, ReadOnlyMemory<byte> Key) obj) => BytesComparer.Instance.GetHashCode(obj.Key);
}
