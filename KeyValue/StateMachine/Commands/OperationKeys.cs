namespace Orleans.Raft.KeyValue;

/// <summary>Enumerates the keys of a well-formed write, whether it has one key or many.</summary>
internal ref struct OperationKeys
{
    private readonly StoreLimits _limits;
    private ParsedOperation _operation;
    private ParsedOperation _part;
    private ByteReader _reader;
    private long _conditionsLeft;
    private long _writesLeft;

    public OperationKeys(scoped in ParsedOperation operation, StoreLimits limits)
    {
        _limits = limits;
        _operation = operation;
        _part = operation;
        bool isTransaction = Operation.HasContent(operation.Kind);
        _conditionsLeft = isTransaction ? operation.ConditionCount : 0;
        _writesLeft = isTransaction || operation.Kind == OperationKind.Batch ? operation.Number : 1;
        _reader = new ByteReader(_conditionsLeft > 0 ? operation.Conditions : operation.Writes);
    }

    public readonly ReadOnlySpan<byte> Key => _part.Key;

    public readonly ColumnFamily Family => _part.Family;

    /// <summary>Goes to the next key; false at the end.</summary>
    public bool MoveNext()
    {
        if (_conditionsLeft > 0)
        {
            ParsedOperation.TryReadCondition(ref _reader, _limits, ref _part);
            if (--_conditionsLeft == 0) _reader = new ByteReader(_operation.Writes);
            return true;
        }
        if (_writesLeft == 0) return false;
        _writesLeft--;
        if (_operation.Kind == OperationKind.Batch) ParsedOperation.TryReadWrite(ref _reader, _limits, ref _part);
        else if (Operation.HasContent(_operation.Kind))
            ParsedOperation.TryReadTransactionWrite(ref _reader, _limits, ref _part);
        return true;
    }
}
