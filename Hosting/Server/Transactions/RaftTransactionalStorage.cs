using System.Text;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Serialization;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Creates the storage of each transactional state.</summary>
internal sealed class RaftTransactionalStorageFactory(RecordStore records, GrainKeys keys,
    OrleansRaftTransactionalStateOptions options, Serializer serializer, OwnDeath death, MovedStates moved)
    : ITransactionalStateStorageFactory
{
    public ITransactionalStateStorage<TState> Create<TState>(string stateName, IGrainContext context)
        where TState : class, new() => Create<TState>(new StateRecord(context.GrainId, stateName), context);

    public ITransactionalStateStorage<TState> Create<TState>(StateRecord state, IGrainContext? activation = null)
        where TState : class, new()
    {
        byte[] key = keys.Of(state.Grain, state.Name);
        var owner = new StateOwner(new FixedRow(records, key), death, state, activation);
        return new RaftTransactionalStorage<TState>(owner, state, key, options, serializer, moved, records.Runtime.Time);
    }

    /// <summary>Empties a state unless a transaction needs it. The row stays, and with it the fence.</summary>
    public async Task<bool> TryDeleteAsync(StateRecord state, CancellationToken token)
    {
        byte[] key = keys.Of(state.Grain, state.Name);
        return await records.ReadAsync(key, token) is not { Value: { } bytes } stored
            || (serializer.Deserialize<TransactionalRecord>(bytes) is { Pending: [], Metadata.CommitRecords.Count: 0 }
                && (await records.ClearAsync(key, stored.Version, delete: false, token)).Applied);
    }
}

/// <summary>Keeps a committed state and its prepared successors in one record, so each step is atomic.</summary>
internal sealed class RaftTransactionalStorage<TState>(StateOwner owner, StateRecord state, byte[] key,
    OrleansRaftStateOptions options, Serializer serializer, MovedStates moved, TimeProvider time)
    : ITransactionalStateStorage<TState> where TState : class, new()
{
    // Invariant: _record is what the store held at _version. A failed write changes neither.
    private TransactionalRecord _record = TransactionalRecord.Empty;
    private RecordVersion _version;

    public Task<TransactionalStorageLoadResponse<TState>> Load() =>
        StateTelemetry.IsOn ? MeasureAsync(StateTelemetry.Read, LoadAsync) : LoadAsync();

    public Task<string> Store(string? expectedETag, TransactionalStateMetaData metadata,
        List<PendingTransactionState<TState>>? statesToPrepare, long? commitUpTo, long? abortAfter) =>
        StateTelemetry.IsOn
            ? MeasureStoreAsync(expectedETag, metadata, statesToPrepare, commitUpTo, abortAfter)
            : StoreAsync(expectedETag, metadata, statesToPrepare, commitUpTo, abortAfter);

    private Task<string> MeasureStoreAsync(string? expectedETag, TransactionalStateMetaData metadata,
        List<PendingTransactionState<TState>>? statesToPrepare, long? commitUpTo, long? abortAfter) => MeasureAsync(
        StateTelemetry.Write, () => StoreAsync(expectedETag, metadata, statesToPrepare, commitUpTo, abortAfter));

    private async Task<T> MeasureAsync<T>(string operation, Func<Task<T>> call)
    {
        T result = default!;
        await StateTelemetry.MeasureAsync(operation, state, time, async () => result = await call());
        return result;
    }

    private async Task<TransactionalStorageLoadResponse<TState>> LoadAsync()
    {
        StoredRecord stored = await owner.LoadAsync(CancellationToken.None);
        if (stored.Value is null)
            await moved.RequireNoneAsync(state, "AddOrleansRaftTransactionalStateStorage", MayBeTransactional, default);
        StateTelemetry.NoteSize(StateTelemetry.Read, state, stored.Value);
        _record = stored.Value is { } bytes
            ? serializer.Deserialize<TransactionalRecord>(bytes) ?? throw RowFormat.Unreadable(key)
            : TransactionalRecord.Empty;
        _version = stored.Version;
        var pending = new List<PendingTransactionState<TState>>();
        foreach (PreparedState prepared in _record.Pending) pending.Add(await UnpackAsync(prepared));
        return new TransactionalStorageLoadResponse<TState>(_version.ETag,
            _record.Committed is { } committed ? (await UnpackAsync(committed)).State : new TState(),
            _record.Committed?.SequenceId ?? 0, _record.Metadata, pending);
    }

    /// <summary>False only for JSON that lacks the members of Orleans' record, such as <c>CommittedState</c>.</summary>
    private static bool MayBeTransactional(ReadOnlyMemory<byte> value) => value.Span is not [(byte)'{', .., (byte)'}']
        || Encoding.UTF8.GetString(value.Span).Contains("committed", StringComparison.OrdinalIgnoreCase);

    private async Task<string> StoreAsync(string? expectedETag, TransactionalStateMetaData metadata,
        List<PendingTransactionState<TState>>? statesToPrepare, long? commitUpTo, long? abortAfter)
    {
        if (RecordVersion.Parse(expectedETag) != _version) throw state.Conflict(_version.ETag, expectedETag);
        // Skip prepared states that are older than the state being committed; they would never be read.
        IEnumerable<PreparedState> prepared =
            (statesToPrepare ?? []).Where(pending => pending.SequenceId >= (commitUpTo ?? 0)).Select(Pack);
        TransactionalRecord next = _record.Apply(metadata, prepared, commitUpTo, abortAfter);
        (byte[] bytes, bool prepares) = (serializer.SerializeToArray(next), statesToPrepare is [_, ..]);
        StateTelemetry.NoteSize(StateTelemetry.Write, state, bytes);
        await options.SaveNamesAsync(options.RootOf(typeof(TState)), CancellationToken.None);
        RecordWrite write = await owner.WriteAsync(bytes, _version, prepares, CancellationToken.None);
        string etag = state.ETagAfter(write, expectedETag)!;
        (_record, _version) = (next, write.Version);
        return etag;
    }

    private PreparedState Pack(PendingTransactionState<TState> pending) => new(pending.SequenceId,
        pending.TransactionId, pending.TimeStamp, pending.TransactionManager, state.Serialize(pending.State, options));

    private async Task<PendingTransactionState<TState>> UnpackAsync(PreparedState prepared) => new()
    {
        SequenceId = prepared.SequenceId,
        TransactionId = prepared.TransactionId,
        TimeStamp = prepared.TimeStamp,
        TransactionManager = prepared.Manager,
        State = await state.DeserializeAsync<TState>(prepared.State, options, CancellationToken.None) ?? new TState(),
    };
}
