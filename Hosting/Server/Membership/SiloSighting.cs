namespace Orleans.Raft.Server;

/// <summary>Remembers another silo's membership row, and the local time at which this silo read it.</summary>
internal sealed class SiloSighting
{
    private readonly TimeProvider _time;
    private readonly int _votesForDeath;
    private readonly long _firstReadAt;
    private readonly DateTime _started;
    private DateTime _heartbeat;
    private Moment _heartbeatRead;
    private List<Tuple<SiloAddress, DateTime>> _votes;

    /// <summary>
    /// The latest votes to declare the silo dead, in the order in which they were read. Invariant: they are fewer than
    /// a death needs. Had more been valid at once, the silo would already have been declared dead, and Orleans stops a
    /// silo that sees enough votes against a living one.
    /// </summary>
    private (Tuple<SiloAddress, DateTime> Vote, Moment Read)[] _latestVotes = [];

    /// <summary>Votes that are already in the row do not count, because their age is unknown.</summary>
    public SiloSighting(MembershipEntry entry, TimeProvider time, int votesForDeath)
    {
        _votesForDeath = votesForDeath;
        _time = time;
        _firstReadAt = time.GetTimestamp();
        _started = entry.StartTime;
        _heartbeat = entry.IAmAliveTime;
        _heartbeatRead = new Moment(time);
        _votes = VotesIn(entry);
    }

    /// <summary>How long the silo has been known.</summary>
    public TimeSpan Age => _time.GetElapsedTime(_firstReadAt);

    public void Update(MembershipEntry entry)
    {
        if (entry.IAmAliveTime != _heartbeat)
        {
            _heartbeat = entry.IAmAliveTime;
            _heartbeatRead = new Moment(_time);
        }
        List<Tuple<SiloAddress, DateTime>> votes = VotesIn(entry);
        _latestVotes = [.. _latestVotes.Where(latest => votes.Contains(latest.Vote))
            .Concat(votes.Except(_votes).Select(added => (added, new Moment(_time)))).TakeLast(_votesForDeath - 1)];
        _votes = votes;
    }

    public void CountAsHeard() => _heartbeatRead = new Moment(_time);

    /// <summary>Makes an entry whose times Orleans may compare with this machine's clock.</summary>
    public MembershipEntry Translate(MembershipEntry entry)
    {
        TimeSpan ran = _heartbeat > _started ? _heartbeat - _started : TimeSpan.Zero;
        return With(entry, _heartbeatRead.Utc - ran, _heartbeatRead.Utc,
            [.. _latestVotes.Select(latest => Tuple.Create(latest.Vote.Item1, latest.Read.Utc))]);
    }

    /// <summary>
    /// Reverses <see cref="Translate"/> before an entry is written back to the membership table. The local timestamps
    /// that it substituted are replaced with the table's originals. A heartbeat or vote that Orleans added is kept.
    /// </summary>
    public MembershipEntry Restore(MembershipEntry entry) => With(entry, _started,
        entry.IAmAliveTime == _heartbeatRead.Utc ? _heartbeat : entry.IAmAliveTime,
        [.. VotesIn(entry).Select(vote => _latestVotes.FirstOrDefault(latest =>
            vote.Item1.Equals(latest.Vote.Item1) && vote.Item2 == latest.Read.Utc).Vote ?? vote)]);

    private static List<Tuple<SiloAddress, DateTime>> VotesIn(MembershipEntry entry) => entry.SuspectTimes ?? [];

    private static MembershipEntry With(MembershipEntry entry, DateTime started, DateTime heartbeat,
        List<Tuple<SiloAddress, DateTime>> votes) => new()
    {
        SiloAddress = entry.SiloAddress,
        Status = entry.Status,
        SuspectTimes = votes,
        ProxyPort = entry.ProxyPort,
        HostName = entry.HostName,
        SiloName = entry.SiloName,
        RoleName = entry.RoleName,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        StartTime = started,
        IAmAliveTime = heartbeat,
    };

    /// <summary>A point in time whose age stays correct even if the system clock is adjusted.</summary>
    private sealed class Moment(TimeProvider time)
    {
        private static readonly TimeSpan Drift = TimeSpan.FromSeconds(1);

        private readonly long _at = time.GetTimestamp();
        private DateTime _utc = time.GetUtcNow().UtcDateTime;

        /// <summary>
        /// This moment in UTC. The value changes only if the system clock is adjusted, so that <see cref="Restore"/>
        /// can recognise it by equality.
        /// </summary>
        public DateTime Utc
        {
            get
            {
                DateTime utc = time.GetUtcNow().UtcDateTime - time.GetElapsedTime(_at);
                if ((utc - _utc).Duration() > Drift) _utc = utc;
                return _utc;
            }
        }
    }
}
