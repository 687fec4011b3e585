namespace Orleans.Raft.Extensions;

/// <summary>
/// The events that one activation has staged. Streams put this among the activation's components, and the grain
/// storage looks for it there. A state is identified by the object that the storage gets from Orleans for it.
/// </summary>
internal interface IOutbox
{
    /// <summary>
    /// The events that belong to a write which has just serialized its state; null if there are none.
    /// </summary>
    IStagedEvents? EventsOf(object holder, object? state);

    /// <summary>Drops the events of a state that is read again, because reading drops the changes they describe.
    /// </summary>
    void Discard(object holder, object? state);
}

internal interface IStagedEvents
{
    /// <summary>Plans the writes of the events, which are committed with the state.</summary>
    /// <param name="version">The version that the write expects the state to have.</param>
    Task<WritePlan> PlanAsync(byte[] stateKey, long version, CancellationToken token);

    void NoteCommitted();
}
