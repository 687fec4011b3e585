using Orleans.Configuration;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.EventSourcing;

/// <summary>Makes and judges the snapshots of one grain class. Thread-safe.</summary>
/// <remarks>Invariant: a snapshot whose shape fits gives the state that its events give.</remarks>
internal sealed class GrainSnapshots(SnapshotShapes shapes, OrleansRaftEventStoreOptions options, SnapshotLog log)
{
    public SnapshotLog Log => log;

    public bool Fits(Snapshot snapshot) => shapes.Fits(snapshot.Shape);

    /// <summary>Serializes a state, and reads it back as a check.</summary>
    /// <returns>Null if the state does not come back whole.</returns>
    public async Task<(ReadOnlyMemory<byte> State, string[] Shape)?> TryMakeAsync<TState>(GrainId grain, TState state)
        where TState : class
    {
        ReadOnlyMemory<byte> bytes = options.GrainStorageSerializer.Serialize(state).ToMemory();
        if (bytes.Length > options.MaxStateBytes)
            throw new KeyValueArgumentException("ValueTooLarge", $"The state has {bytes.Length} bytes, above MaxStateBytes.");
        await options.SaveNamesAsync(options.RootOf(typeof(TState)), CancellationToken.None);
        var comparison = new StateComparison();
        if (comparison.FindLoss(state, await options.DeserializeAsync<TState>(bytes, CancellationToken.None)) is not { } member)
            return (bytes, shapes.ShapeOf(comparison.Classes));
        log.CannotHold(grain, member);
        return null;
    }
}
