using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Builds a leader's report to the controller on its group's size, load and members. Used only within the replica's
/// turn, but any thread may read <see cref="Current"/>.
/// </summary>
internal sealed class LeaderReport(Replica replica)
{
    // While nothing changes, a report may be this old.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(250);

    private volatile GroupReport? _current;
    private TimeSpan _madeAt;
    private MergeState _merges = MergeState.None;

    // The members that were present when the group fell silent. They were not expected to answer until it woke.
    private readonly HashSet<ReplicaId> _rested = [];
    private TimeSpan? _wokeAt;

    /// <summary>
    /// A recent report on the group; null unless this replica leads and has applied an entry of its own term.
    /// </summary>
    public GroupReport? Current => _current;

    public LoadMeter Meter { get; } = new();

    /// <summary>The key that divides the recent requests; null if none does.</summary>
    public ReadOnlyMemory<byte>? FindSplitKey() =>
        Meter.Keys.Advise(CanSplitAt).SplitKey is { } key ? key : default(ReadOnlyMemory<byte>?);

    /// <summary>Builds a new report if something has changed or the last report is too old.</summary>
    /// <param name="turnBegan">Null if there was no report when the turn began.</param>
    public void Update(TimeSpan? turnBegan)
    {
        RaftNode core = replica.Core;
        GroupState state = replica.State;
        bool leads = replica.StopReason is null && core.Role == Role.Leader && state.LastApplied.Term == core.Term;
        GroupReport? before = _current;
        if (!leads && before is null) return;
        TimeSpan now = replica.Now;
        if (turnBegan is { } began) Meter.CountTurn(now - began);
        bool isNews = !leads || before is null || before.Term != core.Term
            || !ReferenceEquals(before.Descriptor, state.Descriptor) || !ReferenceEquals(_merges, state.Merges);
        // A silent replica may have no turn for a long time, so its last report must be exact.
        if (!isNews && !core.IsSilent && now - _madeAt < MaxAge) return;
        if (before is null) Meter.Restart(now);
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
        double threshold = replica.Host.SplitOperationsPerSecond;
        Meter.Measure(now, threshold, replica.Host.HasIdleCores, CanSplitAt);
        if (core.IsSilent) Meter.NoteSilence();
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
        return new GroupReport(state.Descriptor, core.Term, state.KeyValueBytes, state.KeyCount,
            Meter.OperationsPerSecond, Meter.WeightedPerSecond > threshold ? Meter.Load.Advice.SplitKey : null, members)
        {
            Load = Meter.Load,
            Merges = MergeProgress.Of(state.Merges),
        };
    }

    private bool CanSplitAt(byte[] key) => replica.State.CanSplitAt(key);
}
