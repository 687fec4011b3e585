using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Creates the storage of each transactional state.</summary>
internal sealed class RaftTransactionalStorageFactory(
    RecordStore records, GrainKeys keys, OrleansRaftTransactionalStateOptions options, Serializer serializer)
    : ITransactionalStateStorageFactory
{
    public ITransactionalStateStorage<TState> Create<TState>(string stateName, IGrainContext context)
        where TState : class, new() => Create<TState>(new StateRecord(context.GrainId, stateName));

    public ITransactionalStateStorage<TState> Create<TState>(StateRecord state) where TState : class, new() =>
        new RaftTransactionalStorage<TState>(records, state, keys.Of(state.Grain, state.Name), options, serializer);
}

/// <summary>Keeps a committed state and its prepared successors in one record, so each step is atomic.</summary>
internal sealed class RaftTransactionalStorage<TState>(
    RecordStore records, StateRecord state, byte[] key, OrleansRaftStateOptions options, Serializer serializer)
    : ITransactionalStateStorage<TState> where TState : class, new()
{
    // Invariant: _record is what the store held at _version. A failed write changes neither.
    private TransactionalRecord _record = TransactionalRecord.Empty;
    private RecordVersion _version;
    private bool _hasUnansweredWrite;

    public async Task<TransactionalStorageLoadResponse<TState>> Load()
    {
        if (_hasUnansweredWrite) await FenceAsync();
        StoredRecord? stored = await records.ReadAsync(key, CancellationToken.None);
        _record = stored?.Value is { } bytes
            ? serializer.Deserialize<TransactionalRecord>(bytes) ?? throw RowFormat.Unreadable(key)
            : TransactionalRecord.Empty;
        _version = stored?.Version ?? default;
        return new TransactionalStorageLoadResponse<TState>(_version.ETag,
            _record.Committed is { } committed ? Unpack(committed).State : new TState(),
            _record.Committed?.SequenceId ?? 0, _record.Metadata, Array.ConvertAll(_record.Pending, Unpack));
    }

    public async Task<string> Store(string? expectedETag, TransactionalStateMetaData metadata,
        List<PendingTransactionState<TState>>? statesToPrepare, long? commitUpTo, long? abortAfter)
    {
        if (RecordVersion.Parse(expectedETag) != _version) throw state.Conflict(_version.ETag, expectedETag);
        // Skip prepared states that are older than the state being committed; they would never be read.
        IEnumerable<PreparedState> prepared =
            (statesToPrepare ?? []).Where(pending => pending.SequenceId >= (commitUpTo ?? 0)).Select(Pack);
        TransactionalRecord next = _record.Apply(metadata, prepared, commitUpTo, abortAfter);
        _hasUnansweredWrite = true;
        RecordWrite write =
            await records.WriteAsync(key, serializer.SerializeToArray(next), _version, CancellationToken.None);
        _hasUnansweredWrite = false;
        string etag = state.ETagAfter(write, expectedETag)!;
        (_record, _version) = (next, write.Version);
        return etag;
    }

    /// <summary>
    /// Gives the record a new version, so that an earlier write with an unknown outcome can no longer be applied.
    /// Orleans treats a transaction as aborted if the loaded state has no commit record for it, so a delayed write must
    /// not add the commit record afterwards.
    /// </summary>
    private async Task FenceAsync()
    {
        StoredRecord? stored = await records.ReadAsync(key, CancellationToken.None);
        ReadOnlyMemory<byte> same = stored?.Value ?? serializer.SerializeToArray(TransactionalRecord.Empty);
        // A conflict means that the record has a new version already.
        await records.WriteAsync(key, same, _version, CancellationToken.None);
        _hasUnansweredWrite = false;
    }

    private PreparedState Pack(PendingTransactionState<TState> pending) => new(pending.SequenceId,
        pending.TransactionId, pending.TimeStamp, pending.TransactionManager, state.Serialize(pending.State, options));

    private PendingTransactionState<TState> Unpack(PreparedState prepared) => new()
    {
        SequenceId = prepared.SequenceId,
        TransactionId = prepared.TransactionId,
        TimeStamp = prepared.TimeStamp,
        TransactionManager = prepared.Manager,
        State = options.GrainStorageSerializer.Deserialize<TState>(prepared.State) ?? new TState(),
    };
}
