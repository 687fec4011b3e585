namespace Orleans.Raft.KeyValue;

/// <summary>
/// Iterates over the items of a batch and stops at the first malformed item. The caller decodes each item.
/// </summary>
internal ref struct BatchItems
{
    /// <summary>Positioned at the next item.</summary>
    public ByteReader Bytes;

    private int _left;

    public BatchItems(ReadOnlySpan<byte> batch)
    {
        Bytes = new ByteReader(batch);
        IsMalformed = !BatchPrefix.TryRead(ref Bytes, out int count);
        Count = _left = count;
    }

    /// <summary>The number of items the batch claims to have; 0 if its beginning is malformed.</summary>
    public readonly int Count { get; }

    /// <summary>Whether malformed bytes have been found so far.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>Whether there is an item to read; false at the end and where the bytes are malformed.</summary>
    public bool HasNext()
    {
        if (IsMalformed) return false;
        if (_left == 0)
        {
            IsMalformed = !Bytes.IsAtEnd;
            return false;
        }
        _left--;
        return true;
    }

    /// <summary>Records whether the item could be read, and returns that flag.</summary>
    public bool Read(bool succeeded)
    {
        IsMalformed = !succeeded;
        return succeeded;
    }
}
