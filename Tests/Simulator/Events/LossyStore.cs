using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Leaves the outcome of some commits unknown: the answer is lost, or the request arrives only before a later call.
/// The simulator's own faults rarely outlast a client's retries.
/// </summary>
internal sealed class LossyStore(IKeyValueStore store, Random random) : FakeStore(store)
{
    private StoreTransaction? _late;
    private bool _isCutOff;

    public override async Task<TransactionResult> CommitAsync(StoreTransaction transaction,
        CancellationToken cancellationToken)
    {
        await DeliverLateAsync();
        if (random.Next(6) > 0) return await Inner.CommitAsync(transaction, cancellationToken);
        if (random.Next(3) == 0) _late = transaction;
        else await Inner.CommitAsync(transaction, cancellationToken);
        _isCutOff = random.Next(4) > 0;
        throw new OutcomeUnknownException("The simulator has withheld the answer.");
    }

    public override async Task<VersionedValue?> ReadAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken)
    {
        (bool wasCutOff, _isCutOff) = (_isCutOff, false);
        if (wasCutOff) throw new UnavailableException("The simulator has cut the connection.");
        await DeliverLateAsync();
        return await Inner.ReadAsync(key, options, cancellationToken);
    }

    public override Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family,
        CancellationToken cancellationToken) =>
        Inner.DeleteRangeAsync(range, family, cancellationToken);

    private async Task DeliverLateAsync()
    {
        if (_late is not { } late || random.Next(2) == 0) return;
        _late = null;
        await Inner.CommitAsync(late, CancellationToken.None);
    }
}
