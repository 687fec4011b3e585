using System.Collections.Concurrent;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>A state of an activation, by the name of its grain storage and its own.</summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.ExpiringState")]
internal sealed record ExpiringState(string Provider, string Name);

/// <summary>This silo's activations that have a stored state which may expire. Thread-safe.</summary>
internal sealed class ExpiringActivations(ProviderRuntime runtime)
{
    private readonly ConcurrentDictionary<IGrainContext, ExpiringState[]> _states =
        new(ReferenceEqualityComparer.Instance);

    public IEnumerable<KeyValuePair<IGrainContext, ExpiringState[]>> All => _states;

    /// <summary>Replaces an activation's states. Call it only within that grain's turns.</summary>
    public void Set(IGrainContext grain, ExpiringState[] states)
    {
        bool isNew = !_states.ContainsKey(grain);
        _states[grain] = states;
        if (!isNew) return;
        // The continuation must not keep this request's context alive, nor need the grain's scheduler.
        using (ExecutionContext.SuppressFlow())
            _ = grain.Deactivated.ContinueWith(ended => _states.TryRemove(grain, out _), runtime.Scheduler);
    }
}
