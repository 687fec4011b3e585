using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>The services that a node provides to its replicas. Any thread may call it.</summary>
internal interface IReplicaHost
{
    NodeName Name { get; }

    /// <summary>Time since the node started.</summary>
    TimeSpan Now { get; }

    TimeProvider Time { get; }

    ReplicaOptions ReplicaOptions { get; }

    ILogger Logger { get; }

    FaultPoints Faults { get; }

    INodeStorage Storage { get; }

    StoreCounters Counters { get; }

    /// <summary>Null if the node is not measured.</summary>
    ActivityLog? Activity { get; }

    SnapshotPace SnapshotPace { get; }

    CopyPace CopyPace { get; }

    ElectionQueue Elections { get; }

    NodeLiveness Liveness { get; }

    /// <summary>Whether this node was removed from the cluster.</summary>
    bool IsDismissed { get; }

    /// <summary>The load above which the controller may split a group.</summary>
    double SplitOperationsPerSecond { get; }

    /// <summary>Says whether a further group would get a core of its own; null if it never would.</summary>
    Func<bool>? HasIdleCores { get; }

    /// <summary>Whether all replicas of the node together keep more of their logs in memory than
    /// <see cref="ReplicaOptions.NodeLogBytes"/>.</summary>
    bool HasLongLogs { get; }

    /// <summary>The log bytes that each replica may keep while the node is over its limit.</summary>
    long LogBytesShare { get; }

    ulong NextRandom();

    StoreLimits LimitsOf(GroupId group);

    IStateStorage States { get; }

    /// <summary>Null if the node has no backups to restore from.</summary>
    BackupFeed? Backups { get; }

    /// <summary>Null if the node's host takes no part in restores at the start.</summary>
    RestoreKnowledge? Restore { get; }

    /// <summary>
    /// Describes how long the disk or database has been unresponsive; null unless that exceeds the stall limit.
    /// </summary>
    string? DescribeStall();

    /// <summary>Why a group must not store values now; null while all its nodes have room.</summary>
    string? WhyNoSpace(GroupDescriptor group, bool usesReserve);

    IMemoryGuard Memory { get; }

    /// <summary>Whether space is so short that the node starts snapshots itself, one at a time.</summary>
    bool SchedulesSnapshots { get; }

    void Send(NodeName to, in MessageAddress address, RaftMessage message);

    /// <summary>Sends the messages that a turn has queued.</summary>
    void FlushLinks();

    /// <summary>
    /// Serves an administrator's request if this node is the controller. Otherwise the reply names the node to ask.
    /// </summary>
    Task<GroupReply> AdministerAsync(Replica asked, GroupRequest request);

    /// <summary>Tries once to end transactions that their client has left open. Never throws.</summary>
    Task ResolveAsync(OpenTransaction[] overdue, StoreLimits limits);

    /// <summary>The replica of a group that belongs on this node, or null.</summary>
    OwnReplica? FindOwn(GroupId group);

    /// <summary>The replica of a group that is open on this node, or null.</summary>
    Replica? Find(GroupId group);

    IReadOnlyList<Replica> OpenReplicas { get; }

    /// <summary>
    /// The cluster's <see cref="FeatureLevel"/>, as far as this node knows. No group may have a higher level.
    /// </summary>
    int Level { get; }

    /// <summary>Reports a group's level. The cluster's level must be at least as high.</summary>
    void LearnLevel(int level);

    /// <summary>Records a group's range and members, unless newer ones are known.</summary>
    void Learn(GroupDescriptor descriptor);

    void NoteLogBytes(long change);

    void NoteChangedKeyBytes(long change);

    /// <summary>Whether the node's <see cref="ChangedKeys"/> exceed their limit, and this many bytes are more than one
    /// replica's share.</summary>
    bool KeepsTooManyKeys(long ownBytes);

    /// <summary>Called when a replica opens, stops needing ticks, or needs them again.</summary>
    void NoteAsleep(Replica replica);

    /// <summary>How many replicas on this node lead and are not silent.</summary>
    int AwakeLeaders { get; }

    void NoteAwakeLeader(Replica replica, bool isAwakeLeader);

    /// <summary>Sets the time from which a silent replica needs ticks again. Null cancels the alarm.</summary>
    void SetAlarm(Replica replica, TimeSpan? time);

    /// <summary>Called when a replica here gains or loses leadership, or its members or range change.</summary>
    void NoteGroupChanged();

    /// <summary>Removes a replica and its data for good, in the background.</summary>
    void Retire(GroupId group, ReplicaId replica);

    /// <summary>
    /// Starts this node's replica of a split-off group with the given state. Does nothing if that replica is already
    /// past this state, was filled by a snapshot, or was removed.
    /// </summary>
    /// <param name="start">Belongs to the node from now on.</param>
    /// <param name="isBesideLeader">Whether the parent group's replica on this node is that group's leader.</param>
    void StartSplitOffReplica(ReplicaId id, GroupStateSnapshot start, bool isBesideLeader);

    /// <summary>
    /// Whether a split-off replica no longer needs the log of the replica it was split from: it has a snapshot of its
    /// own, or was removed.
    /// </summary>
    bool IsSettled(GroupId group, ReplicaId id);

    /// <summary>Releases a split-off replica's first state, once the replica has a snapshot of its own.</summary>
    void ForgetBase(GroupId group);

    /// <summary>Makes a state from a split-off replica's first state; null if the node has released that.</summary>
    GroupState? ForkBase(GroupStateSnapshot start);
}
