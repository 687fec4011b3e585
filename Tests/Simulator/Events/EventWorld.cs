using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>What an event-sourced grain needs of the simulated application.</summary>
/// <param name="Count">Counts one piece of work, by its name.</param>
internal sealed record EventWorld(
    IReadOnlyList<IEventSilo> Silos, int MaxValueBytes, Action<string> Violation, Action<string> Count);

internal interface IEventSilo
{
    /// <summary>The client of the present process. It is another one after a kill.</summary>
    IKeyValueStore Store { get; }

    ProviderRuntime Runtime { get; }

    /// <summary>Makes calls that faults may interrupt.</summary>
    Task TryAsync(Func<Task> calls);
}
