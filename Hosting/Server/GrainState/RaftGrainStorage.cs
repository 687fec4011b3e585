using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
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

    public StateStore States => states;

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        StateTelemetry.IsOn
            ? MeasureAsync(StateTelemetry.Read, ReadAsync, new(grainId, stateName), grainState, cancellationToken)
            : ReadAsync(new(grainId, stateName), grainState, cancellationToken);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        StateTelemetry.IsOn
            ? MeasureAsync(StateTelemetry.Write, WriteAsync, new(grainId, stateName), grainState, cancellationToken)
            : WriteAsync(new(grainId, stateName), grainState, cancellationToken);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        StateTelemetry.IsOn
            ? MeasureAsync(StateTelemetry.Clear, ClearAsync, new(grainId, stateName), grainState, cancellationToken)
            : ClearAsync(new(grainId, stateName), grainState, cancellationToken);

    /// <inheritdoc cref="RaftTransactionalStorageFactory.TryDeleteAsync"/>
    public async Task<bool> TryDeleteTransactionalAsync<T>(StateRecord state, CancellationToken token)
        where T : class, new()
    {
        // A state that has only a kept row exists too.
        await states.AdoptAsync<TransactionalStateRecord<T>>(state, token);
        return await states.ReadAsync(state, token) is not { Value: { } bytes } stored
            || (state.Deserialize<TransactionalStateRecord<T>>(bytes, states.Options)
                is { PendingStates.Count: 0, Metadata.CommitRecords.Count: 0 }
                && (await states.ChangeAsync<TransactionalStateRecord<T>>(
                    state, stored.Version, new StateChange(null, StateFacts.None) { KeepsRow = true }, token)).Applied);
    }

    /// <summary>Null unless the caller is the grain itself, in a silo with streams.</summary>
    public IOutbox? OutboxOf(GrainId grain) =>
        outboxes is not null && contexts.GrainContext?.GrainId == grain ? outboxes.Current : null;

    /// <summary>A method of its own, so that a call that is not measured allocates no closure.</summary>
    private Task MeasureAsync<T>(string operation, Func<StateRecord, IGrainState<T>, CancellationToken, Task> call,
        StateRecord state, IGrainState<T> grainState, CancellationToken token) =>
        StateTelemetry.MeasureAsync(operation, state, states.Runtime.Time, () => call(state, grainState, token));

    private async Task ReadAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token)
    {
        OwnedState? owned = Kind<T>.LastSequenceId is null ? null : Own(grainState, state);
        AtomicGrain? atomic = ActivationOf(state.Grain)?.Atomic;
        atomic?.RequireReadable(grainState);
        // Loading gives a missing transactional state a row.
        if (owned is not null) await states.AdoptAsync<T>(state, token);
        StoredRecord? record;
        long start = states.Slow.Start();
        try
        {
            record = owned is not null ? await owned.Owner.LoadAsync(token) : await states.ReadAsync(state, token);
        }
        finally
        {
            states.Slow.End(start, "read", states, state);
        }
        if (record is null && owned is null && await states.AdoptAsync<T>(state, token))
            record = await states.ReadAsync(state, token);
        StateTelemetry.NoteSize(StateTelemetry.Read, state, record?.Value);
        T value = record?.Value is { } bytes
            ? await state.DeserializeAsync<T>(bytes, states.Options, token, grainState) ?? Create<T>()
            : CreateFor(grainState);
        Replace(state, grainState, value);
        // EmptyRowJob may delete an empty row while the grain is active.
        grainState.ETag = record is { Value: null } && owned is null && states.Options.DeleteStateOnClear
            ? (record.Version with { IsFleeting = true }).ETag
            : record?.Version.ETag;
        grainState.RecordExists = record?.Value is not null;
        if (states.MayExpire<T>()) RecordExpiring(state, grainState.RecordExists);
        owned?.LastSequenceId = Kind<T>.LastSequenceId!(value);
        atomic?.Add(this, state, grainState);
    }

    private Task WriteAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token) =>
        Kind<T>.LastSequenceId is not null ? WriteTransactionalAsync(state, grainState, token)
        : ActivationOf(state.Grain) is { } activation && activation.HasMigratedWith(grainState)
            ? WriteMigratedAsync(state, grainState, activation, token)
            : ChangeAsync(state, grainState, clears: false, token);

    /// <summary>An activation takes its state along in Orleans' binary format, which drops the unknown members.
    /// </summary>
    private async Task WriteMigratedAsync<T>(
        StateRecord state, IGrainState<T> grainState, ActivationWrites activation, CancellationToken token)
    {
        if (grainState.RecordExists && await states.ReadAsync(state, token) is { Value: { } stored })
            await states.Options.AdoptUnknownAsync<T>(stored, grainState, token);
        activation.NoteCompared(grainState);
        activation.Carried.NoteRead(state.Name, states.Options.HoldsUnknown(grainState));
        try
        {
            await ChangeAsync(state, grainState, clears: false, token);
        }
        catch (ArgumentException refusal) when (ReplacementRules.HaveRefused(refusal))
        {
            // The objects are copies, so a change looks like a replacement. After a read, the grain can change them.
            throw new InconsistentStateException($"The state '{state.Name}' of {state.Grain} has come from a silo of "
                + "a newer build, without the members that this build lacks. Nothing was written. "
                + "Read the state again.",
                refusal);
        }
    }

    private Task ClearAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token) =>
        ChangeAsync(state, grainState, clears: true, token);

    private async Task WriteTransactionalAsync<T>(StateRecord state, IGrainState<T> grainState, CancellationToken token)
    {
        string? expected = grainState.ETag;
        ReadOnlyMemory<byte> bytes = state.Serialize(grainState.State, states.Options, grainState);
        StateTelemetry.NoteSize(StateTelemetry.Write, state, bytes);
        if (bytes.Length >= WrittenRows.LeastBytes) ActivationOf(state.Grain)?.RecordLargeWrite(states, state);
        (OwnedState owned, long last) = (Own(grainState, state), Kind<T>.LastSequenceId!(grainState.State!));
        await states.Options.SaveNamesAsync(states.Options.RootOf(typeof(T)), token);
        long start = states.Slow.Start();
        try
        {
            grainState.ETag = state.ETagAfter(await owned.WriteAsync(bytes, RecordVersion.Parse(expected), last, token), expected);
        }
        finally
        {
            states.Slow.End(start, "write", states, state);
        }
        grainState.RecordExists = true;
    }

    private Task ChangeAsync<T>(StateRecord state, IGrainState<T> grainState, bool clears, CancellationToken token)
    {
        ActivationWrites? activation = ActivationOf(state.Grain);
        if (activation?.Atomic?.Defer(grainState, clears) == true) return Task.CompletedTask;
        if (activation?.Atomic is { IsOpen: true } atomic) return ChangeLaterAsync(state, grainState, clears, atomic, token);
        return activation?.CommitFor(grainState, clears) is { } commit
            ? ChangeJointlyAsync(state, grainState, clears, commit, serialized: null, token)
            : TakeEvents(state, grainState) is { } events
            ? ChangeWithEventsAsync(state, grainState, clears, events, token)
            : StoreAsync(state, grainState, clears, serialized: null, commit: null, token);
    }

    /// <summary>A write that an atomic method has not awaited arrives while its commit is under way.</summary>
    private async Task ChangeLaterAsync<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, AtomicGrain atomic, CancellationToken token)
    {
        await atomic.CallEnded;
        await ChangeAsync(state, grainState, clears, token);
    }

    private async Task ChangeWithEventsAsync<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, IStagedEvents events, CancellationToken token)
    {
        try
        {
            StateWrite write = Serialize(state, grainState, clears, events);
            RequireSameChange(state, grainState, events, StateWrite.ContentOf([write]));
            await StoreAsync(state, grainState, clears, write.Change, commit: null, token);
        }
        catch (Exception failure)
        {
            events.NoteFailed(mustBeUndone: failure is UniqueIndexException);
            throw;
        }
    }

    /// <param name="serialized">Null to serialize the state when all states have arrived.</param>
    public async Task ChangeJointlyAsync<T>(StateRecord state, IGrainState<T> grainState, bool clears, JointCommit commit,
        StateChange? serialized, CancellationToken token)
    {
        // The events fail with the commit also if another state ends it before this one is serialized.
        var events = new Lazy<IStagedEvents?>(() => TakeEvents(state, grainState));
        try
        {
            StateWrite write = await commit.ArriveAsync(
                grainState, () => Serialize(state, grainState, clears, events.Value, serialized));
            RequireSameChange(state, grainState, events.Value, commit.Content);
            await StoreAsync(state, grainState, clears, write.Change, commit, token);
        }
        catch (Exception failure)
        {
            events.Value?.NoteFailed(mustBeUndone: failure is UniqueIndexException);
            commit.Fail(failure);
            throw;
        }
    }

    public IStagedEvents? TakeEvents<T>(StateRecord state, IGrainState<T> grainState) =>
        OutboxOf(state.Grain)?.Take(new(state.Name, grainState, grainState.State));

    private StateWrite Serialize<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, IStagedEvents? events, StateChange? serialized = null) =>
        new(states.AddressOf(state), default, (serialized ?? ChangeOf(state, grainState, clears)) with { Events = events });

    private StateChange ChangeOf<T>(StateRecord state, IGrainState<T> grainState, bool clears) =>
        clears ? states.Clear<T>() : states.Write(state, grainState.State, grainState);

    private static void RequireSameChange<T>(
        StateRecord state, IGrainState<T> grainState, IStagedEvents? events, CommitContent commit)
    {
        if (events?.Accept(commit) != false) return;
        throw new InconsistentStateException($"A write with staged events of the state '{state.Name}' of {state.Grain} "
            + "has failed, and this write differs from it, so those events may describe changes that were undone. "
            + "Nothing was written. After a failed write, call ReadStateAsync, UnstageEvent or KeepStagedEvents.",
            grainState.ETag, grainState.ETag);
    }

    /// <param name="serialized">Null to serialize the state now.</param>
    private async Task StoreAsync<T>(
        StateRecord state, IGrainState<T> grainState, bool clears, StateChange? serialized, JointCommit? commit, CancellationToken token)
    {
        StateChange change = serialized ?? ChangeOf(state, grainState, clears);
        StateTelemetry.NoteSize(StateTelemetry.Write, state, change.Value);
        if (change.Value?.Length >= WrittenRows.LeastBytes) ActivationOf(state.Grain)?.RecordLargeWrite(states, state);
        string? expected = grainState.ETag;
        await states.Options.SaveNamesAsync(clears ? null : states.Options.RootOf(typeof(T)), token);
        RecordWrite write;
        long start = states.Slow.Start();
        try
        {
            var version = RecordVersion.Parse(expected);
            write = commit is null
                ? await states.ChangeAsync<T>(state, version, change, token)
                : await commit.CommitAsync(grainState, await states.PrepareAsync<T>(state, version, change, token), states, token);
        }
        finally
        {
            states.Slow.End(start, clears ? "clear" : "write", states, state);
        }
        if (!write.Applied && change.Facts.MayExpire && expected is not null
            && (write.Version.Number == 0 || await states.ReadAsync(state, token) is not { Value: not null }))
        {
            throw new InconsistentStateException($"The state '{state.Name}' of {state.Grain} has expired, or was "
                + "cleared, since it was read. Nothing was written. Read the state again.",
                write.Version.ETag, expected);
        }
        grainState.ETag = state.ETagAfter(write, expected);
        change.Events?.NoteCommitted(write.Version.Number);
        grainState.RecordExists = !clears;
        if (change.Facts.MayExpire) RecordExpiring(state, isStored: !clears);
        AtomicGrain? atomic = ActivationOf(state.Grain)?.Atomic;
        // An atomic method already got its new state when it asked for the clear.
        if (clears) Replace(state, grainState, atomic is { IsOpen: true } ? grainState.State : CreateFor(grainState));
        atomic?.NoteStored(grainState, change.Value);
    }

    /// <summary>Drops a state's unsaved changes, and in the same turn whatever was staged with them.</summary>
    public void Replace<T>(StateRecord state, IGrainState<T> grainState, T? value)
    {
        OutboxOf(state.Grain)?.NoteRead(new(state.Name, grainState, grainState.State), takesEvents: Kind<T>.LastSequenceId is null);
        if (Kind<T>.LastSequenceId is null && ActivationOf(state.Grain) is { } activation)
        {
            activation.NoteRead(grainState);
            activation.Carried.NoteRead(state.Name, states.Options.HoldsUnknown(grainState));
        }
        grainState.State = value;
    }

    private void RecordExpiring(StateRecord state, bool isStored) =>
        ActivationOf(state.Grain)?.RecordExpiring(new(states.Provider, state.Name), isStored);

    /// <summary>Null unless the caller is the grain itself.</summary>
    private ActivationWrites? ActivationOf(GrainId grain) =>
        contexts.GrainContext is { } context && context.GrainId == grain ? ActivationWrites.Of(context) : null;

    private T Create<T>() => activators.GetActivator<T>().Create();

    /// <summary>Makes the state of a holder that has none in the store.</summary>
    public T CreateFor<T>(IGrainState<T> grainState)
    {
        states.Options.ForgetUnknown(grainState);
        return Create<T>();
    }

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
