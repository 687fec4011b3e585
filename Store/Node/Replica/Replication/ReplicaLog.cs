using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

internal static partial class ReplicaLog
{
    [LoggerMessage(20, LogLevel.Debug, "{Node} {Group} {Replica}: {Role} in {Term} at {Index}, leader {Leader}")]
    public static partial void RoleChanged(ILogger logger, NodeName node, GroupId group, ReplicaId replica, Role role,
        Term term, LogIndex index, ReplicaId leader);

    [LoggerMessage(29, LogLevel.Debug, "{Node} {Group} {Replica}: the group's members are now {Configuration}. "
        + "The change is log entry {Index}, and is {State}")]
    public static partial void ConfigurationChanged(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        Configuration configuration, LogIndex index, string state);

    [LoggerMessage(30, LogLevel.Debug, "{Node} {Group} {Replica}: leaving its group permanently: {Why}")]
    public static partial void Leaving(ILogger logger, NodeName node, GroupId group, ReplicaId replica, string why);

    [LoggerMessage(EventId = 21, Message = "{Node} {Group} {Replica}: stopped in {Term}: {Reason}")]
    public static partial void Failed(ILogger logger, LogLevel level, Exception? failure, NodeName node, GroupId group,
        ReplicaId replica, Term term, string reason);

    [LoggerMessage(22, LogLevel.Warning, "{Node} {Group} {Replica}: {Stall}; giving up leadership, refusing requests")]
    public static partial void Stalled(ILogger logger, NodeName node, GroupId group, ReplicaId replica, string stall);

    [LoggerMessage(23, LogLevel.Debug, "{Node} {Group} {Replica}: snapshot at {Last}, {Bytes} bytes")]
    public static partial void SnapshotTaken(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        EntryId last, long bytes);

    [LoggerMessage(24, LogLevel.Debug, "{Node} {Group} {Replica}: sending snapshot {Last} to {To}")]
    public static partial void SendingSnapshot(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        EntryId last, ReplicaId to);

    [LoggerMessage(25, LogLevel.Warning, "{Node} {Group} {Replica}: snapshot work ended early: {Reason}")]
    public static partial void SnapshotEnded(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        string reason);

    [LoggerMessage(27, LogLevel.Error,
        "{Node} {Group} {Replica}: could not take a snapshot at {Last}: {Problem}; next try in {Wait}: {Reason}")]
    public static partial void SnapshotNotWritten(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        EntryId last, string problem, TimeSpan wait, string reason);

    [LoggerMessage(28, LogLevel.Warning,
        "{Node} {Group} {Replica}: {Count} messages from peers dropped so far: the inbox exceeded {Bound} bytes. "
        + "They are sent again. If this continues, check this node's processors and disk")]
    public static partial void Dropped(ILogger logger, NodeName node, GroupId group, ReplicaId replica, long count,
        long bound);

    [LoggerMessage(49, LogLevel.Debug, "{Node} {Group} {Replica}: split at {Index} into {Left} and {Right}")]
    public static partial void Split(ILogger logger, NodeName node, GroupId group, ReplicaId replica, LogIndex index,
        GroupDescriptor left, GroupDescriptor right);

    [LoggerMessage(56, LogLevel.Debug,
        "{Node} {Group} {Replica}: frozen at {Index} for {Merge}, waiting for {Target} to take it over")]
    public static partial void Frozen(ILogger logger, NodeName node, GroupId group, ReplicaId replica, LogIndex index,
        MergeId merge, GroupId target);

    [LoggerMessage(
        57, LogLevel.Debug, "{Node} {Group} {Replica}: {Merge} at {Index}: {Outcome}; now {Descriptor}")]
    public static partial void MergeEnded(
        ILogger logger, NodeName node, GroupId group, ReplicaId replica, LogIndex index,
        MergeId merge, MergeOutcome outcome, GroupDescriptor descriptor);

    [LoggerMessage(26, LogLevel.Debug, "{Node} {Group} {Replica}: installed snapshot {Last}")]
    public static partial void SnapshotInstalled(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        EntryId last);

    [LoggerMessage(31, LogLevel.Error,
        "{Node} {Group}: the data on {Other} is damaged or differs from the majority's; removing that replica")]
    public static partial void RemovingOutvoted(ILogger logger, NodeName node, GroupId group, NodeName other);

    [LoggerMessage(32, LogLevel.Error, "{Node} {Group}: the replicas' data differs at {Index}; see `check`")]
    public static partial void DigestsDiffer(ILogger logger, NodeName node, GroupId group, LogIndex index);

    [LoggerMessage(329, LogLevel.Error, "{Node}: {Problem}; next try in {Wait}")]
    public static partial void NotFilled(ILogger logger, NodeName node, string problem, TimeSpan wait);
}
