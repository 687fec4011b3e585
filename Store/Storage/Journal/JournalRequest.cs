using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

internal enum JournalRequestKind
{
    /// <summary>A replica's write.</summary>
    Persist,

    /// <summary>A replica is opened or reopened.</summary>
    Open,

    /// <summary>A replica is removed for good.</summary>
    Retire,

    /// <summary>A replica has taken a snapshot of its own state.</summary>
    RecordSnapshot,

    /// <summary>The formation record is written.</summary>
    Formation,

    /// <summary>Nothing is written: the request completes when everything before it is durable.</summary>
    Drain,
}

/// <summary>One thing that a <see cref="Journal"/> is asked to make durable.</summary>
/// <param name="Snapshot">The finished snapshot that this request installs or records.</param>
/// <param name="Retired">The replica to remove. Replicas of its group with a lower id are removed too.</param>
/// <param name="Completion">Completes with the request. Null for writes: their observer is told instead.</param>
internal readonly record struct JournalRequest(
    JournalRequestKind Kind, ReplicaStorage? Replica = null, PersistRequest? Persist = null,
    IPersistenceObserver? Observer = null, SnapshotFile? Snapshot = null, byte[]? Formation = null,
    (GroupId Group, ReplicaId Replica) Retired = default, TaskCompletionSource? Completion = null)
{
    /// <summary>Whether the snapshot to record may end with the same entry as the recorded one.</summary>
    public bool Replaces { get; init; }
}
