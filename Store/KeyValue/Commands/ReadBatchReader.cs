using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Reads a batch of reads. Never throws: malformed bytes end the reading and set <see cref="IsMalformed"/>.
/// </summary>
internal ref struct ReadBatchReader
{
    private BatchItems _items;

    public ReadBatchReader(ReadOnlySpan<byte> batch) => _items = new BatchItems(batch);

    /// <summary>The number of reads the batch claims to have; 0 if its beginning is malformed.</summary>
    public readonly int Count => _items.Count;

    /// <summary>Whether malformed bytes have been found so far.</summary>
    public readonly bool IsMalformed => _items.IsMalformed;

    public bool IsScan { get; private set; }

    /// <summary>Whether a get also asks for the version.</summary>
    internal bool WantsVersion { get; private set; }

    public ColumnFamily Family { get; private set; }

    /// <summary>The key of a get.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>The inclusive start of a scan; empty if it is unbounded.</summary>
    public ReadOnlySpan<byte> Start { get; private set; }

    /// <summary>The exclusive end of a scan; empty if it is unbounded.</summary>
    public ReadOnlySpan<byte> End { get; private set; }

    /// <summary>A scan's maximum number of rows; 0 for no limit.</summary>
    public int Limit { get; private set; }

    public bool IsReverse { get; private set; }

    /// <summary>Whether a scan leaves out the values.</summary>
    internal bool IsKeysOnly { get; private set; }

    /// <summary>Whether a scan adds the version to each value.</summary>
    internal bool HasVersions { get; private set; }

    /// <summary>Whether a scan is answered by <see cref="AnswerStatus.Counted"/> instead of its rows.</summary>
    internal bool IsCount { get; private set; }

    /// <summary>A scan's maximum bytes per page; 0 for the store's page size.</summary>
    public int MaxBytes { get; private set; }

    /// <summary>Goes to the next read; false at the end and where the bytes are malformed.</summary>
    public bool MoveNext() => _items.HasNext() && _items.Read(TryRead());

    /// <summary>Checks all that can be checked without the group's state.</summary>
    /// <param name="count">The number of reads; 0 if malformed.</param>
    /// <param name="problem">A description of the error; null if there is none.</param>
    public static bool IsWellFormed(
        ReadOnlySpan<byte> batch, StoreLimits limits, out int count, [NotNullWhen(false)] out string? problem)
    {
        ArgumentNullException.ThrowIfNull(limits);
        var reader = new ReadBatchReader(batch);
        count = 0;
        problem = null;
        for (int i = 0; problem is null && reader.MoveNext(); i++)
        {
            if (reader.Check(limits) != AnswerStatus.Ok)
                problem = $"Read {i}: a key is larger than {limits.MaxKeyBytes} bytes.";
        }
        if (problem is null && reader.IsMalformed) problem = "The bytes are not a batch of reads of this version.";
        if (problem is not null) return false;
        count = reader.Count;
        return true;
    }

    /// <summary>Checks the present read against the limits. A bound of a scan may be one byte longer than a
    /// key.</summary>
    internal readonly AnswerStatus Check(StoreLimits limits) =>
        Key.Length > limits.MaxKeyBytes || Start.Length > limits.MaxKeyBytes + 1 || End.Length > limits.MaxKeyBytes + 1
            ? AnswerStatus.KeyTooLarge
            : AnswerStatus.Ok;

    private bool TryRead()
    {
        if (!_items.Bytes.TryByte(out byte kind) || kind is < ReadBatchWriter.Get or > ReadBatchWriter.Row)
            return false;
        if (!_items.Bytes.TryByte(out byte family) || family > (byte)ColumnFamily.Write) return false;
        IsScan = kind == ReadBatchWriter.Scan;
        WantsVersion = kind == ReadBatchWriter.Row;
        Family = (ColumnFamily)family;
        return IsScan ? TryReadScan() : TryReadGet();
    }

    private bool TryReadGet()
    {
        Start = End = default;
        IsKeysOnly = IsCount = HasVersions = false;
        bool read = _items.Bytes.TryBlock(out ReadOnlySpan<byte> key) && !key.IsEmpty;
        Key = key;
        return read;
    }

    private bool TryReadScan()
    {
        Key = default;
        bool read =
            _items.Bytes.TryBlock(out ReadOnlySpan<byte> start) & _items.Bytes.TryBlock(out ReadOnlySpan<byte> end);
        read &= _items.Bytes.TryPositive(out long limit) && limit <= int.MaxValue;
        read &= _items.Bytes.TryByte(out byte flags)
            && (flags <= ReadBatchWriter.CountOnly
            || (flags & ~ReadBatchWriter.Reverse) == ReadBatchWriter.WithVersions);
        read &= _items.Bytes.TryPositive(out long maxBytes) && maxBytes <= int.MaxValue;
        if (!read) return false;
        Start = start;
        End = end;
        Limit = (int)limit;
        IsReverse = (flags & ReadBatchWriter.Reverse) != 0;
        IsKeysOnly = (flags & ReadBatchWriter.KeysOnly) != 0;
        HasVersions = (flags & ReadBatchWriter.WithVersions) != 0;
        IsCount = flags == ReadBatchWriter.CountOnly;
        MaxBytes = (int)maxBytes;
        return true;
    }
}
