namespace Orleans;

/// <summary>An event of a feed that the silos have added with <c>AddStateFeed</c>.</summary>
/// <param name="Version">Grows with each change of this state. It is above the state's former version and at most its new one, so a
/// state that was read with the version V has exactly the changes up to V.</param>
/// <param name="Time">By the clock of the silo that made the change.</param>
/// <param name="State">The default value if the state was cleared, or has expired.</param>
[GenerateSerializer, Alias("Orleans.Raft.StateChanged`1")]
public sealed record StateChanged<TState>(
    [property: Id(0)] GrainId Id, [property: Id(1)] string StateName, [property: Id(2)] long Version,
    [property: Id(3)] StateChangeKind Kind, [property: Id(4)] DateTimeOffset Time, [property: Id(5)] TState? State)
{
    /// <summary>
    /// Whether <see cref="State"/> is from a later change, which may be a clear, and whose own event follows. That happens only to
    /// states above 512 KiB, because they are read when their event is delivered.
    /// </summary>
    [Id(6)]
    public bool IsStateNewer { get; init; }
}

/// <summary>Why a feed has an event.</summary>
[GenerateSerializer, Alias("Orleans.Raft.StateChangeKind")]
public enum StateChangeKind
{
    /// <summary>A grain or an operator has written the state.</summary>
    Written,

    /// <summary>A grain or an operator has cleared the state.</summary>
    Cleared,

    /// <summary>The state's time has passed.</summary>
    Expired,

    /// <summary>The feed was asked to send all states that exist.</summary>
    Existing,
}
