using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>Keeps each grain state as a record. The ETag is the record's version.</summary>
internal sealed class RaftGrainStorage(RecordStore records, GrainKeys keys, OrleansRaftGrainStorageOptions options,
    IActivatorProvider activators, IGrainContextAccessor contexts, OwnDeath death) : IGrainStorage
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
        StoredRecord? record = owned is not null
            ? await owned.Owner.LoadAsync(cancellationToken)
            : await records.ReadAsync(keys.Of(grainId, stateName), cancellationToken);
        OutboxOf(grainId)?.Discard(grainState, grainState.State);
        grainState.State =
            record?.Value is { } bytes ? state.Deserialize<T>(bytes, options) ?? Create<T>() : Create<T>();
        grainState.ETag = record?.Version.ETag;
        grainState.RecordExists = record?.Value is not null;
        owned?.LastSequenceId = Kind<T>.LastSequenceId!(grainState.State);
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var state = new StateRecord(grainId, stateName);
        string? expected = grainState.ETag;
        ReadOnlyMemory<byte> bytes = state.Serialize(grainState.State, options);
        var version = RecordVersion.Parse(expected);
        IStagedEvents? events = null;
        RecordWrite write;
        if (Kind<T>.LastSequenceId is { } last)
        {
            write = await Own(grainState, state).WriteAsync(bytes, version, last(grainState.State!), cancellationToken);
        }
        else
        {
            byte[] key = keys.Of(grainId, stateName);
            events = OutboxOf(grainId)?.EventsOf(grainState, grainState.State);
            write = await records.WriteAsync(key, bytes, version, cancellationToken,
                also: events is null ? null : await events.PrepareAsync(key, version.Number, cancellationToken));
        }
        grainState.ETag = state.ETagAfter(write, expected);
        events?.NoteCommitted();
        grainState.RecordExists = true;
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        string? expected = grainState.ETag;
        byte[] key = keys.Of(grainId, stateName);
        var version = RecordVersion.Parse(expected);
        IStagedEvents? events = OutboxOf(grainId)?.EventsOf(grainState, grainState.State);
        // With events the row stays. If the answer is lost, only the row can tell that they were stored.
        RecordWrite write = await records.ClearAsync(key, version, options.DeleteStateOnClear && events is null,
            cancellationToken, events is null
                ? null
                : await events.PrepareAsync(key, version.Number, cancellationToken));
        grainState.ETag = new StateRecord(grainId, stateName).ETagAfter(write, expected);
        events?.NoteCommitted();
        grainState.RecordExists = false;
        grainState.State = Create<T>();
    }

    private IOutbox? OutboxOf(GrainId grain) =>
        contexts.GrainContext is { } context && context.GrainId == grain ? context.GetComponent<IOutbox>() : null;

    private T Create<T>() => activators.GetActivator<T>().Create();

    private OwnedState Own(object grainState, StateRecord state) => _owners.GetValue(grainState,
        _ => new(new StateOwner(records, death, state, keys.Of(state.Grain, state.Name), contexts.GrainContext)));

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
