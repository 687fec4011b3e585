using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>Serves grains from the store or from another provider, as the stage of the move demands.</summary>
internal sealed class MovingGrainStorage(string name, IGrainStorage other, Named<MoveStages> stages,
    Named<StateStore> stores, Late<Serializer> serializer, Func<StateStore, RaftGrainStorage> makeOwn)
    : IGrainStorage, IMovingStorage, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly MoveStages _stages = stages[name];

    // The states whose ETag is one of the other provider.
    private readonly ConditionalWeakTable<object, object?> _fromOther = [];

    public StatePairs Pairs => field ??= new(States, _stages, other, new BinaryValues(serializer.Value));

    public IGrainStorage Other => other;

    private StateStore States => stores[name];

    private RaftGrainStorage Own => LazyInitializer.EnsureInitialized(ref field, () => makeOwn(States));

    public void Participate(ISiloLifecycle lifecycle) =>
        (other as ILifecycleParticipant<ISiloLifecycle>)?.Participate(lifecycle);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        if (await _stages.IsPreparedAsync(cancellationToken))
        {
            await other.ReadStateAsync(stateName, grainId, grainState, cancellationToken);
            // A move in may begin while the activation lives.
            Own.OutboxOf(grainId)?.NoteRead(
                new(stateName, grainState, grainState.State), takesEvents: _stages.Direction == MoveDirection.In);
            _fromOther.AddOrUpdate(grainState, null);
            return;
        }
        await _stages.Exit.RequireStoreIsCurrentAsync(cancellationToken);
        await ImportIfMissingAsync<T>(new StateRecord(grainId, stateName), cancellationToken);
        await Own.ReadStateAsync(stateName, grainId, grainState, cancellationToken);
        _fromOther.Remove(grainState);
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new StateRecord(grainId, stateName), grainState,
            storage => storage.WriteStateAsync(stateName, grainId, grainState, cancellationToken), cancellationToken);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new StateRecord(grainId, stateName), grainState,
            storage => storage.ClearStateAsync(stateName, grainId, grainState, cancellationToken), cancellationToken);

    public ValueTask<bool> IsElsewhereAsync(CancellationToken token) => _stages.IsPreparedAsync(token);

    public Task MirrorAsync<T>(StateRecord state, CancellationToken token) => _stages.Direction == MoveDirection.In
        ? Task.CompletedTask
        : MoveStages.AfterWriteAsync(async () =>
            await _stages.MirrorsAsync(token) ? await Pairs.ExportAsync<T>(state, writes: true, token) : default);

    private async Task ChangeAsync<T>(
        StateRecord state, IGrainState<T> grainState, Func<IGrainStorage, Task> change, CancellationToken token)
    {
        if (await _stages.IsPreparedAsync(token))
        {
            RefuseStagedEvents(state, grainState);
            await change(other);
            _fromOther.AddOrUpdate(grainState, null);
            // If the move has begun meanwhile, an import may have missed this write.
            await MoveStages.AfterWriteAsync(async () =>
                await _stages.IsPreparedAsync(token) ? grainState.ETag : await TakeOverAsync(state, grainState, token));
            return;
        }
        await _stages.Exit.RequireStoreIsCurrentAsync(token);
        if (_fromOther.TryGetValue(grainState, out _)) await TakeOverAsync(state, grainState, token);
        else if (string.IsNullOrEmpty(grainState.ETag)) await ImportIfMissingAsync<T>(state, token);
        await change(Own);
        await MirrorAsync<T>(state, token);
    }

    private async Task ImportIfMissingAsync<T>(StateRecord state, CancellationToken token)
    {
        if (!_stages.IsKnownFinished && !await Pairs.HasRowAsync(state, token)
            && await _stages.ReadAsync(token) == MoveStage.Moving)
            await Pairs.ImportAsync<T>(state, writes: true, token, isForGrain: true);
    }

    /// <summary>Exchanges the other provider's ETag for the store's, unless somebody has written the state since.
    /// </summary>
    private async Task<string?> TakeOverAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token)
    {
        // Writing even an equal state refuses an import that has read an earlier one and is still on its way.
        (PairOutcome outcome, RecordVersion version, string? etag) = await Pairs.ImportAsync<T>(
            state, writes: true, token, isForGrain: true, evenIfEqual: await _stages.ReadAsync(token) == MoveStage.Moving);
        if (outcome == PairOutcome.Newer || (etag ?? "") != (grainState.ETag ?? ""))
            throw state.Conflict(etag ?? version.ETag, grainState.ETag);
        _fromOther.Remove(grainState);
        return grainState.ETag = version.ETag;
    }

    private void RefuseStagedEvents<T>(StateRecord state, IGrainState<T> grainState)
    {
        if (Own.OutboxOf(state.Grain)?.Take(new(state.Name, grainState, grainState.State)) is not { } events) return;
        events.NoteFailed(mustBeUndone: false);
        throw new InvalidOperationException($"The state '{state.Name}' of {state.Grain} cannot take events while the "
            + $"grain storage '{name}' uses another provider. Nothing was written.");
    }
}
