using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Notices transactions that their client has not finished in time, and has the node resolve them. Resolving is safe at
/// any moment, so the leader's own clock is good enough. Used only within the replica's turn.
/// </summary>
internal sealed class OverdueTransactions(Replica replica)
{
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a client has to finish a transaction that has committed.</summary>
    private static readonly TimeSpan FinishPatience = TimeSpan.FromMilliseconds(500);

    private Dictionary<TransactionId, TimeSpan> _firstSeen = [];
    private TimeSpan _nextLook;
    private Task _resolving = Task.CompletedTask;

    public void Tick()
    {
        GroupState state = replica.State;
        if (state.Transactions.IsEmpty) return;
        TimeSpan now = replica.Now;
        if (now < _nextLook) return;
        _nextLook = now + LookPeriod;

        // Followers track the waiting time too, so that a new leader does not start the wait again.
        OpenTransaction[] all = state.Transactions.Snapshot().All;
        Dictionary<TransactionId, TimeSpan> before = _firstSeen;
        _firstSeen = [];
        foreach (OpenTransaction open in all) _firstSeen[open.Id] = before.GetValueOrDefault(open.Id, now);

        if (replica.Core.Role != Role.Leader || state.IsFrozen || !_resolving.IsCompleted) return;
        OpenTransaction[] overdue = Array.FindAll(all, open => now - _firstSeen[open.Id] >= PatienceFor(open));
        if (overdue.Length > 0) _resolving = replica.Host.ResolveAsync(overdue, state.Limits);
    }

    private static TimeSpan PatienceFor(OpenTransaction open) => open is PreparedPart part
        ? TimeSpan.FromMilliseconds(TransactionStep.Of(part.Prepare).PatienceMilliseconds)
        : FinishPatience;
}
