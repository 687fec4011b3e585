using System.Buffers.Binary;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>What a <see cref="KvTransactionWrite"/> does to its key.</summary>
public enum KvWriteKind
{
    Put = 0,
    Delete = 1,
    PutKeepingTimeToLive = 2,
    Increment = 3,
    Renew = 4,
}

/// <summary>One write of a transaction.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvTransactionWrite")]
public sealed record KvTransactionWrite
{
    private const int BoundsBytes = 2 * sizeof(long);

    // Not a primary constructor, because Orleans would serialize its parameters too.
    public KvTransactionWrite(byte[] Key, byte[]? Value, TimeSpan? TimeToLive, KvFamily Family) =>
        (PlainKey, SentValue, this.TimeToLive, this.Family) = (Key, Value, TimeToLive, Family);

    /// <summary>The value of a put; null for the other <see cref="Kind"/>s.</summary>
    public byte[]? Value
    {
        get => IsExpiringIncrement ? null : SentValue;
        init => SentValue = IsExpiringIncrement ? SentValue : value;
    }

    /// <summary>
    /// Null if the key lives for ever, or keeps its time to live. An increment gives it only to a new key.
    /// </summary>
    [Id(2)]
    public TimeSpan? TimeToLive { get; init; }

    [Id(3)]
    public KvFamily Family { get; init; }

    /// <summary>The key that the write changes.</summary>
    public byte[] Key
    {
        get => HasBounds ? PlainKey[BoundsBytes..] : IsExpiringIncrement ? SentValue! : DerivedKey ?? PlainKey;
        init
        {
            if (HasBounds) PlainKey = [.. PlainKey.AsSpan(0, BoundsBytes), .. value ?? []];
            else if (IsExpiringIncrement) SentValue = value ?? [];
            else (PlainKey, DerivedKey) = DerivedKey is null ? (value, null) : (PlainKey, value);
        }
    }

    /// <summary>What the write does to its key.</summary>
    public KvWriteKind Kind => (DerivedKey, Amount, Value) switch
    {
        (null, _, null) => KvWriteKind.Delete,
        (null, _, _) => KvWriteKind.Put,
        (_, not null, _) => KvWriteKind.Increment,
        (_, _, not null) => KvWriteKind.PutKeepingTimeToLive,
        _ => KvWriteKind.Renew,
    };

    /// <summary>What an increment adds; null for other writes.</summary>
    [Id(5)]
    public long? Amount { get; internal init; }

    /// <summary>The least sum that an increment allows; null unless it has bounds.</summary>
    public long? Min => HasBounds ? BinaryPrimitives.ReadInt64LittleEndian(PlainKey) : null;

    /// <summary>The greatest sum that an increment allows; null unless it has bounds.</summary>
    public long? Max => HasBounds ? BinaryPrimitives.ReadInt64LittleEndian(PlainKey.AsSpan(sizeof(long))) : null;

    /// <summary>The key of a put or delete. For other writes without bounds it is empty, as 0.8.0 expects.</summary>
    [Id(0)]
    internal byte[] PlainKey { get; init; }

    /// <summary>The key of a write that depends on the row that it replaces.</summary>
    [Id(4)]
    internal byte[]? DerivedKey { get; init; }

    /// <summary>The value of a put, or the key of an increment with a time to live.</summary>
    [Id(1)]
    internal byte[]? SentValue { get; init; }

    /// <summary>
    /// An increment with a time to live has an empty <see cref="DerivedKey"/> too, and its key in place of the value,
    /// as 0.8.0 expects.
    /// </summary>
    internal bool IsExpiringIncrement => this is { Amount: not null, DerivedKey: [], SentValue: not null };

    /// <summary>
    /// An increment with bounds has them and its key in <see cref="PlainKey"/>, as 0.8.0 expects.
    /// </summary>
    internal bool HasBounds => this is { Amount: not null, DerivedKey: [], PlainKey.Length: >= BoundsBytes };

    internal static KvTransactionWrite Bounded(
        byte[] key, long by, long min, long max, TimeSpan? timeToLive, KvFamily family)
    {
        byte[] sent = new byte[BoundsBytes + key.Length];
        BinaryPrimitives.WriteInt64LittleEndian(sent, min);
        BinaryPrimitives.WriteInt64LittleEndian(sent.AsSpan(sizeof(long)), max);
        key.CopyTo(sent, BoundsBytes);
        return new KvTransactionWrite(sent, null, timeToLive, family) { DerivedKey = [], Amount = by };
    }

    public void Deconstruct(out byte[] Key, out byte[]? Value, out TimeSpan? TimeToLive, out KvFamily Family) =>
        (Key, Value, TimeToLive, Family) = (this.Key, this.Value, this.TimeToLive, this.Family);

    internal OwnWrite AsOwn() =>
        new(Key, Value is null ? default(ReadOnlyMemory<byte>?) : Value.AsMemory(), Amount, Kind == KvWriteKind.Renew);
}
