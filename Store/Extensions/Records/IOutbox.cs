namespace Orleans.Raft.Extensions;

/// <summary>A state of an activation, as the grain storage sees it.</summary>
/// <param name="Holder">The object that Orleans passes in all calls for this state.</param>
internal readonly record struct HeldState(string Name, object Holder, object? Value);

/// <summary>A service of silos with streams, through which the grain storage finds staged events.</summary>
internal interface IOutboxes
{
    /// <summary>The outbox of the activation whose turn this is.</summary>
    IOutbox Current { get; }
}

/// <summary>The events that one activation has staged.</summary>
internal interface IOutbox
{
    /// <summary>Drops the events of a state that was read or cleared, because their changes are dropped too.</summary>
    /// <param name="takesEvents">Whether the state's writes can store events.</param>
    void NoteRead(HeldState state, bool takesEvents);

    /// <summary>The events of the state's next write; null if there are none. A write must report its outcome.</summary>
    IStagedEvents? Take(HeldState state);
}

/// <summary>The events of one write.</summary>
internal interface IStagedEvents
{
    /// <summary>Checks the staged events against this commit, and drops those of a refused unique value.</summary>
    /// <returns>False if the write must not go ahead, because the change of an event may have been undone.</returns>
    bool Accept(CommitContent commit);

    /// <summary>Plans the writes of the events, which are committed with the state.</summary>
    /// <param name="version">The version that the write expects the state to have.</param>
    /// <param name="areAlone">Whether no other state of the commit has events.</param>
    Task<WritePlan> PlanAsync(byte[] stateKey, long version, bool areAlone, CancellationToken token);

    /// <param name="version">The state's new version.</param>
    void NoteCommitted(long version);

    /// <param name="mustBeUndone">Whether a unique index has refused the commit.</param>
    void NoteFailed(bool mustBeUndone);
}
