namespace Orleans.Raft.KeyValue;

/// <content>Transactions, and the expiry of rows.</content>
internal static partial class Operation
{
    /// <summary>Marks a condition on a key's version, which is 0 if the key must be missing.</summary>
    internal const byte HasVersion = 1;

    /// <summary>Marks a condition on a key's value.</summary>
    internal const byte HasValue = 2;

    /// <summary>Marks a condition on the keys and versions of a range.</summary>
    internal const byte HasRange = 3;

    /// <summary>This plus a <see cref="Derivation"/> marks a write that depends on its row.</summary>
    internal const byte Derived = 0x20;

    /// <summary>Marks an increment that gives a new row a time to live.</summary>
    internal const byte ExpiringIncrement = Derived + 4;

    /// <summary>
    /// Marks an increment whose amount is followed by its minimum, its maximum, and the time to live of a new row or 0.
    /// </summary>
    internal const byte BoundedIncrement = Derived + 5;

    /// <summary>Marks a put with a time to live inside a transaction.</summary>
    internal const byte PutForTime = 0x80 | (byte)OperationKind.Put;

    /// <summary>Is added to the mark of a put, with or without a time to live, whose value is a <see cref="RowPatch"/>.</summary>
    internal const byte Patched = 0x40;

    /// <summary>
    /// Encodes a transaction. All conditions are checked first. If they hold, the writes are applied atomically and in
    /// order.
    /// </summary>
    /// <exception cref="ArgumentException">There is neither a condition nor a write.</exception>
    public static byte[] Transaction(
        IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes)
    {
        ArgumentNullException.ThrowIfNull(conditions);
        ArgumentNullException.ThrowIfNull(writes);
        if (conditions.Count + writes.Count == 0)
            throw new ArgumentException("A transaction needs at least one condition or write.", nameof(writes));
        var buffer = ByteBuffer.Scratch(EstimateBytes(conditions, writes));
        buffer.Byte((byte)OperationKind.Transaction);
        WriteContent(buffer, conditions, writes);
        return buffer.ToArray();
    }

    /// <summary>The bytes of a transaction with one write and no condition.</summary>
    internal static byte[] OneWrite(in WriteOperation write)
    {
        var buffer = ByteBuffer.Scratch(write.Key.Length + (write.Value?.Length ?? 0) + 40);
        buffer.Bytes([(byte)OperationKind.Transaction, 0, 1]);
        Write(buffer, write);
        return buffer.ToArray();
    }

    /// <summary>The bytes of a <see cref="Transaction"/> with two conditions and one write.</summary>
    internal static byte[] GuardedPut(in TransactionCondition first, in TransactionCondition second, in WriteOperation put)
    {
        var buffer = ByteBuffer.Scratch(first.Key.Length + second.Key.Length + put.Key.Length + put.Value!.Value.Length + 80);
        buffer.Byte((byte)OperationKind.Transaction);
        buffer.Varint(2);
        Write(buffer, first);
        Write(buffer, second);
        buffer.Varint(1);
        Write(buffer, put);
        return buffer.ToArray();
    }

    /// <summary>The <see cref="FeatureLevel"/> that a derived write needs; 0 for other writes.</summary>
    internal static int LevelOf(Derivation derivation, bool hasTimeToLive) => derivation switch
    {
        Derivation.None => 0,
        Derivation.Increment when hasTimeToLive => FeatureLevel.ExpiringIncrements,
        _ => FeatureLevel.Release060,
    };

    internal static int EstimateBytes(
        IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes)
    {
        // Besides its key and value, a condition or write has at most two bytes and three varints. Usually at most one
        // varint is long.
        const int PartBytes = 20;
        long length = PartBytes * (1L + conditions.Count + writes.Count);
        for (int i = 0; i < conditions.Count; i++) length += conditions[i].Key.Length + conditions[i].Value.Length;
        for (int i = 0; i < writes.Count; i++) length += writes[i].Key.Length + (writes[i].Value?.Length ?? 0);
        return (int)Math.Min(length, Array.MaxLength);
    }

    internal static void WriteContent(
        ByteBuffer buffer, IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes)
    {
        buffer.Varint((ulong)conditions.Count);
        for (int i = 0; i < conditions.Count; i++) Write(buffer, conditions[i]);
        buffer.Varint((ulong)writes.Count);
        for (int i = 0; i < writes.Count; i++) Write(buffer, writes[i]);
    }

    /// <summary>Removes rows whose deadline is at or before the given time, in order of family and key.</summary>
    /// <param name="groupTimeMilliseconds">The group's time advances to this value; it never moves back.</param>
    /// <param name="most">The maximum number of rows to remove.</param>
    public static byte[] Expire(long groupTimeMilliseconds, int most)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(groupTimeMilliseconds);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(most);
        ByteBuffer buffer = Start(OperationKind.Expire);
        buffer.Varint((ulong)groupTimeMilliseconds);
        buffer.Varint((ulong)most);
        return buffer.ToArray();
    }

    private static void Write(ByteBuffer buffer, in TransactionCondition condition)
    {
        buffer.Byte(condition.Range is not null ? HasRange : condition.Version is null ? HasValue : HasVersion);
        buffer.Byte((byte)condition.Family);
        buffer.Block(condition.Key.Span);
        if (condition.Range is { } range)
        {
            buffer.Block(range.End.Span);
            buffer.Varint((ulong)range.Count);
            buffer.Bytes(range.Digest.Span);
        }
        else if (condition.Version is { } version) buffer.Varint((ulong)version);
        else buffer.Block(condition.Value.Span);
    }

    private static void Write(ByteBuffer buffer, in WriteOperation write)
    {
        TimeSpan? timeToLive = write.Value is null ? null : write.TimeToLive;
        buffer.Byte(write.Value is null ? (byte)OperationKind.Delete
            : write.Bounds is not null ? BoundedIncrement
            : write.Derivation == Derivation.Increment && timeToLive is not null ? ExpiringIncrement
            : write.Derivation != Derivation.None ? (byte)(Derived + (byte)write.Derivation)
            : write.Enqueues ? (byte)OperationKind.Enqueue
            : (byte)((timeToLive is null ? (byte)OperationKind.Put : PutForTime) | (write.IsPatch ? Patched : 0)));
        buffer.Byte((byte)write.Family);
        buffer.Block(write.Key.Span);
        if (write.Derivation == Derivation.Increment) buffer.UInt64((ulong)write.Amount);
        else if (write.Derivation == Derivation.Renew) timeToLive ??= TimeSpan.Zero;
        else if (write.Value is { } value) buffer.Block(value.Span);
        if (write.Bounds is { } bounds)
        {
            buffer.UInt64((ulong)bounds.Min);
            buffer.UInt64((ulong)bounds.Max);
            timeToLive ??= TimeSpan.Zero;
        }
        // Round up to whole milliseconds, so that no row expires early.
        if (timeToLive is { } time) buffer.Varint((ulong)Math.Ceiling(time.TotalMilliseconds));
    }
}
