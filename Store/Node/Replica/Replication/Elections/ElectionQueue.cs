namespace Orleans.Raft.Node;

/// <summary>
/// Limits how many of a node's replicas begin to look for a leader, or wake for the cluster's news, each second.
/// Thousands at once would take so much processor time that no election ends within its timeout. Thread-safe.
/// </summary>
internal sealed class ElectionQueue
{
    /// <summary>400 replicas are admitted at once, and then up to 200 each second.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromMilliseconds(5), Burst = 400 * Spacing;

    /// <summary>
    /// At most this many admissions wait for their replicas' turns, so a busy node admits fewer. That also limits each
    /// tick, and allows the full rate with the default tick of 25 ms.
    /// </summary>
    private const int MostOnTheirWay = 5;

    /// <summary>The queue waits while more replicas than this are still to be opened.</summary>
    private const int MostUnopened = 400;

    /// <summary>The queue waits only while this many replicas open within each <see cref="OpeningStepLimit"/>.</summary>
    private const int OpeningStep = 50;

    private static readonly TimeSpan OpeningStepLimit = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();

    // One for each rank.
    private readonly Queue<(ElectionTicket Ticket, ElectionRank Rank)>[] _queues = [new(), new(), new()];
    private readonly HashSet<(ElectionTicket, ElectionRank)> _queued = [];
    private TimeSpan _spentUntil;
    private int _onTheirWay;

    // How many replicas were open when their number last rose by a step, and when that was. Only ticks use this.
    private (int Open, TimeSpan At) _lastStep;

    /// <summary>Whether replicas wait to be admitted.</summary>
    public bool IsCrowded
    {
        get
        {
            lock (_lock) return _queued.Count > 0;
        }
    }

    /// <summary>Whether a replica is admitted now. If not, it is admitted by a later tick.</summary>
    public bool TryEnter(ElectionTicket ticket, ElectionRank rank, TimeSpan now)
    {
        lock (_lock)
        {
            if (_queued.Count == 0 && TrySpend(now)) return true;
            if (_queued.Add((ticket, rank))) _queues[(int)rank].Enqueue((ticket, rank));
            return false;
        }
    }

    /// <summary>
    /// Admits replicas, unless many are still being opened. A group that is elected before all its replicas are open cannot
    /// fall silent, and the heartbeats of thousands would leave no processor time for opening the rest. One caller at a time.
    /// </summary>
    public void Tick(TimeSpan now, int open, int unopened)
    {
        _lastStep.Open = Math.Min(_lastStep.Open, open);
        if (open >= _lastStep.Open + OpeningStep) _lastStep = (open, now);
        if (unopened > MostUnopened && now - _lastStep.At < OpeningStepLimit) return;
        while (TakeNext(now) is { } ticket) ticket.AdmitLater();
    }

    /// <summary>Called when an admission by <see cref="Tick"/> has reached its replica.</summary>
    public void NoteArrived()
    {
        lock (_lock) _onTheirWay--;
    }

    private ElectionTicket? TakeNext(TimeSpan now)
    {
        lock (_lock)
        {
            while (_queued.Count > 0 && _onTheirWay < MostOnTheirWay)
            {
                Queue<(ElectionTicket Ticket, ElectionRank Rank)> queue = _queues.First(ranked => ranked.Count > 0);
                ElectionTicket ticket = queue.Peek().Ticket;
                bool isWaiting = ticket.IsWaiting;
                if (isWaiting && !TrySpend(now)) break;
                _queued.Remove(queue.Dequeue());
                if (!isWaiting) continue;
                _onTheirWay++;
                return ticket;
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

/// <summary>The order in which waiting replicas are admitted.</summary>
internal enum ElectionRank
{
    /// <summary>It is expected to lead. These go first, so that the nodes work on different groups.</summary>
    Chosen,

    Other,

    /// <summary>A silent leader, whose group can serve while it waits.</summary>
    Leader,
}
