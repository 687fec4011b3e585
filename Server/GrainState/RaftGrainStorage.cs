using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>Keeps each grain state as a record. The ETag is the record's version.</summary>
/// <param name="outboxes">Null in a silo without streams.</param>
internal sealed class RaftGrainStorage(StateStore states, IActivatorProvider activators, IGrainContextAccessor contexts,
    OwnDeath death, IOutboxes? outboxes = null) : IGrainStorage
{
    // Orleans passes the same IGrainState object in all calls for one state of one activation.
    private readonly ConditionalWeakTable<object, OwnedState> _owners = [];

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var state = new StateRecord(grainId, stateName);
        OwnedState? owned = Kind<T>.LastSequenceId is null ? null : Own(grainState, state);
        // Loading gives a missing transactional state a row.
        if (owned is not null) await states.AdoptAsync<T>(state, cancellationToken);
        StoredRecord? record = owned is not null
            ? await owned.Owner.LoadAsync(cancellationToken)
            : await states.ReadAsync(state, cancellationToken);
        if (record is null && owned is null && await states.AdoptAsync<T>(state, cancellationToken))
            record = await states.ReadAsync(state, cancellationToken);
        T value = record?.Value is { } bytes
            ? await state.DeserializeAsync<T>(bytes, states.Options, cancellationToken) ?? Create<T>()
            : Create<T>();
        Replace(state, grainState, value);
        grainState.ETag = record?.Version.ETag;
        grainState.RecordExists = record?.Value is not null;
        owned?.LastSequenceId = Kind<T>.LastSequenceId!(value);
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        Kind<T>.LastSequenceId is null
            ? ChangeAsync(new StateRecord(grainId, stateName), grainState, clears: false, cancellationToken)
            : WriteTransactionalAsync(new StateRecord(grainId, stateName), grainState, cancellationToken);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new StateRecord(grainId, stateName), grainState, clears: true, cancellationToken);

    /// <inheritdoc cref="RaftTransactionalStorageFactory.TryDeleteAsync"/>
    public async Task<bool> TryDeleteTransactionalAsync<T>(StateRecord state, CancellationToken token)
        where T : class, new() =>
        await states.ReadAsync(state, token) is not { Value: { } bytes } stored
        || (state.Deserialize<TransactionalStateRecord<T>>(bytes, states.Options)
            is { PendingStates.Count: 0, Metadata.CommitRecords.Count: 0 }
            && (await states.ChangeAsync<TransactionalStateRecord<T>>(
                state, stored.Version, new StateChange(null, StateFacts.None) { KeepsRow = true }, token)).Applied);

    /// <summary>Null unless the caller is the grain itself, in a silo with streams.</summary>
    public IOutbox? OutboxOf(GrainId grain) =>
        outboxes is not null && contexts.GrainContext?.GrainId == grain ? outboxes.Current : null;

    private async Task WriteTransactionalAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token)
    {
        string? expected = grainState.ETag;
        ReadOnlyMemory<byte> bytes = state.Serialize(grainState.State, states.Options);
        (OwnedState owned, long last) = (Own(grainState, state), Kind<T>.LastSequenceId!(grainState.State!));
        await states.Options.SaveNamesAsync(token);
        RecordWrite write = await owned.WriteAsync(bytes, RecordVersion.Parse(expected), last, token);
        grainState.ETag = state.ETagAfter(write, expected);
        grainState.RecordExists = true;
    }

    private Task ChangeAsync<T>(StateRecord state, IGrainState<T> grainState, bool clears, CancellationToken token) =>
        OutboxOf(state.Grain)?.Take(new(state.Name, grainState, grainState.State)) is { } events
            ? ChangeWithEventsAsync(state, grainState, clears, events, token)
            : ChangeAsync(state, grainState, clears, events: null, token);

    private async Task ChangeWithEventsAsync<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, IStagedEvents events, CancellationToken token)
    {
        try
        {
            await ChangeAsync(state, grainState, clears, events, token);
        }
        catch (Exception failure)
        {
            events.NoteFailed(mustBeUndone: failure is UniqueIndexException);
            throw;
        }
    }

    private async Task ChangeAsync<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, IStagedEvents? events, CancellationToken token)
    {
        StateChange change = clears ? states.Clear<T>() : states.Write(state, grainState.State);
        string? expected = grainState.ETag;
        if (events?.Accept(change.Value, change.Facts.Claims) == false)
        {
            throw new InconsistentStateException($"The state '{state.Name}' of {state.Grain} has changed since a write "
                + "with staged events failed, so those events may describe changes that were undone. Nothing was written. "
                + "After a failed write, call ReadStateAsync, UnstageEvent or KeepStagedEvents.", expected, expected);
        }
        await states.Options.SaveNamesAsync(token);
        RecordWrite write = await states.ChangeAsync<T>(
            state, RecordVersion.Parse(expected), events is null ? change : change with { Events = events }, token);
        if (!write.Applied && change.Facts.MayExpire && expected is not null
            && (write.Version.Number == 0 || await states.ReadAsync(state, token) is not { Value: not null }))
        {
            throw new InconsistentStateException($"The state '{state.Name}' of {state.Grain} has expired, or was "
                + "cleared, since it was read. Nothing was written. Read the state again.",
                write.Version.ETag, expected);
        }
        grainState.ETag = state.ETagAfter(write, expected);
        events?.NoteCommitted(write.Version.Number);
        grainState.RecordExists = !clears;
        if (clears) Replace(state, grainState, Create<T>());
    }

    /// <summary>Drops a state's unsaved changes, and in the same turn their events.</summary>
    private void Replace<T>(StateRecord state, IGrainState<T> grainState, T value)
    {
        OutboxOf(state.Grain)?.NoteRead(new(state.Name, grainState, grainState.State), takesEvents: Kind<T>.LastSequenceId is null);
        grainState.State = value;
    }

    private T Create<T>() => activators.GetActivator<T>().Create();

    private OwnedState Own(object grainState, StateRecord state) => _owners.GetValue(grainState,
        _ => new(new StateOwner(states.RowOf(state), death, state, contexts.GrainContext)));

    private static long LastSequenceIdOf<TState>(TransactionalStateRecord<TState> record) where TState : class, new() =>
        record.PendingStates is [.., var last] ? last.SequenceId : record.CommittedSequenceId;

    /// <summary>A transactional state that Orleans keeps here, for lack of a transactional storage.</summary>
    private sealed class OwnedState(StateOwner owner)
    {
        public StateOwner Owner => owner;

        /// <summary>The number of the newest state in the record, prepared or committed.</summary>
        public long LastSequenceId { get; set; }

        public async Task<RecordWrite> WriteAsync(
            ReadOnlyMemory<byte> value, RecordVersion expected, long lastSequenceId, CancellationToken token)
        {
            RecordWrite write = await owner.WriteAsync(value, expected, lastSequenceId > LastSequenceId, token);
            if (write.Applied) LastSequenceId = lastSequenceId;
            return write;
        }
    }

    private static class Kind<T>
    {
        /// <summary>Null for an ordinary state, which is not transactional.</summary>
        public static readonly Func<T, long>? LastSequenceId =
            typeof(T).IsGenericType && typeof(T).GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>)
                ? typeof(RaftGrainStorage)
                    .GetMethod(nameof(LastSequenceIdOf), BindingFlags.NonPublic | BindingFlags.Static)!
                    .MakeGenericMethod(typeof(T).GenericTypeArguments).CreateDelegate<Func<T, long>>()
                : null;
    }
}
