namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A grain's commit was refused, because a condition or a bound of its staged keys does not hold.</summary>
[GenerateSerializer, Alias("Orleans.Raft.StagedConditionException")]
public sealed class StagedConditionException(string key, string message) : OrleansException(message)
{
    /// <summary>The key, as UTF-8 text.</summary>
    [Id(0)]
    public string Key { get; } = key;

    /// <summary>The value that the counter had, if a bound has failed; null for any other condition.</summary>
    [Id(1)]
    public long? Value { get; init; }
}
