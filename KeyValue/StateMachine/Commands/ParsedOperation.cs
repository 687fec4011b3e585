using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A parsed operation. All spans point into the encoded operation.</summary>
internal ref partial struct ParsedOperation
{
    /// <summary>The maximum number of replicas in a split.</summary>
    private const int MaxReplicas = 64;

    public OperationKind Kind;
    public ColumnFamily Family;
    public ReadOnlySpan<byte> Key;

    /// <summary>Put and Append: the value. CompareAndSet: the replacement.</summary>
    public ReadOnlySpan<byte> Value;
    public bool HasValue;

    /// <summary>Whether the value of this write, or of any write of this transaction, is a <see cref="RowPatch"/>.</summary>
    public bool HasPatch;

    /// <summary>Whether any write of this transaction has a time to live.</summary>
    public bool HasTimeToLive;
    public ReadOnlySpan<byte> Expected;
    public bool HasExpected;

    /// <summary>
    /// OpenSession: the timeout. AdvanceTime and Expire: the time. Batch and Transaction: the number of writes. Split:
    /// the number of replicas.
    /// </summary>
    public long Number;

    /// <summary>The writes of a Batch or Transaction, already checked; read them with <see cref="TryReadWrite"/> or
    /// <see cref="TryReadTransactionWrite"/>.</summary>
    public ReadOnlySpan<byte> Writes;

    /// <summary>A transaction's conditions, already checked; read them with <see cref="TryReadCondition"/>.</summary>
    public ReadOnlySpan<byte> Conditions;
    public long ConditionCount;

    /// <summary>Split and Freeze: the version that the group must have. Absorb: the source's version.</summary>
    public (ulong Range, ulong Config) Versions;

    /// <summary>
    /// Freeze: the target. Absorb: the source. Split: the new group, whose distinct, non-zero replica ids are varints
    /// in <see cref="Replicas"/>.
    /// </summary>
    public GroupId Group;
    public ReadOnlySpan<byte> Replicas;

    /// <summary>The merge that a merge step belongs to; never 0.</summary>
    public MergeId Merge;

    /// <summary>
    /// Absorb: this field and the following ones hold the source's range, and the length and checksum of its whole
    /// content. <see cref="Value"/> holds the chunk, and <see cref="Number"/> is the chunk's offset in the content.
    /// </summary>
    public ReadOnlySpan<byte> Start;
    public ReadOnlySpan<byte> End;
    /// <remarks>Expire uses the bytes for the maximum number of rows.</remarks>
    public (long Bytes, uint Checksum) Total;

    /// <summary>Parses an operation and checks it against the limits. Never throws.</summary>
    /// <param name="status"><see cref="AnswerStatus.Ok"/>, or the error status for rejecting the operation.</param>
    public static ParsedOperation Parse(ReadOnlySpan<byte> bytes, StoreLimits limits, out AnswerStatus status)
    {
        ParsedOperation operation = default;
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
            OperationKind.OpenSession => reader.TryPositive(out operation.Number) && operation.Number > 0
                && operation.Number <= limits.SessionTimeoutMilliseconds ? AnswerStatus.Ok : AnswerStatus.Malformed,
            OperationKind.AdvanceTime => reader.TryPositive(out operation.Number)
                ? AnswerStatus.Ok
                : AnswerStatus.Malformed,
            OperationKind.Split => ReadSplit(ref reader, limits, ref operation),
            OperationKind.Freeze => ReadFreeze(ref reader, ref operation),
            OperationKind.Absorb => ReadAbsorb(ref reader, limits, ref operation),
            OperationKind.TakeOver or OperationKind.Abandon or OperationKind.Thaw =>
                ReadMerge(ref reader, ref operation),
            OperationKind.Transaction => ReadTransaction(ref reader, limits, ref operation),
            OperationKind.Note => ReplicaNote.TryRead(ref reader, out _) ? AnswerStatus.Ok : AnswerStatus.Malformed,
            OperationKind.Load or OperationKind.LoadUnlessEnded or OperationKind.RaiseVersions =>
                ReadRestoring(ref reader, limits, ref operation),
            OperationKind.Fill => RowFill.Read(ref reader) is null ? AnswerStatus.Malformed : AnswerStatus.Ok,
            OperationKind.DeleteRange => ReadRange(ref reader, limits, ref operation),
            OperationKind.Enqueue => ReadEnqueue(ref reader, limits, ref operation),
            OperationKind.Expire => ReadExpire(ref reader, ref operation),
            >= OperationKind.Prepare and <= OperationKind.Resolve => ReadStep(ref reader, limits, ref operation),
            _ => AnswerStatus.Malformed,
        };
    }

    /// <summary>The operation's first or only key.</summary>
    public readonly ReadOnlySpan<byte> FirstKey(StoreLimits limits)
    {
        var keys = new OperationKeys(in this, limits);
        keys.MoveNext();
        return keys.Key;
    }

    /// <summary>Reads one Put or Delete of a batch.</summary>
    public static AnswerStatus TryReadWrite(ref ByteReader reader, StoreLimits limits, ref ParsedOperation write)
    {
        if (!reader.TryByte(out byte kind)) return AnswerStatus.Malformed;
        write.Kind = (OperationKind)kind;
        return write.Kind is OperationKind.Put or OperationKind.Delete
            ? ReadKeyAndValue(ref reader, limits, ref write)
            : AnswerStatus.Malformed;
    }

    private static AnswerStatus ReadKeyAndValue(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKey(ref reader, limits, ref operation);
        operation.HasValue = operation.Kind != OperationKind.Delete;
        if (status != AnswerStatus.Ok || !operation.HasValue) return status;
        return ReadValue(ref reader, limits, ref operation.Value);
    }

    private static AnswerStatus ReadEnqueue(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKeyAndValue(ref reader, limits, ref operation);
        return status == AnswerStatus.Ok && !QueueKeys.IsLast(operation.Key) ? AnswerStatus.Malformed : status;
    }

    private static AnswerStatus ReadKey(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryByte(out byte family) || family > (byte)ColumnFamily.Write) return AnswerStatus.Malformed;
        operation.Family = (ColumnFamily)family;
        if (!reader.TryBlock(out operation.Key) || operation.Key.IsEmpty) return AnswerStatus.Malformed;
        return operation.Key.Length > limits.MaxKeyBytes ? AnswerStatus.KeyTooLarge : AnswerStatus.Ok;
    }

    private static AnswerStatus ReadValue(ref ByteReader reader, StoreLimits limits, ref ReadOnlySpan<byte> value)
    {
        if (!reader.TryBlock(out value)) return AnswerStatus.Malformed;
        return value.Length > limits.MaxValueBytes ? AnswerStatus.ValueTooLarge : AnswerStatus.Ok;
    }

    private static AnswerStatus ReadCompareAndSet(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        AnswerStatus status = ReadKey(ref reader, limits, ref operation);
        if (status != AnswerStatus.Ok) return status;
        if (!reader.TryByte(out byte flags) || flags > (Operation.HasExpected | Operation.HasReplacement))
            return AnswerStatus.Malformed;
        operation.HasExpected = (flags & Operation.HasExpected) != 0;
        operation.HasValue = (flags & Operation.HasReplacement) != 0;
        if (operation.HasExpected) status = ReadValue(ref reader, limits, ref operation.Expected);
        if (status != AnswerStatus.Ok || !operation.HasValue) return status;
        return ReadValue(ref reader, limits, ref operation.Value);
    }

    private static AnswerStatus ReadBatch(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryPositive(out operation.Number) || operation.Number == 0) return AnswerStatus.Malformed;
        operation.Writes = reader.Rest;
        ParsedOperation write = default;
        for (long i = 0; i < operation.Number; i++)
        {
            AnswerStatus status = TryReadWrite(ref reader, limits, ref write);
            if (status != AnswerStatus.Ok) return status;
        }
        return AnswerStatus.Ok;
    }

    private static AnswerStatus ReadSplit(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        bool read = reader.TryVarint(out operation.Versions.Range) && reader.TryVarint(out operation.Versions.Config);
        read = read && reader.TryBlock(out operation.Key) && !operation.Key.IsEmpty;
        if (!read) return AnswerStatus.Malformed;
        if (operation.Key.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
        read = TryGroup(ref reader, out operation.Group) && reader.TryPositive(out operation.Number)
            && operation.Number is > 0 and <= MaxReplicas;
        if (!read) return AnswerStatus.Malformed;
        operation.Replicas = reader.Rest;
        Span<ulong> ids = stackalloc ulong[MaxReplicas];
        for (int i = 0; i < operation.Number; i++)
        {
            if (!reader.TryVarint(out ids[i]) || ids[i] == 0 || ids[..i].Contains(ids[i]))
                return AnswerStatus.Malformed;
        }
        return AnswerStatus.Ok;
    }
}
