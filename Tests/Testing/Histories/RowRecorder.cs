using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Histories;

/// <summary>Reads and commits for the workloads, and records every version that the store returns. Any thread may
/// call it.</summary>
internal sealed class RowRecorder(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly ConcurrentQueue<RowObservation> _calls = new();
    private long _last;

    public IEnumerable<RowObservation> Calls => _calls;

    /// <summary>
    /// Whether an exception guarantees that nothing was written. This includes the refusal of a cluster that does not
    /// accept transactions yet: all its nodes must first report their version, and faults can delay that.
    /// </summary>
    public static bool IsRefusal(Exception failure) =>
        failure is UnavailableException or ObjectDisposedException or UpgradeNeededException;

    /// <summary>Whether a write got no answer. An inner exception would mean a bug in the client.</summary>
    public static bool IsUnknown(Exception failure) => failure is OutcomeUnknownException { InnerException: null };

    /// <summary>The time in ticks. It grows with each call, so it also orders events of the same moment.</summary>
    public long Stamp()
    {
        lock (_lock) return _last = Math.Max(_last + 1, time.GetElapsedTime(0).Ticks);
    }

    /// <returns>Null if the key is missing.</returns>
    public async Task<string?> ReadAsync(StoreTransaction transaction, string key)
    {
        long invoked = Stamp();
        VersionedValue? row = await transaction.ReadAsync(key);
        string? value = row?.Text;
        _calls.Enqueue(new RowObservation(key, row?.Version ?? 0, value, invoked, Stamp()));
        return value;
    }

    /// <param name="transaction">Writes each key at most once, and deletes only keys that exist.</param>
    /// <returns>False after a conflict.</returns>
    public async Task<bool> CommitAsync(StoreTransaction transaction)
    {
        long invoked = Stamp();
        TransactionResult result = await transaction.CommitAsync();
        long returned = Stamp();
        foreach ((WriteOperation write, long version) in transaction.Writes.Zip(result.Versions))
        {
            _calls.Enqueue(new RowObservation(Operation.Text(write.Key.Span), version,
                StoreOperations.Text(write.Value), invoked, returned, IsWrite: true));
        }
        return result.Committed;
    }
}
