using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The services that the node provides to its replicas.</content>
internal sealed partial class StoreNode : IReplicaHost
{
    TimeSpan IReplicaHost.Now => Now;

    TimeProvider IReplicaHost.Time => _options.Time;

    ReplicaOptions IReplicaHost.ReplicaOptions => ReplicaOptions;

    ILogger IReplicaHost.Logger => Logger;

    FaultPoints IReplicaHost.Faults => Faults;

    StoreCounters IReplicaHost.Counters => Counters;

    ActivityLog? IReplicaHost.Activity => _metrics?.Activity;

    SnapshotPace IReplicaHost.SnapshotPace => _replicas.SnapshotPace;

    CopyPace IReplicaHost.CopyPace => _replicas.CopyPace;

    /// <summary>
    /// How much log a paced copy may hold back. With 0, copies run at full speed. That is so while writes wait for
    /// memory, and while a node is stopping or does not answer, because majorities may then depend on the copies.
    /// </summary>
    internal long CopyRoomBytes => Space.Memory.AreWritesAhead
        || (Control?.Controller.Notices is { } notices && !Directory.Nodes.All(other => notices.Stays(other.Name)))
            ? 0
            : Space.Memory.LogLimitBytes / 4;

    ElectionQueue IReplicaHost.Elections => _replicas.Elections;

    NodeLiveness IReplicaHost.Liveness => Liveness;

    bool IReplicaHost.IsDismissed => IsDismissed;

    double IReplicaHost.SplitOperationsPerSecond => SplitOperationsPerSecond;

    Func<bool>? IReplicaHost.HasIdleCores => HasRealCores ? ProcessCores.AreSomeIdle : null;

    bool IReplicaHost.HasLongLogs => _replicas.HasLongLogs;

    long IReplicaHost.LogBytesShare => _replicas.LogBytesShare;

    void IReplicaHost.NoteChangedKeyBytes(long change) => _replicas.NoteChangedKeyBytes(change);

    bool IReplicaHost.KeepsTooManyKeys(long ownBytes) => _replicas.KeepsTooManyKeys(ownBytes);

    bool IReplicaHost.SchedulesSnapshots => Space.Disk.SchedulesSnapshots;

    string? IReplicaHost.WhyNoSpace(GroupDescriptor group, bool usesReserve) =>
        Space.Shortages.WhyNoSpace(group, usesReserve);

    IMemoryGuard IReplicaHost.Memory => Space.Memory;

    IStateStorage IReplicaHost.States => States;

    BackupFeed? IReplicaHost.Backups => _options.Backups;

    RestoreKnowledge? IReplicaHost.Restore => _options.GetRestore?.Invoke();

    ulong IReplicaHost.NextRandom() => NextRandom();

    StoreLimits IReplicaHost.LimitsOf(GroupId group) => LimitsOf(group);

    void IReplicaHost.Send(NodeName to, in MessageAddress address, RaftMessage message) => Send(to, address, message);

    void IReplicaHost.FlushLinks() => FlushLinks();

    Task<GroupReply> IReplicaHost.AdministerAsync(Replica asked, GroupRequest request) =>
        AdministerAsync(asked, request);

    Task IReplicaHost.ResolveAsync(OpenTransaction[] overdue, StoreLimits limits) =>
        Control?.ResolveAsync(overdue, limits) ?? Task.CompletedTask;

    OwnReplica? IReplicaHost.FindOwn(GroupId group) => FindOwn(group);

    IReadOnlyList<Replica> IReplicaHost.OpenReplicas => Replicas;

    int IReplicaHost.Level => Ranges.Level;

    void IReplicaHost.LearnLevel(int level) => LearnLevel(level);

    void IReplicaHost.NoteLogBytes(long change) => _replicas.NoteLogBytes(change);

    void IReplicaHost.NoteAsleep(Replica replica) => _replicas.NoteAsleep(replica);

    int IReplicaHost.AwakeLeaders => _replicas.AwakeLeaders;

    void IReplicaHost.NoteAwakeLeader(Replica replica, bool isAwakeLeader) =>
        _replicas.NoteAwakeLeader(replica, isAwakeLeader);

    void IReplicaHost.SetAlarm(Replica replica, TimeSpan? time) => _replicas.SetAlarm(replica, time);

    void IReplicaHost.NoteGroupChanged() => NoteGroupChanged();

    void IReplicaHost.Retire(GroupId group, ReplicaId replica) => Retire(group, replica);

    void IReplicaHost.StartSplitOffReplica(ReplicaId id, GroupStateSnapshot start, bool isBesideLeader) =>
        StartSplitOffReplica(id, start, isBesideLeader);

    bool IReplicaHost.IsSettled(GroupId group, ReplicaId id) => _replicas.IsSettled(group, id);

    void IReplicaHost.ForgetBase(GroupId group) => _replicas.ForgetBase(group);

    GroupState? IReplicaHost.ForkBase(GroupStateSnapshot start) => _replicas.ForkBase(start);
}
