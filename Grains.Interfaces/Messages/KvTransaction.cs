using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Conditions and writes for <see cref="IKvGrain.Commit"/>. Each method adds a condition or a write and returns this
/// transaction. All conditions are checked before the first write. The methods copy the arrays that they get, and
/// several of them may run at once.
/// </summary>
[GenerateSerializer, OmitDefaultMemberValues, Alias("Orleans.Raft.KvTransaction")]
public sealed class KvTransaction
{
    // This list is also the lock for both lists, so that every copy that Orleans makes has a lock.
    [Id(0)]
    private readonly List<KvCondition> _conditions = [];

    [Id(1)]
    private readonly List<KvTransactionWrite> _writes = [];

    /// <summary>
    /// Whether <c>Transact</c> will commit this transaction, so that nobody else may commit it or a copy.
    /// </summary>
    [Id(2)]
    internal bool IsOfCallback { get; set; }

    /// <summary>The conditions, in the order in which they were added.</summary>
    public IReadOnlyList<KvCondition> Conditions => _conditions;

    /// <summary>The writes, in the order in which they are applied.</summary>
    public IReadOnlyList<KvTransactionWrite> Writes => _writes;

    private IEnumerable<ReadOnlyMemory<byte>> WrittenKeys =>
        _writes.Select(static write => new ReadOnlyMemory<byte>(write.Key));

    /// <summary>Requires that a key still has the given version.</summary>
    /// <param name="version">0 if the key must be missing.</param>
    public KvTransaction RequireVersion(byte[] key, long version, KvFamily family = KvFamily.Default) =>
        Add(_conditions, new KvCondition(Copy(key), version, null, family));

    /// <summary>Requires that a key is missing.</summary>
    public KvTransaction RequireAbsent(byte[] key, KvFamily family = KvFamily.Default) =>
        RequireVersion(key, 0, family);

    /// <summary>Requires that a key has the given value.</summary>
    /// <param name="value">Null is refused.</param>
    public KvTransaction RequireValue(byte[] key, byte[] value, KvFamily family = KvFamily.Default) =>
        Add(_conditions, new KvCondition(Copy(key), null, CopyValue(value), family));

    /// <summary>Sets a key's value.</summary>
    /// <param name="value">Null is refused.</param>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public KvTransaction Put(
        byte[] key, byte[] value, TimeSpan? timeToLive = null, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite(Copy(key), CopyValue(value), timeToLive, family));

    /// <summary>Removes a key. A missing key is not an error.</summary>
    public KvTransaction Delete(byte[] key, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite(Copy(key), null, null, family));

    /// <summary>Requires that no key of a range has been added, changed or removed since its stamp was made.</summary>
    /// <param name="stamp">A <see cref="KvPage.Stamp"/>.</param>
    public KvTransaction RequireUnchanged(string stamp) => RequireUnchanged(stamp, isRead: false);

    /// <summary>
    /// Adds to the decimal integer that a key holds, and keeps its time to live. A missing key counts as 0. The new value
    /// is in <see cref="KvTransactionResult.Counters"/>.
    /// </summary>
    public KvTransaction Increment(KvBytes key, long by = 1, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite([], null, null, family) { DerivedKey = Copy(key.Required), Amount = by });

    /// <summary>
    /// Adds to the decimal integer that a key holds. A missing key counts as 0, and is created with the given time to
    /// live. A key that exists keeps its own. The new value is in <see cref="KvTransactionResult.Counters"/>.
    /// </summary>
    /// <param name="timeToLive">Null if a new key should never expire.</param>
    public KvTransaction Increment(KvBytes key, long by, TimeSpan? timeToLive, KvFamily family = KvFamily.Default) =>
        timeToLive is null
            ? Increment(key, by, family)
            : Add(_writes, new KvTransactionWrite([], Copy(key.Required), timeToLive, family) { DerivedKey = [],
                Amount = by });

    /// <summary>
    /// Adds to the decimal integer that a key holds, and requires that the sum lies within bounds. Otherwise the
    /// transaction writes nothing, and its conflict has the <see cref="KvConflict.Counter"/> that was found.
    /// </summary>
    /// <param name="min">The least sum that is allowed; null for no such bound.</param>
    /// <param name="max">The greatest sum that is allowed; null for no such bound.</param>
    /// <param name="timeToLive">Applies only if the increment creates the key. A missing key counts as 0.</param>
    public KvTransaction IncrementWithin(KvBytes key, long by, long? min = null, long? max = null,
        TimeSpan? timeToLive = null, KvFamily family = KvFamily.Default) => Add(_writes,
        KvTransactionWrite.Bounded(key.Required, by, min ?? long.MinValue, max ?? long.MaxValue, timeToLive, family));

    /// <summary>Gives a key a new time to live and a new version, and keeps its value. A missing key stays missing.</summary>
    /// <param name="timeToLive">Null if the key should never expire.</param>
    public KvTransaction Renew(KvBytes key, TimeSpan? timeToLive, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite([], null, timeToLive, family) { DerivedKey = Copy(key.Required) });

    internal KvTransaction PutKeepingTimeToLive(byte[] key, byte[] value, TimeSpan? timeToLive, KvFamily family) =>
        Add(_writes, new KvTransactionWrite([], CopyValue(value), timeToLive, family) { DerivedKey = Copy(key) });

    internal KvTransaction RequireUnchanged(string stamp, bool isRead) => Add(_conditions, new KvCondition([], 0, null, default)
    {
        Stamp = stamp ?? throw new KvGrainException("BadArgument", "The stamp is null; nothing was sent. Scan with WithStamp."),
        IsRead = isRead,
    });

    internal KvTransaction RequireRead(byte[] key, long version) =>
        Add(_conditions, new KvCondition(key, version, null, default) { IsRead = true });

    internal KvTransaction WithoutWrites()
    {
        var copy = new KvTransaction();
        lock (_conditions) copy._conditions.AddRange(_conditions);
        return copy;
    }

    /// <summary>The writes so far to a range of the default column family, in their order.</summary>
    internal OwnWrite[] WritesWithin(KvRange range)
    {
        lock (_conditions)
        {
            return [.. _writes.Where(write => write.Family == KvFamily.Default
                && TransactionRules.IsWithin(write.Key, range.Start, range.End)).Select(write => write.AsOwn())];
        }
    }

    /// <inheritdoc cref="TransactionCall.Yields"/>
    internal bool Yields(TransactionCall call)
    {
        lock (_conditions) return call.Yields(_conditions.Select(static one => one.AsPremise()), WrittenKeys);
    }

    /// <inheritdoc cref="TransactionCall.RunsAgainAfter"/>
    internal bool RunsAgainAfter(KvConflict conflict, TransactionCall call)
    {
        lock (_conditions)
        {
            if (conflict.Counter is null)
                return call.RunsAgainAfter(_conditions[conflict.Condition].AsPremise(), WrittenKeys);
            KvTransactionWrite write = _writes[conflict.Condition - _conditions.Count];
            return call.RunsAgainAfter(
                new Premise(write.Key) { Demand = $"{write.Amount} {write.Min} {write.Max}" }, WrittenKeys);
        }
    }

    internal void RefuseIfOfCallback()
    {
        if (IsOfCallback)
            throw new KvGrainException("BadArgument", "Transact commits when its callback ends. Remove this Commit; nothing was sent.");
    }

    /// <summary>A null key counts as an empty one, which the commit refuses.</summary>
    private static byte[] Copy(byte[]? key) => key.AsSpan().ToArray();

    private static byte[] CopyValue(byte[]? value) => value is not null ? Copy(value) : throw new KvGrainException(
        "BadArgument", "The value is null; nothing was sent. Pass an empty array for an empty value. For a missing "
        + "key, use Delete or RequireAbsent.");

    private KvTransaction Add<T>(List<T> list, T item)
    {
        lock (_conditions) list.Add(item);
        return this;
    }
}
