namespace Orleans.Raft.KeyValue;

/// <summary>
/// A group's record of an unfinished transaction over several groups. Never changes, so snapshots share it.
/// </summary>
internal abstract record OpenTransaction(TransactionId Id)
{
    /// <summary>The bytes that <see cref="Write"/> adds.</summary>
    public abstract int EncodedBytes { get; }

    /// <summary>Reads what <see cref="Write"/> wrote; null if it is malformed.</summary>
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

    /// <summary>Writes it into a snapshot.</summary>
    public abstract void Write(ByteBuffer buffer);

    /// <summary>
    /// The share that belongs to a group. Returns this instance if all of it belongs there, and null if none does.
    /// </summary>
    public abstract OpenTransaction? Within(GroupDescriptor group, StoreLimits limits);
}

/// <summary>A part whose conditions held. Its keys are locked, and its writes wait for the decision.</summary>
/// <param name="Prepare">The operation; <paramref name="Content"/> points into it.</param>
/// <param name="Version">The version that its rows get. The client knows it before the rows are written.</param>
/// <param name="PreparedAtMilliseconds">In group time; times to live count from it. A merge can make it
/// negative.</param>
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
        OperationKind kind = ParsedOperation.Parse(reader.Rest, limits, out AnswerStatus status).Kind;
        return kind == OperationKind.Prepare && status == AnswerStatus.Ok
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
        KeyBounds bounds = Content.FindBounds();
        if (group.Contains(bounds.First.Span) && group.Contains(bounds.Last.Span)) return this;
        TransactionContent share = Content.Within(group);
        if (share.IsEmpty) return null;
        var step = TransactionStep.Of(Prepare);
        byte[] prepare = TransactionStep.Prepare(Id, step.Key, step.Epoch, step.PatienceMilliseconds, share);
        return Of(prepare, limits, Version, PreparedAtMilliseconds);
    }
}

/// <summary>
/// Says that a transaction has committed. It stays with its key until all prepared parts are finished.
/// </summary>
/// <param name="Parts">The <see cref="KeyBounds"/> of those parts.</param>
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
