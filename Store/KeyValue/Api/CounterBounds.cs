namespace Orleans.Raft.KeyValue;

/// <summary>The least and the greatest value that an increment may give its counter.</summary>
internal sealed record CounterBounds(long Min, long Max)
{
    /// <exception cref="KeyValueArgumentException">No value lies within the bounds.</exception>
    public static CounterBounds Of(long? min, long? max) => min > max
        ? throw new KeyValueArgumentException("BadArgument",
            $"The minimum {min} is above the maximum {max}; nothing was sent.")
        : new CounterBounds(min ?? long.MinValue, max ?? long.MaxValue);
}
