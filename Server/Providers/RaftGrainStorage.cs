using System.Runtime.CompilerServices;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>Keeps each grain state as a record. The ETag is the record's version.</summary>
internal sealed class RaftGrainStorage(RecordStore records, GrainKeys keys, OrleansRaftGrainStorageOptions options,
    IActivatorProvider activators, IGrainContextAccessor contexts) : IGrainStorage
{
    // Orleans passes the same IGrainState object in all calls for one state of one activation.
    private readonly ConditionalWeakTable<object, StateOwner> _owners = [];

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var state = new StateRecord(grainId, stateName);
        StoredRecord? record = Kind<T>.IsTransactional
            ? await OwnerOf(grainState, state).LoadAsync(cancellationToken)
            : await records.ReadAsync(keys.Of(grainId, stateName), cancellationToken);
        grainState.State =
            record?.Value is { } bytes ? state.Deserialize<T>(bytes, options) ?? Create<T>() : Create<T>();
        grainState.ETag = record?.Version.ETag;
        grainState.RecordExists = record?.Value is not null;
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
        RecordWrite write = Kind<T>.IsTransactional
            ? await OwnerOf(grainState, state).WriteAsync(bytes, version, cancellationToken)
            : await records.WriteAsync(keys.Of(grainId, stateName), bytes, version, cancellationToken);
        grainState.ETag = state.ETagAfter(write, expected);
        grainState.RecordExists = true;
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        string? expected = grainState.ETag;
        RecordWrite write = await records.ClearAsync(
            keys.Of(grainId, stateName), RecordVersion.Parse(expected), options.DeleteStateOnClear, cancellationToken);
        grainState.ETag = new StateRecord(grainId, stateName).ETagAfter(write, expected);
        grainState.RecordExists = false;
        grainState.State = Create<T>();
    }

    private T Create<T>() => activators.GetActivator<T>().Create();

    private StateOwner OwnerOf(object grainState, StateRecord state) => _owners.GetValue(grainState,
        _ => new StateOwner(records, state, keys.Of(state.Grain, state.Name), contexts.GrainContext));

    private static class Kind<T>
    {
        /// <summary>Whether Orleans keeps a transactional state here, for lack of a transactional storage.</summary>
        public static readonly bool IsTransactional =
            typeof(T).IsGenericType && typeof(T).GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>);
    }
}
