using System.Text;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Conditions and writes for <see cref="IKvGrain.Commit"/>. Each method adds a condition or a write and returns this
/// transaction. All conditions are checked before the first write. Do not modify a transaction while it is being
/// committed.
/// </summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvTransaction")]
public sealed class KvTransaction
{
    [Id(0)]
    private readonly List<KvCondition> _conditions = [];

    [Id(1)]
    private readonly List<KvTransactionWrite> _writes = [];

    /// <summary>Whether <c>Transact</c> will commit a copy of this transaction, so that nobody else may commit it.</summary>
    [field: NonSerialized]
    internal bool IsOfCallback { get; set; }

    /// <summary>The conditions, in the order in which they were added.</summary>
    public IReadOnlyList<KvCondition> Conditions => _conditions;

    /// <summary>The writes, in the order in which they are applied.</summary>
    public IReadOnlyList<KvTransactionWrite> Writes => _writes;

    /// <summary>Requires that a key still has the given version.</summary>
    /// <param name="version">0 if the key must be missing.</param>
    public KvTransaction RequireVersion(byte[] key, long version, KvFamily family = KvFamily.Default) =>
        Add(_conditions, new KvCondition(key, version, null, family));

    /// <summary>Requires that a key is missing.</summary>
    public KvTransaction RequireAbsent(byte[] key, KvFamily family = KvFamily.Default) =>
        RequireVersion(key, 0, family);

    /// <summary>Requires that a key has the given value.</summary>
    /// <param name="value">Null is refused.</param>
    public KvTransaction RequireValue(byte[] key, byte[] value, KvFamily family = KvFamily.Default) =>
        Add(_conditions, new KvCondition(key, null, RefuseNull(value), family));

    /// <summary>Sets a key's value.</summary>
    /// <param name="value">Null is refused.</param>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public KvTransaction Put(
        byte[] key, byte[] value, TimeSpan? timeToLive = null, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite(key, RefuseNull(value), timeToLive, family));

    /// <summary>Removes a key. A missing key is not an error.</summary>
    public KvTransaction Delete(byte[] key, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite(key, null, null, family));

    /// <summary>Requires that no key of a range has been added, changed or removed since its stamp was made.</summary>
    /// <param name="stamp">A <see cref="KvPage.Stamp"/>.</param>
    public KvTransaction RequireUnchanged(string stamp) => RequireUnchanged(stamp, isRead: false);

    /// <summary>
    /// Adds to the decimal integer that a key holds, and keeps its time to live. A missing key counts as 0. The new value
    /// is in <see cref="KvTransactionResult.Counters"/>.
    /// </summary>
    public KvTransaction Increment(KvBytes key, long by = 1, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite([], null, null, family) { DerivedKey = key.Required, Amount = by });

    /// <summary>Gives a key a new time to live and a new version, and keeps its value. A missing key stays missing.</summary>
    /// <param name="timeToLive">Null if the key should never expire.</param>
    public KvTransaction Renew(KvBytes key, TimeSpan? timeToLive, KvFamily family = KvFamily.Default) =>
        Add(_writes, new KvTransactionWrite([], null, timeToLive, family) { DerivedKey = key.Required });

    internal KvTransaction PutKeepingTimeToLive(byte[] key, byte[] value, TimeSpan? timeToLive, KvFamily family) =>
        Add(_writes, new KvTransactionWrite([], value, timeToLive, family) { DerivedKey = key });

    /// <summary>Whether only a silo before 0.6.0 would find an empty key here.</summary>
    internal bool HasOnlyStandInsForEmptyKeys() => _conditions.TrueForAll(condition => condition.Stamp is not null || condition.Key is [_, ..])
        && _writes.TrueForAll(write => (write.DerivedKey ?? write.Key) is [_, ..]);

    internal KvTransaction RequireUnchanged(string stamp, bool isRead) => Add(_conditions, new KvCondition([], 0, null, default)
    {
        Stamp = stamp ?? throw new KvGrainException("BadArgument", "The stamp is null; nothing was sent. Scan with WithStamp."),
        IsRead = isRead,
    });

    internal KvTransaction RequireRead(byte[] key, long version) =>
        Add(_conditions, new KvCondition(key, version, null, default) { IsRead = true });

    internal KvTransaction Copy(bool onlyReads = false)
    {
        var copy = new KvTransaction();
        copy._conditions.AddRange(_conditions.Where(condition => condition.IsRead || !onlyReads));
        if (!onlyReads) copy._writes.AddRange(_writes);
        return copy;
    }

    internal void RefuseIfOfCallback()
    {
        if (IsOfCallback)
            throw new KvGrainException("BadArgument", "Transact commits when its callback ends. Remove this Commit; nothing was sent.");
    }

    private static byte[] RefuseNull(byte[]? value) => value ?? throw new KvGrainException("BadArgument",
        "The value is null; nothing was sent. Pass an empty array for an empty value. For a missing key, use Delete "
        + "or RequireAbsent.");

    private KvTransaction Add<T>(List<T> list, T item)
    {
        list.Add(item);
        return this;
    }
}

/// <summary>A condition that a transaction places on a key.</summary>
/// <param name="Version">The version that the key must have; 0 if the key must be missing. Null if the condition checks
/// the value instead.</param>
/// <param name="Value">The value that the key must have, if there is no version.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvCondition")]
public sealed record KvCondition([property: Id(0)] byte[] Key, [property: Id(1)] long? Version,
    [property: Id(2)] byte[]? Value, [property: Id(3)] KvFamily Family)
{
    /// <summary>If set, the condition is on a range. Its key is then empty, so that an older silo refuses it.</summary>
    [Id(4)]
    internal string? Stamp { get; init; }

    /// <summary>Whether <c>Transact</c> runs its callback again if this condition fails.</summary>
    [field: NonSerialized]
    internal bool IsRead { get; init; }
}

// A separate type instead of a new field in KvWrite, because a 0.1.0 silo would ignore an unknown time-to-live field
// and keep the key for ever.
/// <summary>One write of a transaction.</summary>
/// <param name="Value">Null removes the key.</param>
/// <param name="TimeToLive">Null if the key lives for ever.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvTransactionWrite")]
public sealed record KvTransactionWrite([property: Id(0)] byte[] Key, [property: Id(1)] byte[]? Value,
    [property: Id(2)] TimeSpan? TimeToLive, [property: Id(3)] KvFamily Family)
{
    /// <summary>
    /// The key of an increment, of a put that keeps its time to live, or else of a renewal. <see cref="Key"/> is then
    /// empty, so that an older silo refuses the write.
    /// </summary>
    [Id(4)]
    internal byte[]? DerivedKey { get; init; }

    /// <summary>What an increment adds; null for other writes.</summary>
    [Id(5)]
    internal long? Amount { get; init; }
}

/// <summary>The result of a transaction.</summary>
/// <param name="Conflict">The first condition that failed; null if all writes were applied.</param>
/// <param name="Versions">The versions that the writes made, in their order; empty after a conflict. It is 0 for the
/// renewal of a missing key.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvTransactionResult")]
public sealed record KvTransactionResult([property: Id(0)] KvConflict? Conflict, [property: Id(1)] long[] Versions)
{
    [Id(2)]
    private readonly long[]? _counters;

    /// <summary>Whether all conditions held and all writes were applied.</summary>
    public bool Committed => Conflict is null;

    /// <summary>The new value of each increment, in order; empty if nothing was written.</summary>
    public long[] Counters { get => _counters ?? []; init => _counters = value is [] ? null : value; }
}

/// <summary>A condition that failed.</summary>
/// <param name="Condition">Its index in <see cref="KvTransaction.Conditions"/>.</param>
/// <param name="Version">The version that the key had; 0 if it was missing.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvConflict")]
public sealed record KvConflict(
    [property: Id(0)] int Condition, [property: Id(1)] byte[] Key, [property: Id(2)] long Version);

/// <summary>The result of a write that requires a version.</summary>
/// <param name="Version">The version that the write made. If it was not applied: the version that the key had, or 0 if
/// the key was missing.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvWriteResult")]
public sealed record KvWriteResult([property: Id(0)] bool Applied, [property: Id(1)] long Version);

/// <summary>A value with its version.</summary>
/// <param name="Version">Increases with every write to the key, even if the key was deleted in between.</param>
/// <param name="TimeLeft">How much longer the key lives unless it is written again; null if it never expires.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvVersionedValue")]
public sealed record KvVersionedValue(
    [property: Id(0)] byte[] Value, [property: Id(1)] long Version, [property: Id(2)] TimeSpan? TimeLeft = null)
{
    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value);

    public override string ToString() => Text;
}
