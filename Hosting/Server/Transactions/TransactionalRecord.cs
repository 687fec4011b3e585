using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>
/// The stored form of a transactional state. The state values are written with the application's serializer. Everything
/// else is written with Orleans' own serializer, because it contains grain references that other serializers may not
/// understand.
/// </summary>
/// <param name="Committed">Null before the first commit.</param>
/// <param name="Pending">In the order of their sequence ids, which are all above the committed one.</param>
[GenerateSerializer, Alias("orleans-raft.transactional-record")]
internal sealed record TransactionalRecord(
    PreparedState? Committed, PreparedState[] Pending, TransactionalStateMetaData Metadata)
{
    public static TransactionalRecord Empty => new(Committed: null, [], new TransactionalStateMetaData());

    /// <summary>Aborts, prepares and commits, in this order.</summary>
    public TransactionalRecord Apply(
        TransactionalStateMetaData metadata, IEnumerable<PreparedState> prepared, long? commitUpTo, long? abortAfter)
    {
        var states = new SortedList<long, PreparedState>();
        IEnumerable<PreparedState> kept = Pending.Where(state => state.SequenceId <= (abortAfter ?? long.MaxValue));
        foreach (PreparedState state in kept.Concat(prepared)) states[state.SequenceId] = state;

        PreparedState? committed = Committed;
        if (commitUpTo > (committed?.SequenceId ?? 0) && !states.TryGetValue(commitUpTo.Value, out committed))
            throw new InvalidOperationException($"State {commitUpTo} cannot be committed, because it is not prepared.");
        long last = committed?.SequenceId ?? 0;
        return new TransactionalRecord(committed, [.. states.Values.Where(state => state.SequenceId > last)], metadata);
    }
}

/// <summary>The state that one transaction wrote.</summary>
[GenerateSerializer, Alias("orleans-raft.prepared-state")]
internal sealed record PreparedState(
    long SequenceId, string TransactionId, DateTime TimeStamp, ParticipantId Manager, ReadOnlyMemory<byte> State);
