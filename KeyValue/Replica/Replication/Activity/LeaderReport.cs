using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Builds a leader's report to the controller on its group's size, load and members. Used only within the replica's
/// turn, but any thread may read <see cref="Current"/>.
/// </summary>
internal sealed class LeaderReport(Replica replica)
{
    // This many reads cost about as much as one write.
    private const int ReadsPerWrite = 4;

    // While nothing changes, a report may be this old.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RateAge = TimeSpan.FromSeconds(1);

    private readonly KeySample _sample = new();
    private volatile GroupReport? _current;
    private TimeSpan _madeAt;
    private MergeState _merges = MergeState.None;
    private long _writes;
    private long _reads;
    private double _operationsPerSecond;
    private double _loadPerSecond;
    private (TimeSpan At, long Writes, long Reads) _rateStart;

    // The members that were present when the group fell silent. They were not expected to answer until it woke.
    private readonly HashSet<ReplicaId> _rested = [];
    private TimeSpan? _wokeAt;

    /// <summary>
    /// A recent report on the group; null unless this replica leads and has applied an entry of its own term.
    /// </summary>
    public GroupReport? Current => _current;

    /// <summary>
    /// Whether the next request's key should be sampled. The caller need not parse the key otherwise.
    /// </summary>
    public bool WantsKey() => _sample.Wants();

    public void AddKey(ReadOnlySpan<byte> key) => _sample.Add(QueueKeys.ForSplit(key));

    public void CountWrites(int count) => _writes += count;

    public void CountReads(int count) => _reads += count;

    /// <summary>The median key of recent requests; null if no key divides them.</summary>
    public ReadOnlyMemory<byte>? FindSplitKey() => _sample.Middle(key => replica.State.CanSplitAt(key));

    /// <summary>Clears the key sample, which no longer applies once the range has changed.</summary>
    public void ForgetKeys() => _sample.Clear();

    /// <summary>
    /// Resets the measured load, because it was measured while this replica was a follower or had a larger range.
    /// </summary>
    public void MeasureAnew()
    {
        _operationsPerSecond = _loadPerSecond = 0;
        _rateStart = (replica.Now, _writes, _reads);
    }

    /// <summary>Builds a new report if something has changed or the last report is too old.</summary>
    public void Update()
    {
        RaftNode core = replica.Core;
        GroupState state = replica.State;
        bool leads = replica.StopReason is null && core.Role == Role.Leader && state.LastApplied.Term == core.Term;
        GroupReport? before = _current;
        if (!leads && before is null) return;
        TimeSpan now = replica.Now;
        bool isNews = !leads || before is null || before.Term != core.Term
            || !ReferenceEquals(before.Descriptor, state.Descriptor) || !ReferenceEquals(_merges, state.Merges);
        // A silent replica may have no turn for a long time, so its last report must be exact.
        if (!isNews && !core.IsSilent && now - _madeAt < MaxAge) return;
        if (before is null) MeasureAnew();
        _madeAt = now;
        _merges = state.Merges;
        _current = leads ? Make(now) : null;
        // The next move waits until the controller has promoted the learner.
        if (!isNews && HasLearnerCaughtUp(before!, _current!)) replica.Host.NoteGroupChanged();
        if (!isNews) return;
        replica.Host.NoteGroupChanged();
        if (_current is { } current) replica.Host.Activity?.NoteReport(before, current);
    }

    private static bool HasLearnerCaughtUp(GroupReport before, GroupReport now) =>
        now.Descriptor.Replicas.Any(one => one.Role == ReplicaRole.Learner && IsCaughtUp(now, one.Id) && !IsCaughtUp(before, one.Id));

    private static bool IsCaughtUp(GroupReport report, ReplicaId id) =>
        report.Members.Any(member => member.Id == id && member.IsCaughtUp);

    private GroupReport Make(TimeSpan now)
    {
        RaftNode core = replica.Core;
        GroupState state = replica.State;
        Measure(now);
        var members = new List<ModelMember>();
        _wokeAt = core.IsSilent ? null : _wokeAt ?? now;
        if (core.IsSilent || _current?.Term != core.Term) _rested.Clear();
        foreach (Member member in core.Configuration.Members)
        {
            if (core.GetProgress(member.Id) is not { } progress) continue;
            // A member that agreed to fall silent has the whole log and is not expected to answer.
            if (core.IsSilent && !progress.IsAbsent) _rested.Add(member.Id);
            TimeSpan heardAt = _rested.Contains(member.Id) && !(progress.LastHeard > _wokeAt)
                ? _wokeAt ?? now
                : progress.LastHeard;
            members.Add(new ModelMember(member.Id, (core.IsSilent && !progress.IsAbsent) || progress.IsCaughtUp,
                now - heardAt));
        }
        ReadOnlyMemory<byte>? middle = _loadPerSecond > replica.Host.SplitOperationsPerSecond ? FindSplitKey() : null;
        return new GroupReport(state.Descriptor, core.Term, state.KeyValueBytes, state.KeyCount, _operationsPerSecond,
            middle?.ToArray(), members)
        {
            Merges = MergeProgress.Of(state.Merges),
        };
    }

    private void Measure(TimeSpan now)
    {
        if (now - _rateStart.At >= RateAge)
        {
            double seconds = (now - _rateStart.At).TotalSeconds;
            double writes = (_writes - _rateStart.Writes) / seconds, reads = (_reads - _rateStart.Reads) / seconds;
            _operationsPerSecond = writes + reads;
            _loadPerSecond = writes + (reads / ReadsPerWrite);
            _rateStart = (now, _writes, _reads);
        }
        // Set a silent group's load to zero now, because no further measurement runs while it is silent.
        if (replica.Core.IsSilent) _operationsPerSecond = _loadPerSecond = 0;
    }
}
