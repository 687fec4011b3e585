namespace Orleans.Raft.KeyValue;

/// <summary>
/// The header of one step of a transaction over several groups; <c>PROTOCOLS.md</c> explains the steps.
/// Every step starts with its kind, the transaction's id and a key. In Prepare and Decide steps, conditions and writes
/// follow the header.
/// </summary>
internal ref struct TransactionStep
{
    /// <summary>The longest time for which a client may ask groups to wait for its decision.</summary>
    public const int MaxPatienceMilliseconds = 60_000;

    /// <summary>A step exceeds the size of its transaction by at most this many bytes plus one key.</summary>
    public const int OverheadBytes = 64;

    public TransactionId Id;

    /// <summary>
    /// The lowest key of the first part; the group that owns it decides the outcome. In a Finish step, this is the start of
    /// the range instead.
    /// </summary>
    public ReadOnlySpan<byte> Key;

    /// <summary>The transaction can commit only while the deciding group's abort counter is not above this.</summary>
    public long AbortCounter;

    /// <summary>In a prepare: how long the group waits for the client before it resolves the transaction.</summary>
    public long PatienceMilliseconds;

    /// <summary>In a decision: the <see cref="KeyBounds"/> of the prepared parts.</summary>
    public ReadOnlySpan<byte> Parts;

    /// <summary>In a finish: the end of the range, exclusive; empty if it is open.</summary>
    public ReadOnlySpan<byte> End;

    /// <summary>In a finish: whether the writes are applied or dropped.</summary>
    public bool IsCommitted;

    /// <inheritdoc cref="OperationKind.Prepare"/>
    public static byte[] Prepare(
        TransactionId id, ReadOnlySpan<byte> decidingKey, long abortCounter, long patienceMilliseconds,
        TransactionContent part)
    {
        ByteBuffer buffer = Start(OperationKind.Prepare, id, decidingKey, part);
        buffer.Varint((ulong)abortCounter);
        buffer.Varint((ulong)patienceMilliseconds);
        Operation.WriteContent(buffer, part.Conditions, part.Writes);
        return buffer.ToArray();
    }

    /// <inheritdoc cref="OperationKind.Decide"/>
    public static byte[] Decide(TransactionId id, ReadOnlySpan<byte> decidingKey, long abortCounter,
        IEnumerable<KeyBounds> prepared, TransactionContent part)
    {
        var parts = new ByteBuffer(OverheadBytes);
        foreach (KeyBounds bounds in prepared) bounds.Write(parts);
        ByteBuffer buffer = Start(OperationKind.Decide, id, decidingKey, part);
        buffer.Varint((ulong)abortCounter);
        buffer.Block(parts.Written);
        Operation.WriteContent(buffer, part.Conditions, part.Writes);
        return buffer.ToArray();
    }

    /// <inheritdoc cref="OperationKind.Finish"/>
    public static byte[] Finish(TransactionId id, KeyRange range, bool isCommitted)
    {
        ByteBuffer buffer = Start(OperationKind.Finish, id, range.Start.Span);
        buffer.Block(range.End.Span);
        buffer.Byte(isCommitted ? (byte)1 : (byte)0);
        return buffer.ToArray();
    }

    /// <inheritdoc cref="OperationKind.Forget"/>
    public static byte[] Forget(TransactionId id, ReadOnlySpan<byte> decidingKey) =>
        Start(OperationKind.Forget, id, decidingKey).ToArray();

    /// <inheritdoc cref="OperationKind.Resolve"/>
    public static byte[] Resolve(TransactionId id, ReadOnlySpan<byte> decidingKey, long abortCounter)
    {
        ByteBuffer buffer = Start(OperationKind.Resolve, id, decidingKey);
        buffer.Varint((ulong)abortCounter);
        return buffer.ToArray();
    }

    /// <summary>Reads the header of a step that is known to be well formed.</summary>
    public static TransactionStep Of(ReadOnlySpan<byte> operation)
    {
        var reader = new ByteReader(operation[1..]);
        TransactionStep step = default;
        step.TryRead((OperationKind)operation[0], ref reader);
        return step;
    }

    /// <summary>Reads the fields after the kind byte; false if they are malformed.</summary>
    public bool TryRead(OperationKind kind, scoped ref ByteReader reader)
    {
        if (!reader.TryVarint(out ulong client) || !reader.TryVarint(out ulong number)) return false;
        Id = new TransactionId(client, number);
        if (!reader.TryBlock(out Key) || Key.IsEmpty) return false;
        if (kind == OperationKind.Forget) return true;
        if (kind == OperationKind.Finish)
        {
            if (!reader.TryBlock(out End) || !reader.TryByte(out byte committed)) return false;
            IsCommitted = committed == 1;
            return committed <= 1 && (End.IsEmpty || Key.SequenceCompareTo(End) < 0);
        }
        // The abort counter must leave room to be incremented.
        if (!reader.TryPositive(out AbortCounter) || AbortCounter == long.MaxValue) return false;
        if (kind == OperationKind.Decide) return reader.TryBlock(out Parts);
        return kind == OperationKind.Resolve
            || (reader.TryPositive(out PatienceMilliseconds) && PatienceMilliseconds <= MaxPatienceMilliseconds);
    }

    private static ByteBuffer Start(
        OperationKind kind, TransactionId id, ReadOnlySpan<byte> key, TransactionContent? part = null)
    {
        int contentBytes = part is null ? 0 : Operation.EstimateBytes(part.Conditions, part.Writes);
        var buffer = ByteBuffer.Scratch(OverheadBytes + key.Length + contentBytes);
        buffer.Byte((byte)kind);
        buffer.Varint(id.Client);
        buffer.Varint(id.Number);
        buffer.Block(key);
        return buffer;
    }
}
