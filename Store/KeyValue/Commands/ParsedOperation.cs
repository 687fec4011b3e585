using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A parsed operation. All spans point into the encoded operation. The rarer kinds are only checked here, and have types
/// of their own: <see cref="ParsedSplit"/>, <see cref="ParsedMerge"/>, <see cref="TransactionStep"/>, <see cref="ReplicaNote"/>
/// and <see cref="RowFill"/>.
/// </summary>
internal ref partial struct ParsedOperation
{
    public OperationKind Kind;
    public ColumnFamily Family;

    /// <summary>The key, or the start of the range.</summary>
    public ReadOnlySpan<byte> Key;

    /// <summary>The end of the range; empty if it is open.</summary>
    public ReadOnlySpan<byte> End;

    /// <summary>Put, Append and Enqueue: the value. CompareAndSet: the replacement.</summary>
    public ReadOnlySpan<byte> Value;
    public bool HasValue;
    public ReadOnlySpan<byte> Expected;
    public bool HasExpected;

    /// <summary>A session's timeout, or the group time of AdvanceTime and Expire.</summary>
    public long Milliseconds;

    /// <summary>How many rows Expire removes at most, or DeleteRange lists.</summary>
    public int MaxRows;

    /// <summary>The base version of a restore.</summary>
    public long BaseVersion;

    public long WriteCount;

    /// <summary>The writes of a batch or transaction, or the rows of a restore.</summary>
    public ReadOnlySpan<byte> EncodedWrites;

    /// <summary>Whether any write is a <see cref="RowPatch"/>.</summary>
    public bool HasPatch;

    /// <summary>Whether any write has a time to live.</summary>
    public bool HasTimeToLive;

    /// <summary>How many writes have a <see cref="Derivation"/>.</summary>
    public int DerivedCount;

    /// <summary>How many of those writes are increments with bounds.</summary>
    public int BoundedCount;

    private ReadOnlySpan<byte> _conditions;
    private StoreLimits _limits;
    private int _contentLevel;

    /// <summary>Parses an operation and checks it against the limits. Never throws.</summary>
    /// <param name="status"><see cref="AnswerStatus.Ok"/>, or the error status for rejecting the operation.</param>
    public static ParsedOperation Parse(ReadOnlySpan<byte> bytes, StoreLimits limits, out AnswerStatus status)
    {
        ParsedOperation operation = default;
        operation._limits = limits;
        var reader = new ByteReader(bytes);
        status = bytes.Length > limits.MaxBatchBytes && !MayExceedBatch(bytes, limits)
            ? AnswerStatus.BatchTooLarge
            : ReadAny(ref reader, limits, ref operation);
        if (status == AnswerStatus.Ok && !reader.IsAtEnd) status = AnswerStatus.Malformed;
        return operation;
    }

    private static bool MayExceedBatch(ReadOnlySpan<byte> bytes, StoreLimits limits) => Operation.KindOf(bytes) switch
    {
        // Only leaders propose these, so the limit for clients' operations does not apply.
        OperationKind.Absorb or OperationKind.Fill => true,
        >= OperationKind.Prepare =>
            bytes.Length - limits.MaxBatchBytes <= limits.MaxKeyBytes + TransactionStep.OverheadBytes,
        _ => false,
    };

    private static AnswerStatus ReadAny(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryByte(out byte kind)) return AnswerStatus.Malformed;
        operation.Kind = (OperationKind)kind;
        return operation.Kind switch
        {
            OperationKind.Put or OperationKind.Append or OperationKind.Delete =>
                ReadKeyAndValue(ref reader, limits, ref operation),
            OperationKind.CompareAndSet => ReadCompareAndSet(ref reader, limits, ref operation),
            OperationKind.Batch => ReadBatch(ref reader, limits, ref operation),
            OperationKind.OpenSession => reader.TryPositive(out operation.Milliseconds) && operation.Milliseconds > 0
                && operation.Milliseconds <= limits.SessionTimeoutMilliseconds ? AnswerStatus.Ok : AnswerStatus.Malformed,
            OperationKind.AdvanceTime => reader.TryPositive(out operation.Milliseconds)
                ? AnswerStatus.Ok
                : AnswerStatus.Malformed,
            OperationKind.Split => default(ParsedSplit).Read(ref reader, limits),
            >= OperationKind.Freeze and <= OperationKind.Thaw => default(ParsedMerge).Read(operation.Kind, ref reader, limits),
            OperationKind.Transaction => ReadTransaction(ref reader, limits, ref operation),
            OperationKind.Note => ReplicaNote.TryRead(ref reader, out _) ? AnswerStatus.Ok : AnswerStatus.Malformed,
            OperationKind.Load or OperationKind.LoadUnlessEnded or OperationKind.RaiseVersions =>
                ReadRestoring(ref reader, limits, ref operation),
            OperationKind.Fill => RowFill.Read(ref reader) is null ? AnswerStatus.Malformed : AnswerStatus.Ok,
            OperationKind.DeleteRange => ReadRange(ref reader, limits, ref operation),
            OperationKind.Enqueue => ReadEnqueue(ref reader, limits, ref operation),
            OperationKind.Yield => AnswerStatus.Ok,
            OperationKind.Expire => ReadExpire(ref reader, ref operation),
            >= OperationKind.Prepare and <= OperationKind.Resolve => ReadStep(ref reader, limits, ref operation),
            _ => AnswerStatus.Malformed,
        };
    }

    /// <summary>The operation's first or only key.</summary>
    public readonly ReadOnlySpan<byte> FirstKey()
    {
        var keys = new OperationKeys(in this);
        keys.MoveNext();
        return keys.Key;
    }

    public static AnswerStatus ReadKey(
        scoped ref ByteReader reader, StoreLimits limits, out ColumnFamily family, out ReadOnlySpan<byte> key)
    {
        key = default;
        bool read = reader.TryByte(out byte number) && number <= (byte)ColumnFamily.Write && reader.TryBlock(out key);
        family = (ColumnFamily)number;
        return !read || key.IsEmpty ? AnswerStatus.Malformed : key.Length > limits.MaxKeyBytes ? AnswerStatus.KeyTooLarge : AnswerStatus.Ok;
    }

    public static AnswerStatus ReadValue(scoped ref ByteReader reader, StoreLimits limits, out ReadOnlySpan<byte> value)
    {
        if (!reader.TryBlock(out value)) return AnswerStatus.Malformed;
        return value.Length > limits.MaxValueBytes ? AnswerStatus.ValueTooLarge : AnswerStatus.Ok;
    }

    /// <summary>Reads a group id other than 0, since the meta group owns no keys.</summary>
    public static bool TryGroup(scoped ref ByteReader reader, out GroupId group)
    {
        bool read = reader.TryVarint(out ulong number) && number is > 0 and <= uint.MaxValue;
        group = new GroupId(read ? (uint)number : 0);
        return read;
    }

    private static AnswerStatus ReadKeyAndValue(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKey(ref reader, limits, out operation.Family, out operation.Key);
        operation.HasValue = operation.Kind != OperationKind.Delete;
        if (status != AnswerStatus.Ok || !operation.HasValue) return status;
        return ReadValue(ref reader, limits, out operation.Value);
    }

    private static AnswerStatus ReadEnqueue(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKeyAndValue(ref reader, limits, ref operation);
        return status == AnswerStatus.Ok && !QueueKeys.IsLast(operation.Key) ? AnswerStatus.Malformed : status;
    }

    private static AnswerStatus ReadCompareAndSet(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKey(ref reader, limits, out operation.Family, out operation.Key);
        if (status != AnswerStatus.Ok) return status;
        if (!reader.TryByte(out byte flags) || flags > (Operation.HasExpected | Operation.HasReplacement))
            return AnswerStatus.Malformed;
        operation.HasExpected = (flags & Operation.HasExpected) != 0;
        operation.HasValue = (flags & Operation.HasReplacement) != 0;
        if (operation.HasExpected) status = ReadValue(ref reader, limits, out operation.Expected);
        if (status != AnswerStatus.Ok || !operation.HasValue) return status;
        return ReadValue(ref reader, limits, out operation.Value);
    }
}
