using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The data that one group stores about an unfinished multi-group transaction: either a prepared part or a commit
/// record. Instances are immutable, so snapshots can share them.
/// </summary>
internal abstract record OpenTransaction(TransactionId Id)
{
    /// <summary>The number of bytes that <see cref="Write"/> produces.</summary>
    public abstract int EncodedBytes { get; }

    /// <summary>Decodes the output of <see cref="Write"/>; null if the bytes are malformed.</summary>
    public static OpenTransaction? Read(ReadOnlySpan<byte> bytes, StoreLimits limits)
    {
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte kind)) return null;
        return (OperationKind)kind switch
        {
            OperationKind.Prepare => PreparedPart.Read(reader, limits),
            OperationKind.Decide => CommitRecord.Read(reader, limits),
            _ => null,
        };
    }

    /// <summary>Encodes this instance for a snapshot.</summary>
    public abstract void Write(ByteBuffer buffer);

    /// <summary>
    /// Restricts this instance to the keys in a group's range, as a split requires. Returns the same instance if all
    /// its keys are in the range, and null if none are.
    /// </summary>
    public abstract OpenTransaction? Within(GroupDescriptor group, StoreLimits limits);
}

/// <summary>
/// One group's part of a transaction, after its conditions were checked successfully. Its keys are locked, and its
/// writes are held until the transaction commits or aborts.
/// </summary>
/// <param name="Prepare">The encoded Prepare operation. <paramref name="Content"/> points into these bytes.</param>
/// <param name="Version">
/// The version that the written rows will get. The client learns it before the rows are written.
/// </param>
/// <param name="PreparedAtMilliseconds">
/// The group time at which the part was prepared. Each row's time to live starts then. The value can become negative
/// when a merge converts it to the target group's time.
/// </param>
internal sealed record PreparedPart(
    byte[] Prepare, TransactionContent Content, ulong Version, long PreparedAtMilliseconds)
    : OpenTransaction(TransactionStep.Of(Prepare).Id)
{
    public override int EncodedBytes => 17 + Prepare.Length;

    public static PreparedPart Of(byte[] prepare, StoreLimits limits, ulong version, long preparedAtMilliseconds) =>
        new(prepare, TransactionContent.Of(prepare, limits), version, preparedAtMilliseconds);

    public static PreparedPart? Read(ByteReader reader, StoreLimits limits)
    {
        if (!reader.TryUInt64(out ulong version) || !reader.TryUInt64(out ulong time)) return null;
        ParsedOperation prepare = ParsedOperation.Parse(reader.Rest, limits, out AnswerStatus status);
        return prepare is { Kind: OperationKind.Prepare, DerivedCount: 0 } && status == AnswerStatus.Ok
            ? Of(reader.Rest.ToArray(), limits, version, (long)time)
            : null;
    }

    public override void Write(ByteBuffer buffer)
    {
        buffer.Byte((byte)OperationKind.Prepare);
        buffer.UInt64(Version);
        buffer.UInt64((ulong)PreparedAtMilliseconds);
        buffer.Bytes(Prepare);
    }

    public override OpenTransaction? Within(GroupDescriptor group, StoreLimits limits)
    {
        if (Content.FindBounds().IsWithin(group)) return this;
        TransactionContent share = Content.Within(group);
        if (share.IsEmpty) return null;
        var step = TransactionStep.Of(Prepare);
        byte[] prepare = TransactionStep.Prepare(Id, step.Key, step.AbortCounter, step.PatienceMilliseconds, share);
        return Of(prepare, limits, Version, PreparedAtMilliseconds);
    }
}

/// <summary>
/// Records that a transaction has committed. Whichever group owns the deciding key keeps this record until all prepared
/// parts are finished.
/// </summary>
/// <param name="Parts">The encoded <see cref="KeyBounds"/> of each prepared part.</param>
internal sealed record CommitRecord(TransactionId Id, byte[] DecidingKey, byte[] Parts) : OpenTransaction(Id)
{
    public override int EncodedBytes =>
        17 + ByteBuffer.VarintLength((ulong)DecidingKey.Length) + DecidingKey.Length + Parts.Length;

    public static CommitRecord? Read(ByteReader reader, StoreLimits limits) =>
        reader.TryUInt64(out ulong client) && reader.TryUInt64(out ulong number)
        && reader.TryBlock(out ReadOnlySpan<byte> key) && !key.IsEmpty && key.Length <= limits.MaxKeyBytes
        && KeyBounds.TryReadAll(reader.Rest, limits, found: null)
            ? new CommitRecord(new TransactionId(client, number), key.ToArray(), reader.Rest.ToArray())
            : null;

    public override void Write(ByteBuffer buffer)
    {
        buffer.Byte((byte)OperationKind.Decide);
        buffer.UInt64(Id.Client);
        buffer.UInt64(Id.Number);
        buffer.Block(DecidingKey);
        buffer.Bytes(Parts);
    }

    public override OpenTransaction? Within(GroupDescriptor group, StoreLimits limits) =>
        group.Contains(DecidingKey) ? this : null;
}
