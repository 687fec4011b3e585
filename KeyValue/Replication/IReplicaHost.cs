using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>What a replica needs from the node it lives on. Any thread may call it.</summary>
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

    SnapshotPace SnapshotPace { get; }

    NodeLiveness Liveness { get; }

    /// <summary>Whether this node was removed from the cluster.</summary>
    bool IsDismissed { get; }

    /// <summary>The load above which the controller may split a group.</summary>
    double SplitOperationsPerSecond { get; }

    /// <summary>Whether all replicas of the node together keep more of their logs in memory than
    /// <see cref="ReplicaOptions.NodeLogBytes"/>.</summary>
    bool HasLongLogs { get; }

    /// <summary>The log bytes that each replica may then keep.</summary>
    long LogBytesShare { get; }

    ulong NextRandom();

    StoreLimits LimitsOf(GroupId group);

    /// <summary>Says for how long the disk or the database has not answered; null while that is within the
    /// limit.</summary>
    string? DescribeStall();

    /// <summary>Why a group must not store values now; null while the disks of all its nodes have room.</summary>
    string? WhyNoSpace(GroupDescriptor group);

    /// <summary>Whether space is so short that the node starts snapshots itself, one at a time.</summary>
    bool SchedulesSnapshots { get; }

    void Send(NodeName to, in MessageAddress address, RaftMessage message);

    /// <summary>Sends the messages that a turn has queued.</summary>
    void FlushLinks();

    /// <summary>Serves an administrator, if this replica's node controls the cluster; otherwise says which node
    /// does.</summary>
    Task<GroupReply> AdministerAsync(Replica asked, GroupRequest request);

    /// <summary>Tries once to end transactions that their client has left open. Never throws.</summary>
    Task ResolveAsync(OpenTransaction[] overdue, StoreLimits limits);

    /// <summary>The replica of a group that belongs on this node, or null.</summary>
    OwnReplica? FindOwn(GroupId group);

    /// <summary>The replica of a group that is open on this node, or null.</summary>
    Replica? Find(GroupId group);

    /// <summary>
    /// The cluster's <see cref="FeatureLevel"/>, as far as the node has heard: no group's may be higher.
    /// </summary>
    int Level { get; }

    /// <summary>A group here has a level, so the cluster has it, too.</summary>
    void LearnLevel(int level);

    /// <summary>Takes note of a group's range and members; older news than what is known changes nothing.</summary>
    void Learn(GroupDescriptor descriptor);

    void NoteLogBytes(long change);

    /// <summary>The replica was opened, fell asleep or woke.</summary>
    void NoteAsleep(Replica replica);

    /// <summary>A silent replica needs ticks from a time on; null: not any more.</summary>
    void SetAlarm(Replica replica, TimeSpan? time);

    /// <summary>A replica here leads, leads no more, or has other members or another range.</summary>
    void NoteGroupChanged();

    /// <summary>Removes a replica and its data for good; nobody waits for it.</summary>
    void Retire(GroupId group, ReplicaId replica);

    /// <summary>
    /// A group was split off from one with a replica here. Its replica on this node begins with the given state, unless
    /// it has moved on already, came first by a snapshot, or was removed: then nothing happens.
    /// </summary>
    /// <param name="isBesideLeader">Whether the replica that split leads its group.</param>
    void StartSplitOffReplica(ReplicaId id, GroupStateSnapshot start, bool isBesideLeader);

    /// <summary>
    /// Whether a split-off replica no longer needs the log of the replica it was split from: it has a snapshot of its
    /// own, or was removed.
    /// </summary>
    bool IsSettled(GroupId group, ReplicaId id);

    /// <summary>The state that a split-off replica began with is not needed any more: it has a snapshot of its
    /// own.</summary>
    void ForgetBase(GroupId group);
}
