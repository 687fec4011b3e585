namespace Orleans;

/// <summary>One version in the history of a grain's state.</summary>
/// <param name="Version">The number that <c>kv state restore --version</c> takes. It grows with each write, and not by one.</param>
/// <param name="WrittenAt">Null if that was before the history began, was erased, or is longer ago than the history lasts.</param>
/// <param name="State">The default value if the state was cleared, or has expired.</param>
[GenerateSerializer, Alias("Orleans.Raft.StateVersion`1")]
public sealed record StateVersion<TState>(
    [property: Id(0)] long Version, [property: Id(1)] DateTimeOffset? WrittenAt, [property: Id(2)] bool IsCleared,
    [property: Id(3)] TState? State);
