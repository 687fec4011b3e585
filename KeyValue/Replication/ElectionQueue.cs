namespace Orleans.Raft.KeyValue;

/// <summary>
/// Limits how many of a node's replicas begin to look for a leader each second. Thousands of elections at once would
/// take so much processor time that none ends within its timeout. Thread-safe.
/// </summary>
internal sealed class ElectionQueue
{
    /// <summary>400 replicas are admitted at once, and then 200 each second.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromMilliseconds(5), Burst = 400 * Spacing;

    private readonly Lock _lock = new();

    // The replicas that are expected to lead go first, so that the nodes work on different groups.
    private readonly Queue<ElectionTicket> _chosen = new();
    private readonly Queue<ElectionTicket> _others = new();
    private readonly HashSet<ElectionTicket> _queued = [];
    private TimeSpan _spentUntil;

    /// <summary>Whether a replica is admitted now. If not, it is admitted by a later tick.</summary>
    public bool TryEnter(ElectionTicket ticket, bool isChosen, TimeSpan now)
    {
        lock (_lock)
        {
            if (_queued.Count == 0 && TrySpend(now)) return true;
            if (_queued.Add(ticket)) (isChosen ? _chosen : _others).Enqueue(ticket);
            return false;
        }
    }

    public void Tick(TimeSpan now)
    {
        while (TakeNext(now) is { } ticket) ticket.AdmitLater();
    }

    private ElectionTicket? TakeNext(TimeSpan now)
    {
        lock (_lock)
        {
            while (_queued.Count > 0)
            {
                Queue<ElectionTicket> queue = _chosen.Count > 0 ? _chosen : _others;
                ElectionTicket ticket = queue.Peek();
                bool isWaiting = ticket.IsWaiting;
                if (isWaiting && !TrySpend(now)) break;
                _queued.Remove(queue.Dequeue());
                if (isWaiting) return ticket;
            }
            return null;
        }
    }

    private bool TrySpend(TimeSpan now)
    {
        if (_spentUntil >= now + Burst) return false;
        _spentUntil = (_spentUntil > now ? _spentUntil : now) + Spacing;
        return true;
    }
}
