using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A service of silos that remembers the types of events, so that no later build gives them another meaning.
/// </summary>
internal interface IEventTypes
{
    /// <summary>Takes the type of an event. A job stores it, unless <see cref="SaveAsync"/> comes first.</summary>
    void Add(object? item);

    /// <summary>Waits for the checks of the silo's start, because a grain can activate before they have run. Then
    /// records the build.</summary>
    /// <exception cref="UnavailableException">The silo is refused, or the store does not answer.</exception>
    ValueTask RequireAcceptedAsync(CancellationToken token);

    /// <summary>Stores the new types, once the silo is accepted.</summary>
    /// <inheritdoc cref="RequireAcceptedAsync"/>
    ValueTask SaveAsync(CancellationToken token);
}
