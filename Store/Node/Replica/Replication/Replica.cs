using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// One replica of one group. It drives a <see cref="RaftNode"/>, its storage and its state machine. All inputs are
/// queued in an inbox and processed in turns. A turn is one task on the injected scheduler that drains the inbox, and a
/// replica's turns never overlap. Any thread may call the public members.
/// </summary>
/// <remarks>
/// Invariant: the core, the state and their helper objects are accessed only within a turn. Asynchronous work, such as
/// writing a snapshot, uses only the data passed to it, and posts its result to the inbox.
/// </remarks>
internal sealed partial class Replica : IPersistenceObserver, INodeWatcher, ILocalReplica
{
    private readonly ReplicaInbox _inbox;
    private readonly RequestServer _requests;
    private readonly LeaderDuties _duties;
    private readonly ChangeKeeper _changes;
    private readonly GroupMembers _members;
    private readonly StorageWatch _storageWatch;
    private readonly FirstCampaigns _campaigns = new();
    private readonly LeaderReport _report;
    private readonly TurnCounters _counters;
    private readonly StopSignal _stop = new();
    private volatile ReplicaSummary _summary;

    private Replica(
        IReplicaHost host, IReplicaStorage storage, RaftNode core, GroupState state, TaskScheduler scheduler,
        bool isSplitOff)
    {
        Host = host;
        Storage = storage;
        Core = core;
        State = state;
        _inbox = new ReplicaInbox(this, scheduler, Options);
        _duties = new LeaderDuties(this);
        _changes = new ChangeKeeper(this);
        _members = new GroupMembers(this);
        _storageWatch = new StorageWatch(this);
        Snapshots = new ReplicaSnapshots(this, scheduler, isSplitOff);
        _report = new LeaderReport(this);
        Silence = new SilenceKeeper(this, _duties.Expiry, _changes);
        _counters = new TurnCounters(host.Counters);
        _requests = new RequestServer(this, _inbox, _duties.Clock, _changes, _report.Meter, _counters);
        Maintenance = new ReplicaMaintenance(this);
        _lastSeen = SeenNow;
        _summary = Summarize();
        Host.Learn(State.Descriptor);
        Level.TellNode();
    }

    public GroupId Group => Storage.Group;

    public ReplicaId Id => Core.Id;

    internal IReplicaHost Host { get; }

    internal IReplicaStorage Storage { get; }

    /// <summary>Use this only within a turn. Tests may also use it between turns.</summary>
    internal RaftNode Core { get; }

    /// <summary>Use this only within a turn. Tests may also use it between turns.</summary>
    internal GroupState State { get; private set; }

    internal ReplicaSnapshots Snapshots { get; }

    internal SilenceKeeper Silence { get; }

    internal LeaderDuties Duties => _duties;

    internal GroupLevel Level => _duties.Level;

    internal ReplicaMaintenance Maintenance { get; }

    internal ReplicaOptions Options => Host.ReplicaOptions;

    internal FaultPoints Faults => Host.Faults;

    internal ILogger Logger => Host.Logger;

    internal TimeSpan Now => Host.Now;

    /// <summary>The number of turns so far. Tests use it to see whether anything can have changed.</summary>
    internal long Turns => _counters.Turns;

    /// <summary>Identifies this opening of the replica's storage. A later opening has a higher number.</summary>
    public ulong Incarnation => Storage.Incarnation;

    /// <summary>Why the replica stopped for good; null while it works.</summary>
    public string? StopReason => _stop.Reason;

    /// <summary>Completes when the replica has stopped for good.</summary>
    public Task Stopped => _stop.Completed;

    /// <summary>
    /// The group's range and members as this replica knows them; unknown while it waits for its first snapshot.
    /// </summary>
    public GroupDescriptor Descriptor => _summary.Descriptor;

    /// <summary>Estimated heap bytes of its keys and values.</summary>
    public long MemoryBytes => _summary.MemoryBytes;

    /// <summary>The exact size of the replica's keys and values, in bytes.</summary>
    public long KeyValueBytes => _summary.KeyValueBytes;

    /// <summary>For figures that must be of the same moment.</summary>
    internal ReplicaSummary Summary => _summary;

    TimeProvider ILocalReplica.Time => Host.Time;

    LogIndex? ILocalReplica.LogEnd => Maintenance.LogEnd;

    (GroupDescriptor Descriptor, long KeyValueBytes, long LastVersion) ILocalReplica.DescribeRows()
    {
        ReplicaSummary summary = _summary;
        return (summary.Descriptor, summary.KeyValueBytes, summary.LastVersion);
    }

    /// <summary>The estimated size of a snapshot of its state.</summary>
    internal long SnapshotBytes => _summary.SnapshotBytes;

    /// <summary>The part of <see cref="MemoryBytes"/> that a checkpoint frees; null for rows in memory.</summary>
    internal long? UnsavedBytes => _summary.UnsavedBytes;

    /// <summary>The part of <see cref="MemoryBytes"/> that no checkpoint frees.</summary>
    internal long LastingBytes => _summary.LastingBytes;

    /// <summary>The estimated size of what its next checkpoint writes.</summary>
    internal long CheckpointBytes => UnsavedBytes ?? SnapshotBytes;

    /// <inheritdoc cref="StopSignal.IsDamaged"/>
    internal bool IsDamaged => _stop.IsDamaged;

    /// <inheritdoc cref="StopSignal.KeepsRows"/>
    internal bool KeepsRows => _stop.KeepsRows;

    internal byte[]? DamagedKey => _stop.DamagedKey;

    /// <summary>Payload bytes of the log entries it keeps in memory.</summary>
    internal long LogBytes => _summary.LogBytes;

    /// <summary>
    /// Whether the replica is empty: it has no state, and no acknowledged entries that are waiting for an initial
    /// state.
    /// </summary>
    internal bool HoldsNothing => Descriptor.IsUnknown && !AwaitsBase;

    /// <summary>
    /// The number of messages that the core refused or that came from a node which does not host the sending replica.
    /// </summary>
    public long RefusedMessages => _summary.RefusedMessages;

    /// <summary>
    /// The number of messages dropped because they arrived faster than the replica could process them.
    /// </summary>
    public long DroppedMessages => _inbox.DroppedMessages;

    /// <summary>The node that this replica believes is the leader; null if unknown.</summary>
    public NodeName? Leader => _summary.Leader;

    /// <summary>
    /// Why the last snapshot, taken here or sent by the leader, could not be written; null if it was written.
    /// </summary>
    public string? SnapshotProblem => Snapshots.Problem;

    /// <summary>Whether the replica is silent or has stopped, and so needs no ticks.</summary>
    public bool IsAsleep => Silence.IsAsleep;

    /// <summary>
    /// Whether the next tick can wait for a heartbeat interval, because this replica follows a leader and no election
    /// is due before then.
    /// </summary>
    public bool NeedsFewTicks => Silence.Ticks.NeedsFewTicks;

    /// <summary>
    /// How long a leader can do without ticks after one more tick: until its next heartbeat, but at most 100 ms. Zero
    /// if this replica does not lead or has other timed work. Read it just before calling <see cref="Tick"/>.
    /// </summary>
    public TimeSpan PauseAfterTick => Silence.Ticks.PauseAfterTick;

    /// <summary>
    /// A recent report on the group; null unless this replica leads and has applied an entry of its own term.
    /// </summary>
    internal GroupReport? Report => _report.Current;

    /// <summary>
    /// Whether this replica led at the end of its last turn, and has answered all requests, including watches. The
    /// store itself does not use this.
    /// </summary>
    public bool LeadsWithoutRequests => _summary.Role == Role.Leader && WaitingRequests == 0;

    /// <summary>The number of requests that the replica has not answered yet.</summary>
    internal int WaitingRequests => _inbox.WaitingRequests;

    /// <summary>The total size of the unanswered requests and of the queued messages from peers.</summary>
    internal long WaitingBytes => _inbox.WaitingBytes;

    public ReplicaStatus Status
    {
        get
        {
            ReplicaSummary summary = _summary;
            return new ReplicaStatus(Group, Host.Name, PhaseOf(summary).Name, summary.Term, summary.Commit,
                summary.Applied, _stop.HasFailed ? StopReason : null);
        }
    }

    internal ReplicaPhase Phase => PhaseOf(_summary);

    /// <summary>
    /// Drives the replica's timers. Call it at least a few times per heartbeat interval, unless the replica is silent
    /// or has stopped. <see cref="NeedsFewTicks"/> and <see cref="PauseAfterTick"/> say which ticks may be skipped.
    /// </summary>
    public void Tick()
    {
        Silence.Ticks.IsTickWaiting = true;
        Post(TickInput.Instance);
    }

    /// <summary>
    /// Completes when the last tick has had its turn. Under overload, further ticks would only take the processors from
    /// that turn.
    /// </summary>
    public Task WaitForLastTickAsync() =>
        Silence.Ticks.IsTickWaiting ? AskAsync<bool>(static _ => true) : Task.CompletedTask;

    /// <summary>Queues a message from a peer, or drops it if the inbox is full.</summary>
    /// <param name="sender">The node it came from.</param>
    public void Deliver(ReplicaId from, NodeName sender, RaftMessage message) =>
        _inbox.PostOrDrop(new PeerMessageInput(from, sender, message));

    /// <summary>Runs a batch; see <see cref="GroupReplyStatus"/> for what the reply promises. Never throws.</summary>
    public Task<GroupReply> ExecuteAsync(GroupRequest request) => ExecuteAsync(request, timer: null);

    /// <param name="timer">Limits the time; null for no limit.</param>
    internal Task<GroupReply> ExecuteAsync(GroupRequest request, AttemptTimer? timer)
    {
        if (request.Kind == RequestKind.Administer) return Limit(Host.AdministerAsync(this, request));
        // A removed node gets no more updates, so its data may be old.
        if (Host.IsDismissed && Report is null) return Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));
        if (LogEndsRequest.FindNode(request) is not null) return Task.FromResult(Maintenance.DescribeLogEnds());
        bool usesReserve = request.Kind == RequestKind.WriteFromReserve;
        if (usesReserve) request = request with { Kind = RequestKind.Write };
        return request.Kind is RequestKind.Write or RequestKind.Restore
            && Host.WhyNoSpace(Descriptor, usesReserve) is { } reason
            ? Limit(WriteWithoutSpaceAsync(request, reason)) : EnqueueAsync(request, isOwn: false, timer);

        Task<GroupReply> Limit(Task<GroupReply> reply) => timer is null ? reply : Attempt.WithinAsync(reply, timer.Limit, Host.Time);
    }

    private Task<GroupReply> WriteWithoutSpaceAsync(GroupRequest request, string reason)
    {
        StoreLimits limits = Host.LimitsOf(Group);
        // If this replica does not lead or the batch is malformed, the turn refuses the whole batch.
        return _summary.Role == Role.Leader && CommandBatchReader.IsWellFormed(request.Batch.Span, limits, out _, out _)
            ? SpaceRefusal.ExecuteAsync(request, limits, reason, rest => EnqueueAsync(rest, isOwn: false))
            : EnqueueAsync(request, isOwn: false);
    }

    /// <summary>
    /// Runs a write that the node itself issues, to change the meta group's rows or to resolve transactions.
    /// </summary>
    internal Task<GroupReply> WriteOwnAsync(ReadOnlyMemory<byte> batch) =>
        EnqueueAsync(new GroupRequest(RequestKind.Write, batch), isOwn: true);

    private Task<GroupReply> EnqueueAsync(GroupRequest request, bool isOwn, AttemptTimer? timer = null)
    {
        if (!_inbox.TryAdmit(request, isOwn))
        {
            Host.Counters.Add(StoreCount.BusyRequests, 1);
            return Task.FromResult(GroupReply.Of(GroupReplyStatus.Busy));
        }
        var input = new RequestInput(request, isOwn)
        {
            ArrivedAt = isOwn || Host.Activity is null || Group == GroupId.Meta ? null : Now,
        };
        timer?.Watch(input.Completion);
        Post(input);
        return input.Reply;
    }

    /// <summary>
    /// Computes a checksum of the whole state; null if the replica has stopped. Replicas that applied the same entries
    /// have the same checksum. This reads everything in one turn, so use it only for checks.
    /// </summary>
    public Task<StateDigest?> DigestAsync() => AskAsync<StateDigest>(static replica =>
        new StateDigest(replica.State.LastApplied, replica.State.Digest()));

    internal Task<T?> AskAsync<T>(Func<Replica, T?> question)
        where T : struct
    {
        var input = new QuestionInput<T>(question);
        Post(input);
        return input.Result;
    }

    /// <summary>
    /// Asks this replica to transfer leadership to the replica on <paramref name="target"/>. The transfer takes one
    /// election. Meanwhile writes are answered Busy, for at most an election timeout. <see cref="Leader"/> and
    /// <see cref="Status"/> show the outcome. Never throws.
    /// </summary>
    public Task<TransferStatus> TransferLeadershipAsync(NodeName target)
    {
        var input = new TransferInput(target);
        Post(input);
        return input.Result;
    }

    /// <summary>
    /// Begins a change of the group's members; see <see cref="RaftNode.ChangeMembership"/>. Ids of new replicas must be
    /// above <see cref="GroupDescriptor.HighestReplica"/>. <see cref="Descriptor"/> shows the outcome. Never throws; a
    /// replica that has stopped answers <see cref="MembershipOutcome.NotLeader"/>.
    /// </summary>
    public Task<MembershipAnswer> ChangeMembershipAsync(MembershipChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var input = new MembershipInput(change);
        Post(input);
        return input.Result;
    }

    /// <summary>Stops for good: pending writes are answered Unknown, everything else Unavailable. Nothing durable
    /// changes.</summary>
    public void Stop(string reason) => Post(new ContinuationInput(replica =>
    {
        replica.Halt(reason, failed: false);
        replica._stop.KeepsRows = false;
    }, evenIfStopped: true));

    /// <summary>Makes a removed replica leave as soon as no other replica on this node needs its log.</summary>
    internal void LeaveFor(string why)
    {
        // Nobody needs the log of a replica that failed.
        if (_stop.HasFailed) Host.Retire(Group, Id);
        else Post(new ContinuationInput(replica => replica._members.LeaveFor(why)));
    }

    void IPersistenceObserver.Persisted(ulong number) => Post(new PersistedInput(number));

    void INodeWatcher.NodeChanged() => Post(NodeChangedInput.Instance);

    void IPersistenceObserver.StorageFailed(Exception failure) => Post(new StorageFailedInput(failure));

    internal void Post(ReplicaInput input) => _inbox.Post(input);

    /// <summary>Stops the replica because work outside its turn could not read its rows.</summary>
    internal void Fail(Exception failure) => Post(new ContinuationInput(_ => ExceptionDispatchInfo.Throw(failure)));

    /// <summary>Renews the summary if the turn changed it. Half of all turns only note a flush or a reply.</summary>
    private void UpdateSummary()
    {
        ReplicaSummary old = _summary;
        // The state's sizes and merges change only when it applies an entry or is replaced, and a replacement has
        // another index or descriptor. Only the memory of rows on disk also changes with a checkpoint.
        bool isCurrent = old.StateAt == State.LastApplied && ReferenceEquals(old.Descriptor, State.Descriptor)
            && old.Applied == Core.LastApplied && old.Commit == Core.CommitIndex && old.LogBytes == Core.LogBytes
            && old.Role == Core.Role && old.Term == Core.Term && old.Leader == LeaderNode && old.LeaderId == Core.Leader
            && old.RefusedMessages == Core.RefusedMessages + _members.Misplaced
            && (State.Rows.OnDisk is not { } disk
                || (old.UnsavedBytes == disk.UnsavedBytes && old.MemoryBytes == State.MemoryBytes));
        if (!isCurrent) _summary = Summarize();
    }

    /// <summary>Lets the simulator check <see cref="UpdateSummary"/> while no turn runs.</summary>
    internal bool HasCurrentSummary => _summary == Summarize();

    private ReplicaPhase PhaseOf(ReplicaSummary summary) => summary.Role switch
    {
        _ when _stop.HasFailed => ReplicaPhase.Failed,
        _ when StopReason is not null => ReplicaPhase.Stopped,
        Role.Leader => ReplicaPhase.Leader,
        Role.Candidate => ReplicaPhase.Candidate,
        Role.PreCandidate => ReplicaPhase.PreCandidate,
        _ => ReplicaPhase.Follower,
    };

    private ReplicaSummary Summarize() => new(Core.Role, Core.Term, Core.CommitIndex, Core.LastApplied, LeaderNode,
        State.Descriptor, State.MemoryBytes, State.KeyValueBytes, Core.LogBytes,
        Core.RefusedMessages + _members.Misplaced, State.Merges, State.LastApplied, State.SnapshotBytes, Core.Leader,
        State.Rows.OnDisk?.UnsavedBytes, State.LastVersion);

    /// <summary>The replica's state at the end of its last turn, for other threads to read.</summary>
    internal sealed record ReplicaSummary(Role Role, Term Term, LogIndex Commit, LogIndex Applied, NodeName? Leader,
        GroupDescriptor Descriptor, long MemoryBytes, long KeyValueBytes, long LogBytes, long RefusedMessages,
        MergeState Merges, EntryId StateAt, long SnapshotBytes, ReplicaId LeaderId, long? UnsavedBytes, long LastVersion)
    {
        public long LastingBytes => MemoryBytes - (UnsavedBytes ?? 0);
    }
}

/// <summary>The result of <see cref="Replica.DigestAsync"/>.</summary>
internal readonly record struct StateDigest(EntryId LastApplied, uint Checksum);
