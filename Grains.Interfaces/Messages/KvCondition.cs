using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A condition that a transaction places on a key, or on a <see cref="Range"/>.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvCondition")]
public sealed record KvCondition
{
    // Not a primary constructor, because Orleans would serialize its parameters too.
    public KvCondition(byte[] Key, long? Version, byte[]? Value, KvFamily Family) =>
        (SentKey, this.Version, this.Value, SentFamily) = (Key, Version, Value, Family);

    /// <summary>
    /// The version that the key must have; 0 if it must be missing. Null if the value is checked instead.
    /// </summary>
    [Id(1)]
    public long? Version { get; init; }

    /// <summary>The value that the key must have, if there is no version.</summary>
    [Id(2)]
    public byte[]? Value { get; init; }

    /// <summary>The key, or the start of the <see cref="Range"/>.</summary>
    public byte[] Key { get => Range?.Start ?? SentKey; init => SentKey = value; }

    /// <summary>The column family of the key or of the range.</summary>
    public KvFamily Family
    {
        get => (KvFamily?)StampFormat.Decode(Stamp)?.Family ?? SentFamily;
        init => SentFamily = value;
    }

    /// <summary>The range that must be unchanged; null for a condition on one key.</summary>
    public KvRange? Range => StampFormat.Decode(Stamp) is var (_, start, end, _) ? new KvRange(start, end) : null;

    /// <summary>Empty for a range, whose bounds are in its stamp.</summary>
    [Id(0)]
    internal byte[] SentKey { get; init; }

    [Id(3)]
    internal KvFamily SentFamily { get; init; }

    /// <summary>If set, the condition is on a range.</summary>
    [Id(4)]
    internal string? Stamp { get; init; }

    /// <summary>
    /// Whether <c>Transact</c> or <c>Scan</c> has added the condition for something that it has read.
    /// </summary>
    [field: NonSerialized]
    internal bool IsRead { get; init; }

    public void Deconstruct(out byte[] Key, out long? Version, out byte[]? Value, out KvFamily Family) =>
        (Key, Version, Value, Family) = (this.Key, this.Version, this.Value, this.Family);

    internal Premise AsPremise() => new(Key, Range is { } range ? range.End.AsMemory() : default(ReadOnlyMemory<byte>?))
    {
        Demand = IsRead ? null : $"{SentFamily} {Version} {Stamp} {Convert.ToBase64String(Value ?? [])}",
    };
}
