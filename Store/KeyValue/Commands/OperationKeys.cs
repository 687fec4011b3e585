namespace Orleans.Raft.KeyValue;

/// <summary>Enumerates the keys of a well-formed write, whether it has one key or many. A range counts as its start.</summary>
internal ref struct OperationKeys
{
    private ParsedItems<ParsedCondition> _conditions;
    private ParsedItems<ParsedWrite> _writes;
    private bool _hasOwnKey;

    public OperationKeys(scoped in ParsedOperation operation)
    {
        _conditions = operation.Conditions;
        _writes = operation.Writes;
        _hasOwnKey = operation.Kind != OperationKind.Batch && !Operation.HasContent(operation.Kind);
        Key = operation.Key;
        Family = operation.Family;
    }

    public ReadOnlySpan<byte> Key { get; private set; }

    public ColumnFamily Family { get; private set; }

    /// <summary>Whether the key is the start of a condition's range.</summary>
    public bool IsRange { get; private set; }

    /// <summary>The end of that range; empty if it is open.</summary>
    public readonly ReadOnlySpan<byte> End => _conditions.Current.End;

    /// <summary>Whether a group owns the key, or the whole range.</summary>
    public readonly bool IsWithin(GroupDescriptor group) => IsRange ? group.ContainsRange(Key, End) : group.Contains(Key);

    /// <summary>Goes to the next key; false at the end.</summary>
    public bool MoveNext()
    {
        if (_hasOwnKey)
        {
            _hasOwnKey = false;
            return true;
        }
        if (_conditions.MoveNext())
        {
            ParsedCondition condition = _conditions.Current;
            Key = condition.Key;
            (Family, IsRange) = (condition.Family, condition.IsRange);
            return true;
        }
        if (!_writes.MoveNext()) return false;
        ParsedWrite write = _writes.Current;
        Key = write.Key;
        (Family, IsRange) = (write.Family, false);
        return true;
    }
}
