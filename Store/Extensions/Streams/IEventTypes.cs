using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A service of silos that remembers the types of events, so that no later build gives them another meaning.
/// </summary>
internal interface IEventTypes
{
    /// <summary>Waits for the checks of the silo's start, because a grain can activate before they have run. Then
    /// records the build.</summary>
    /// <exception cref="UnavailableException">The silo is refused, or the store does not answer.</exception>
    ValueTask RequireAcceptedAsync(CancellationToken token);

    /// <summary>Compares an event's type with the store, and records it. To be awaited before the event is stored or
    /// delivered.</summary>
    /// <exception cref="InvalidOperationException">Another build has stored the type with another meaning.</exception>
    /// <inheritdoc cref="RequireAcceptedAsync"/>
    ValueTask RequireRecordedAsync(Type type, CancellationToken token);
}
