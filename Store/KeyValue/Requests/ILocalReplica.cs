using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A replica in this process, as the backups see it. They ask it directly, because its group may have no majority.
/// Thread-safe.
/// </summary>
internal interface ILocalReplica
{
    TimeProvider Time { get; }

    long KeyValueBytes { get; }

    /// <summary>The end of the replica's log; null if that is not known.</summary>
    LogIndex? LogEnd { get; }

    /// <summary>The replica's state at the end of its last turn. All three values are of the same moment.</summary>
    (GroupDescriptor Descriptor, long KeyValueBytes, long LastVersion) DescribeRows();

    Task<GroupReply> ExecuteAsync(GroupRequest request);
}
