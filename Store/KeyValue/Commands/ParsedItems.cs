namespace Orleans.Raft.KeyValue;

/// <summary>A condition or a write of a transaction.</summary>
internal interface IParsedItem
{
    /// <summary>Reads the next item into a default instance, and checks it against the limits.</summary>
    AnswerStatus Read(scoped ref ByteReader reader, StoreLimits limits);
}

/// <summary>Enumerates conditions or writes that are known to be well formed.</summary>
internal ref struct ParsedItems<T>(ReadOnlySpan<byte> bytes, StoreLimits limits) where T : struct, IParsedItem, allows ref struct
{
    private ByteReader _reader = new(bytes);
    private T _current;

    public readonly T Current => _current;

    public readonly bool IsAtLast => _reader.IsAtEnd;

    public readonly ParsedItems<T> GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_reader.IsAtEnd) return false;
        _current = default;
        return _current.Read(ref _reader, limits) == AnswerStatus.Ok;
    }
}
