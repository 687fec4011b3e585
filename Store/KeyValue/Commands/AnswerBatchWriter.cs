namespace Orleans.Raft.KeyValue;

/// <summary>Writes the answers of a batch, in the order of its commands or reads. Reusable.</summary>
internal sealed class AnswerBatchWriter
{
    private static AnswerBatchWriter? s_spare;

    private readonly ByteBuffer _buffer = new();
    private int _page = -1;
    private int _pageRows;

    public AnswerBatchWriter() => Reset();

    /// <summary>Answers so far.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes so far.</summary>
    public int Length => _buffer.Length;

    /// <summary>
    /// Returns an empty writer for use until <see cref="Return"/>. The process keeps one for all groups, because with
    /// one of its own each group would keep the memory of its largest reply.
    /// </summary>
    public static AnswerBatchWriter Rent() => Interlocked.Exchange(ref s_spare, null) ?? new AnswerBatchWriter();

    /// <summary>Copies the batch into a new array, and ends this writer's use.</summary>
    public byte[] Return()
    {
        byte[] batch = ToArray();
        Reset();
        Volatile.Write(ref s_spare, this);
        return batch;
    }

    /// <summary>Starts an empty batch.</summary>
    public void Reset()
    {
        BatchPrefix.Start(_buffer);
        Count = 0;
        _page = -1;
    }

    /// <summary>Adds an answer that consists only of a status.</summary>
    /// <exception cref="ArgumentException">Answers with this status need a payload.</exception>
    public void Add(AnswerStatus status)
    {
        if (!IsPlain(status))
            throw new ArgumentException($"An answer with status {status} needs a payload.", nameof(status));
        _buffer.Byte((byte)status);
        Count++;
    }

    public void AddValue(ReadOnlySpan<byte> value)
    {
        _buffer.Byte((byte)AnswerStatus.Value);
        _buffer.Block(value);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.Mismatch"/>.</summary>
    /// <param name="current">The value found; null if the key is missing.</param>
    public void AddMismatch(byte[]? current)
    {
        _buffer.Byte((byte)AnswerStatus.Mismatch);
        _buffer.Byte(current is null ? (byte)0 : (byte)1);
        if (current is not null) _buffer.Block(current);
        Count++;
    }

    public void AddSessionOpened(SessionId session)
    {
        _buffer.Byte((byte)AnswerStatus.SessionOpened);
        _buffer.Varint(session.Value);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.WrongRange"/>.</summary>
    /// <param name="encodedDescriptor">What <see cref="GroupDescriptor.Encode"/> returned.</param>
    public void AddWrongRange(ReadOnlySpan<byte> encodedDescriptor)
    {
        _buffer.Byte((byte)AnswerStatus.WrongRange);
        _buffer.Block(encodedDescriptor);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.Committed"/> or, with <see cref="WriteResults"/>, <see cref="AnswerStatus.Computed"/>.</summary>
    internal void AddCommitted(FoundVersion made, ReadOnlySpan<byte> results = default)
    {
        _buffer.Byte((byte)(results.IsEmpty ? AnswerStatus.Committed : AnswerStatus.Computed));
        _buffer.Varint((ulong)made.Version);
        if (!results.IsEmpty) _buffer.Block(results);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.Aborted"/>.</summary>
    internal void AddAborted(long abortCounter)
    {
        _buffer.Byte((byte)AnswerStatus.Aborted);
        _buffer.Varint((ulong)abortCounter);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.Counted"/>.</summary>
    /// <param name="next">Empty if the range has ended.</param>
    internal void AddCounted(long rows, ReadOnlySpan<byte> next)
    {
        _buffer.Byte((byte)AnswerStatus.Counted);
        _buffer.Varint((ulong)rows);
        _buffer.Block(next);
        Count++;
    }

    /// <summary>Adds <see cref="AnswerStatus.Conflict"/>, or <see cref="AnswerStatus.OutOfBounds"/>.</summary>
    /// <param name="counter">The <see cref="WriteResults"/> of an increment that would pass its bounds.</param>
    internal void AddConflict(FoundVersion found, ReadOnlySpan<byte> counter = default)
    {
        _buffer.Byte((byte)(counter.IsEmpty ? AnswerStatus.Conflict : AnswerStatus.OutOfBounds));
        Add(found);
        if (!counter.IsEmpty) _buffer.Block(counter);
    }

    /// <summary>Adds <see cref="AnswerStatus.Row"/>.</summary>
    internal void AddRow(FoundVersion found, ReadOnlySpan<byte> value)
    {
        _buffer.Byte((byte)AnswerStatus.Row);
        Add(found);
        _buffer.Block(value);
    }

    /// <summary>Adds all answers of another batch.</summary>
    /// <exception cref="ArgumentException">The batch's header is invalid; nothing was added.</exception>
    public void AddAll(ReadOnlySpan<byte> otherBatch) => Count += BatchPrefix.AppendItems(_buffer, otherBatch);

    /// <summary>Copies the batch into a new array.</summary>
    public byte[] ToArray()
    {
        BatchPrefix.SetCount(_buffer, Count);
        return _buffer.ToArray();
    }

    internal void BeginPage()
    {
        _buffer.Byte((byte)AnswerStatus.Page);
        _page = _buffer.Length;
        _pageRows = 0;
        _buffer.Byte(0);
        _buffer.UInt32(0);
        _buffer.UInt32(0);
    }

    /// <summary>Adds a row if it fits into the page. The first row of a page is always added.</summary>
    internal bool TryAddRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, ulong? version = null)
    {
        int valueBytes = value.Length + (version is null ? 0 : sizeof(ulong));
        long row = (long)ByteBuffer.VarintLength((ulong)key.Length) + key.Length
            + ByteBuffer.VarintLength((ulong)valueBytes) + valueBytes;
        if (_pageRows > 0 && PageBytes + row > maxBytes) return false;
        _buffer.Block(key);
        _buffer.Varint((ulong)valueBytes);
        _buffer.Bytes(value);
        if (version is { } number) _buffer.UInt64(number);
        _pageRows++;
        return true;
    }

    internal int PageRows => _pageRows;

    internal void EndPage(bool more)
    {
        _buffer.PatchByte(_page, more ? (byte)1 : (byte)0);
        _buffer.PatchUInt32(_page + 1, (uint)_pageRows);
        _buffer.PatchUInt32(_page + 5, (uint)PageBytes);
        Count++;
    }

    private void Add(FoundVersion found)
    {
        _buffer.Varint((ulong)found.Version);
        _buffer.Varint((ulong)found.Detail);
        Count++;
    }

    private int PageBytes => _buffer.Length - _page - 9;

    internal static bool IsPlain(AnswerStatus status) => status is AnswerStatus.Ok or AnswerStatus.NotFound
        or AnswerStatus.NotANumber or AnswerStatus.Overflow
        or (>= AnswerStatus.SessionExpired and <= AnswerStatus.Refused and not AnswerStatus.WrongRange);
}
