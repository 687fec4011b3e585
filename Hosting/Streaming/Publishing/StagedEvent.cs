using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>An event that waits for the write of its state. The members with an id move with a migrating grain.</summary>
/// <param name="row">The encoded <see cref="EventRow"/>.</param>
[GenerateSerializer]
[Alias("Orleans.Raft.StagedEvent")]
internal sealed class StagedEvent(string provider, byte[] row)
{
    [Id(0)]
    public string Provider { get; } = provider;

    [Id(1)]
    public byte[] Row { get; } = row;

    /// <summary>Null if the event goes with the next write of any state.</summary>
    [Id(2)]
    public string? StateName { get; set; }

    /// <summary>The <see cref="CommitContent.Fingerprint"/> of its first failed commit; null if none failed.</summary>
    [Id(3)]
    public byte[]? FailedValue { get; set; }

    /// <summary>Whether the call that staged the event was told that it must undo its change.</summary>
    [Id(4)]
    public bool IsRefused { get; set; }

    /// <summary>Recognizes the value of the event's state, among states of the same name.</summary>
    [field: NonSerialized]
    public Func<object?, bool>? IsOfState { get; init; }

    /// <summary>The state whose write has taken the event. If the outcome is unknown, no other state may take it.</summary>
    [field: NonSerialized]
    public object? Holder { get; set; }

    /// <summary>Identifies the grain call that staged the event.</summary>
    [field: NonSerialized]
    public object? Call { get; init; }

    public EventRow Decode() => EventRow.Decode(key: default, Row);

    /// <summary>Whether this event has the same stream and content as another.</summary>
    public bool Repeats(string otherProvider, EventRow other) => Provider == otherProvider && Decode() is var own
        && own.Stream == other.Stream && own.Events[0].AsSpan().SequenceEqual(other.Events[0]);

    public bool BelongsTo(HeldState state) => Holder is null
        ? (StateName is null || StateName == state.Name) && IsOfState?.Invoke(state.Value) != false
        : Holder == state.Holder;
}
