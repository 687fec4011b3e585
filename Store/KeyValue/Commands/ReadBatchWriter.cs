namespace Orleans.Raft.KeyValue;

/// <summary>Writes a batch of reads: gets and scans. Reusable.</summary>
internal sealed class ReadBatchWriter
{
    [ThreadStatic]
    private static ReadBatchWriter? t_single;

    internal const byte Get = 1;
    internal const byte Scan = 2;
    internal const byte Row = 3;
    internal const byte Reverse = 1;

    // These flags of a scan need FeatureLevel.Ranges. A count has no other flag.
    internal const byte KeysOnly = 2;
    internal const byte CountOnly = 4;

    // Each value of the page is followed by its row's version, in eight bytes. It goes only with Reverse.
    internal const byte WithVersions = 8;

    private readonly ByteBuffer _buffer = new();

    public ReadBatchWriter() => Reset();

    /// <summary>Reads so far.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes so far.</summary>
    public int Length => _buffer.Length;

    /// <summary>Starts an empty batch.</summary>
    public void Reset()
    {
        BatchPrefix.Start(_buffer);
        Count = 0;
    }

    /// <summary>Answered by <see cref="AnswerStatus.Value"/> or <see cref="AnswerStatus.NotFound"/>.</summary>
    public void AddGet(ColumnFamily family, ReadOnlySpan<byte> key) => AddKey(Get, family, key);

    /// <summary>
    /// Like <see cref="AddGet"/>, but the answer is <see cref="AnswerStatus.Row"/>, which includes the version. The
    /// group must have reached <see cref="FeatureLevel.Versions"/>.
    /// </summary>
    internal void AddRow(ColumnFamily family, ReadOnlySpan<byte> key) => AddKey(Row, family, key);

    private void AddKey(byte kind, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        _buffer.Byte(kind);
        _buffer.Byte((byte)family);
        _buffer.Block(key);
        Count++;
    }

    /// <summary>
    /// Adds a scan, which is answered by <see cref="AnswerStatus.Page"/>. The group must own the whole range. To get
    /// the next page, use the last returned key plus a zero byte as the start. In a reverse scan, use the last returned
    /// key as the end.
    /// </summary>
    /// <param name="start">Inclusive. It may be empty (unbounded) only if the group has no lower bound.</param>
    /// <param name="end">Exclusive. It may be empty (unbounded) only if the group has no upper bound.</param>
    /// <param name="limit">The maximum number of rows; 0 for as many as fit into a page.</param>
    /// <param name="reverse">From the end downwards.</param>
    /// <param name="maxBytes">
    /// The maximum total size of the rows; a single larger row is still returned. It is capped at
    /// <see cref="StoreLimits.ScanPageBytes"/>. Pass 0 to use that limit.
    /// </param>
    public void AddScan(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, int limit, bool reverse,
        int maxBytes = 0) => AddRange(family, start, end, limit, reverse ? Reverse : (byte)0, maxBytes);

    /// <summary>Like <see cref="AddScan"/>. A page counts its rows' values, even if it leaves them out.</summary>
    internal void AddRange(
        ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, int limit, byte flags, int maxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        ArgumentOutOfRangeException.ThrowIfNegative(maxBytes);
        _buffer.Byte(Scan);
        _buffer.Byte((byte)family);
        _buffer.Block(start);
        _buffer.Block(end);
        _buffer.Varint((ulong)limit);
        _buffer.Byte(flags);
        _buffer.Varint((ulong)maxBytes);
        Count++;
    }

    /// <summary>Adds all reads of another batch, one that <see cref="ReadBatchReader.IsWellFormed"/>
    /// accepted.</summary>
    /// <exception cref="ArgumentException">The batch's header is invalid; nothing was added.</exception>
    public void AddAll(ReadOnlySpan<byte> otherBatch) => Count += BatchPrefix.AppendItems(_buffer, otherBatch);

    /// <summary>Copies the batch into a new array.</summary>
    public byte[] ToArray()
    {
        BatchPrefix.SetCount(_buffer, Count);
        return _buffer.ToArray();
    }

    /// <summary>Encodes a batch of one get, reusing this thread's writer.</summary>
    internal static byte[] OneGet(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        ReadBatchWriter writer = t_single ??= new ReadBatchWriter();
        writer.Reset();
        writer.AddGet(family, key);
        return writer.ToArray();
    }
}
