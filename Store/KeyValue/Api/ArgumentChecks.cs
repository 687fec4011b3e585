namespace Orleans.Raft.KeyValue;

/// <summary>Checks callers' arguments before anything is sent.</summary>
internal static class ArgumentChecks
{
    public static void CheckKey(ReadOnlyMemory<byte> key, ColumnFamily family, StoreLimits limits)
    {
        if (key.IsEmpty)
            throw new KeyValueArgumentException("EmptyKey", "The key is empty; a key has at least 1 byte.");
        if (key.Length > limits.MaxKeyBytes)
            throw new KeyValueArgumentException("KeyTooLarge",
                $"The key has {key.Length} bytes; at most {limits.MaxKeyBytes} are allowed.");
        CheckFamily(family);
    }

    public static void CheckBound(ReadOnlyMemory<byte> bound, StoreLimits limits)
    {
        if (bound.Length > limits.MaxKeyBytes)
            throw new KeyValueArgumentException("KeyTooLarge",
                $"A bound of the scan has {bound.Length} bytes; at most {limits.MaxKeyBytes} are allowed.");
    }

    /// <summary>
    /// Checks the exclusive end of a range. It may exceed the key size limit by one trailing zero byte, so that the
    /// range can include a key of the maximum length.
    /// </summary>
    public static void CheckEnd(ReadOnlyMemory<byte> end, StoreLimits limits)
    {
        bool followsLongestKey = end.Length == limits.MaxKeyBytes + 1 && end.Span[^1] == 0;
        if (!followsLongestKey) CheckBound(end, limits);
    }

    public static void CheckValue(ReadOnlyMemory<byte> value, StoreLimits limits)
    {
        if (value.Length > limits.MaxValueBytes)
            throw new KeyValueArgumentException("ValueTooLarge",
                $"The value has {value.Length} bytes; at most {limits.MaxValueBytes} are allowed.");
    }

    public static void Check(in WriteOperation write, StoreLimits limits)
    {
        CheckKey(write.Key, write.Family, limits);
        if (write.Value is { } value) CheckValue(value, limits);
        if (write.TimeToLive <= TimeSpan.Zero)
            throw new KeyValueArgumentException("BadArgument",
                $"The time to live is {write.TimeToLive}; it must be positive.");
    }

    public static void Check(in TransactionCondition condition, StoreLimits limits)
    {
        CheckKey(condition.Key, condition.Family, limits);
        if (condition.Range is { } range) CheckEnd(range.End, limits);
        else if (condition.Version is null) CheckValue(condition.Value, limits);
        else if (condition.Version < 0)
            throw new KeyValueArgumentException("BadArgument",
                $"The version is {condition.Version}; it must be 0 (missing) or more.");
    }

    public static void CheckFamily(ColumnFamily family)
    {
        if (!Enum.IsDefined(family))
            throw new KeyValueArgumentException("BadArgument",
                $"There is no column family {(byte)family}; there are default, lock and write.");
    }
}
