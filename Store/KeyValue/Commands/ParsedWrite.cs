namespace Orleans.Raft.KeyValue;

/// <summary>A parsed write of a batch or transaction. The spans point into the encoded operation.</summary>
internal ref struct ParsedWrite : IParsedItem
{
    /// <summary>Put, Delete or Enqueue. A derived write counts as a put.</summary>
    public OperationKind Kind;
    public Derivation Derivation;
    public ColumnFamily Family;

    /// <summary>Whether the value is a <see cref="RowPatch"/>.</summary>
    public bool IsPatch;
    public ReadOnlySpan<byte> Key, Value;

    /// <summary>0 if the row never expires. That of an increment applies only to a new row.</summary>
    public long TimeToLiveMilliseconds;

    /// <summary>What an increment adds.</summary>
    public long Amount;

    /// <summary>Whether the write is an increment whose sum must lie within the two bounds.</summary>
    public bool HasBounds;
    public long Min, Max;

    /// <summary>All bytes of this write.</summary>
    public ReadOnlySpan<byte> Encoded;

    public readonly bool HasValue => Kind != OperationKind.Delete;

    public AnswerStatus Read(scoped ref ByteReader reader, StoreLimits limits)
    {
        ReadOnlySpan<byte> start = reader.Rest;
        if (!reader.TryByte(out byte mark) || !TrySetKind(mark)) return AnswerStatus.Malformed;
        AnswerStatus status = ParsedOperation.ReadKey(ref reader, limits, out Family, out Key);
        if (status == AnswerStatus.Ok && HasValue && Derivation <= Derivation.KeepDeadline)
            status = ParsedOperation.ReadValue(ref reader, limits, out Value);
        if (status == AnswerStatus.Ok && mark is not ((byte)OperationKind.Put or (byte)OperationKind.Delete))
            status = ReadDetails(mark, ref reader, limits);
        Encoded = start[..^reader.Rest.Length];
        return status;
    }

    private bool TrySetKind(byte mark)
    {
        Kind = mark is (byte)OperationKind.Delete or (byte)OperationKind.Enqueue ? (OperationKind)mark : OperationKind.Put;
        if (Kind != OperationKind.Put) return true;
        if (mark is > Operation.Derived and <= Operation.BoundedIncrement)
        {
            HasBounds = mark == Operation.BoundedIncrement;
            Derivation = mark >= Operation.ExpiringIncrement
                ? Derivation.Increment
                : (Derivation)(mark - Operation.Derived);
            return true;
        }
        IsPatch = (mark & Operation.Patched) != 0;
        return (mark & ~Operation.Patched) is (byte)OperationKind.Put or Operation.PutForTime;
    }

    private AnswerStatus ReadDetails(byte mark, scoped ref ByteReader reader, StoreLimits limits)
    {
        if (IsPatch)
        {
            if (!RowPatch.TryRead(Key, Value, out RowPatch patch)) return AnswerStatus.Malformed;
            if (patch.BaseKey.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
            if (patch.Length > limits.MaxValueBytes) return AnswerStatus.ValueTooLarge;
        }
        bool read = Kind != OperationKind.Enqueue || QueueKeys.IsLast(Key);
        if (Derivation == Derivation.Increment)
        {
            read = reader.TryUInt64(out ulong amount);
            Amount = (long)amount;
        }
        if (HasBounds)
        {
            read &= reader.TryUInt64(out ulong min) & reader.TryUInt64(out ulong max);
            (Min, Max) = ((long)min, (long)max);
            read &= Min <= Max;
        }
        if (Derivation == Derivation.Renew || mark == Operation.ExpiringIncrement || HasBounds
            || (mark & ~Operation.Patched) == Operation.PutForTime)
        {
            read &= reader.TryPositive(out TimeToLiveMilliseconds)
                && TimeToLiveMilliseconds <= FoundVersion.MaxMilliseconds
                && (TimeToLiveMilliseconds > 0 || Derivation == Derivation.Renew || HasBounds);
        }
        return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }
}
