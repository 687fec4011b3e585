namespace Orleans.Raft.KeyValue;

/// <summary>Reads a batch of answers. The spans that it returns point into the batch.</summary>
/// <remarks>Throws <see cref="InvalidDataException"/> if the bytes are malformed or have an unknown version.</remarks>
internal ref struct AnswerBatchReader
{
    private ByteReader _reader;
    private int _left;
    private ReadOnlySpan<byte> _content;
    private ulong _number;
    private long _detail;
    private int _rows;

    /// <exception cref="InvalidDataException">The header is malformed or has an unknown version.</exception>
    public AnswerBatchReader(ReadOnlySpan<byte> batch)
    {
        _reader = new ByteReader(batch);
        if (!BatchPrefix.TryRead(ref _reader, out int count)) throw Malformed();
        Count = _left = count;
    }

    /// <summary>Answers in the whole batch.</summary>
    public readonly int Count { get; }

    /// <summary>Answers not yet read.</summary>
    public readonly int Remaining => _left;

    public AnswerStatus Status { get; private set; }

    /// <summary>Whether the answer carries a value; a <see cref="AnswerStatus.Mismatch"/> with a missing key does
    /// not.</summary>
    public bool HasValue { get; private set; }

    /// <summary>The value in a Value, Mismatch or Row answer.</summary>
    public readonly ReadOnlySpan<byte> Value =>
        HasValue ? _content : throw new InvalidOperationException($"This {Status} answer has no value.");

    /// <summary>The new session in a SessionOpened answer.</summary>
    public readonly SessionId Session => Require(AnswerStatus.SessionOpened) ? new SessionId(_number) : default;

    /// <summary>The version in a Committed, Conflict or Row answer, or the abort counter in an Aborted one.</summary>
    internal readonly FoundVersion Version => new((long)_number, _detail);

    /// <summary>The number of rows in a Counted answer.</summary>
    internal readonly long CountedRows => (long)_number;

    /// <summary>In a Counted answer: the key at which to go on; empty if the range has ended.</summary>
    internal readonly ReadOnlySpan<byte> NextKey => _content;

    /// <summary>The group's descriptor in a WrongRange answer. Decoded on every call.</summary>
    public readonly GroupDescriptor Descriptor =>
        Require(AnswerStatus.WrongRange) ? GroupDescriptor.Decode(_content) : throw Malformed();

    /// <summary>In a Page answer: whether the range has more rows.</summary>
    public readonly bool More => Require(AnswerStatus.Page) && _number != 0;

    /// <summary>The rows of a Page answer, in the order of the scan.</summary>
    public readonly PageReader Rows => Require(AnswerStatus.Page) ? new PageReader(_content, _rows) : default;

    /// <summary>Goes to the next answer; false at the end.</summary>
    /// <exception cref="InvalidDataException">The bytes are malformed from here on.</exception>
    public bool MoveNext()
    {
        if (_left == 0)
        {
            if (!_reader.IsAtEnd) throw Malformed();
            return false;
        }
        if (!TryRead()) throw Malformed();
        _left--;
        return true;
    }

    /// <summary>
    /// Copies the next answers into a new batch. This is used to divide the reply to a combined batch among the
    /// original senders. If the whole request was invalid, the reply has only a single
    /// <see cref="AnswerStatus.Malformed"/> answer; the caller must check for that case first.
    /// </summary>
    /// <exception cref="InvalidDataException">Too few answers remain, or the bytes are malformed.</exception>
    public byte[] TakeSlice(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        if (count > _left)
            throw new InvalidDataException($"{count} answers were asked for, but only {_left} are left.");
        ReadOnlySpan<byte> from = _reader.Rest;
        for (int i = 0; i < count; i++) MoveNext();
        ReadOnlySpan<byte> taken = from[..^_reader.Rest.Length];
        byte[] slice = GC.AllocateUninitializedArray<byte>(BatchPrefix.Bytes + taken.Length);
        slice[0] = BatchPrefix.Version;
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32LittleEndian(slice.AsSpan(1), (uint)count);
        taken.CopyTo(slice.AsSpan(BatchPrefix.Bytes));
        return slice;
    }

    private readonly bool Require(AnswerStatus status) =>
        Status == status ? true : throw new InvalidOperationException($"The answer is {Status}, not {status}.");

    private bool TryRead()
    {
        if (!_reader.TryByte(out byte status)) return false;
        Status = (AnswerStatus)status;
        _content = default;
        HasValue = Status is AnswerStatus.Value or AnswerStatus.Row or AnswerStatus.Computed
            or AnswerStatus.OutOfBounds;
        switch (Status)
        {
            case AnswerStatus.Value:
            case AnswerStatus.WrongRange:
                return _reader.TryBlock(out _content);
            case AnswerStatus.Mismatch:
                if (!_reader.TryByte(out byte found) || found > 1) return false;
                HasValue = found == 1;
                return !HasValue || _reader.TryBlock(out _content);
            case AnswerStatus.SessionOpened:
                return _reader.TryVarint(out _number) && _number != SessionId.None.Value;
            case AnswerStatus.Page:
                return TryReadPage();
            case AnswerStatus.Committed or AnswerStatus.Aborted:
                return TryReadVersion();
            case AnswerStatus.Computed:
                return TryReadVersion() && _reader.TryBlock(out _content) && WriteResults.IsWellFormed(_content);
            case AnswerStatus.Conflict:
                return TryReadVersion() && _reader.TryPositive(out _detail) && _detail <= int.MaxValue;
            case AnswerStatus.OutOfBounds:
                return TryReadVersion() && _reader.TryPositive(out _detail) && _detail <= int.MaxValue
                    && _reader.TryBlock(out _content) && _content.Length == WriteResults.BoundedBytes;
            case AnswerStatus.Counted:
                // Without a row before the next key, the caller might ask for the same range for ever.
                return TryReadVersion() && _reader.TryBlock(out _content) && (_content.IsEmpty || _number > 0);
            case AnswerStatus.Row:
                return TryReadVersion() && _reader.TryPositive(out _detail) && _reader.TryBlock(out _content);
            default:
                return AnswerBatchWriter.IsPlain(Status);
        }
    }

    private bool TryReadVersion()
    {
        _detail = 0;
        return _reader.TryVarint(out _number) && _number <= long.MaxValue;
    }

    private bool TryReadPage()
    {
        if (!_reader.TryByte(out byte more) || more > 1) return false;
        if (!_reader.TryUInt32(out uint rows) || !_reader.TryUInt32(out uint length)) return false;
        if (!_reader.TryBytes(length, out _content) || rows > length) return false;
        // Reject an empty page that claims to have more rows: the caller would request the same page for ever.
        if (more == 1 && rows == 0) return false;
        _number = more;
        _rows = (int)rows;
        return true;
    }

    internal static InvalidDataException Malformed() => new(
        "The bytes are not a batch of answers that this version can read. "
        + "The sender may run a newer version: upgrade this program.");
}

/// <summary>Reads the rows of one page.</summary>
internal ref struct PageReader
{
    private ByteReader _reader;
    private int _left;

    internal PageReader(ReadOnlySpan<byte> rows, int count)
    {
        _reader = new ByteReader(rows);
        Count = _left = count;
    }

    /// <summary>Rows in the whole page.</summary>
    public readonly int Count { get; }

    public ReadOnlySpan<byte> Key { get; private set; }

    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>Goes to the next row; false at the end.</summary>
    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public bool MoveNext()
    {
        if (_left == 0)
        {
            if (!_reader.IsAtEnd) throw AnswerBatchReader.Malformed();
            return false;
        }
        if (!_reader.TryBlock(out ReadOnlySpan<byte> key) || !_reader.TryBlock(out ReadOnlySpan<byte> value))
            throw AnswerBatchReader.Malformed();
        _left--;
        Key = key;
        Value = value;
        return true;
    }
}
