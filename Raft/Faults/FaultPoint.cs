namespace Orleans.Raft.Core;

/// <summary>
/// Deliberate bugs that a test can switch on, each at one place in the code. They prove that the tests and the
/// simulator notice a broken rule of <c>docs/safety.md</c>. <c>Tests/Simulation.Tests/Mutations/README.md</c> lists
/// which test finds which bug.
/// </summary>
internal enum FaultPoint
{
    /// <summary>
    /// A replica grants a vote although it has already voted for another. Breaks: at most one leader in a term.
    /// </summary>
    TwoVotesInOneTerm,

    /// <summary>
    /// A vote is sent while it is still being written. Breaks: a vote is sent only once it is durable.
    /// </summary>
    VoteBeforeDurable,

    /// <summary>A candidate asks for votes while its term and own vote are still being written. Breaks: vote requests
    /// leave once both are durable.</summary>
    VoteRequestBeforeDurable,

    /// <summary>
    /// A vote goes to a candidate whose log lacks entries that the voter has. Breaks: a leader has every committed
    /// entry (Raft §5.4.1).
    /// </summary>
    UpToDateCheckDropped,

    /// <summary>A replica votes although it has just heard from a leader. Breaks: votes are refused for a timeout after
    /// hearing a leader, on which leases rest.</summary>
    VoteWhileLeaderLives,

    /// <summary>
    /// A restarted replica votes at once, although it may have confirmed a lease before the restart. Breaks: votes are
    /// refused for a timeout after a restart.
    /// </summary>
    PromiseForgottenByRestart,

    /// <summary>A leader that fell silent goes on trusting the lease it had. Breaks: no lease outlives
    /// silence.</summary>
    LeaseOutlivesSilence,

    /// <summary>
    /// A silent follower keeps waiting even if its leader has died. Breaks: a silent follower wakes when its leader may
    /// be gone.
    /// </summary>
    SilentFollowerNeverWakes,

    /// <summary>
    /// A follower acknowledges entries that are still being written. Breaks: acknowledgements leave once what they
    /// promise is durable.
    /// </summary>
    AcknowledgementBeforeFlush,

    /// <summary>
    /// A leader counts itself for entries that it is still writing to its own disk. Breaks: it counts itself only once
    /// durable.
    /// </summary>
    LeaderCountsUnflushed,

    /// <summary>
    /// After a truncation the new entries count as durable because the old ones were. Breaks: a truncation lowers the
    /// durable mark at once.
    /// </summary>
    DurableMarkKeptByTruncation,

    /// <summary>The completion of a write counts for entries that replaced the ones it wrote. Breaks: a completion
    /// counts only for entries that no later write overwrote.</summary>
    OverwrittenWriteCounts,

    /// <summary>
    /// The completion of a write counts for the writes after it, too, as if the disk had done them all. Breaks: an
    /// acknowledgement leaves after what it promises is durable.
    /// </summary>
    LaterWriteCounts,

    /// <summary>
    /// A follower accepts an append without checking the term of the previous entry. Breaks: logs that agree at an
    /// entry agree on all before it (Raft §5.3).
    /// </summary>
    PreviousTermUnchecked,

    /// <summary>
    /// An append replaces the stored entries from its first index on, even if they match. Breaks: a late message undoes
    /// nothing.
    /// </summary>
    LogTruncatedOnMatch,

    /// <summary>A leader commits an entry of an older term because a majority has it. Breaks: only entries of the own
    /// term commit by counting (Raft §5.4.2).</summary>
    CommitByOlderTerm,

    /// <summary>A follower commits as far as the leader did, though the end of its log was never compared with the
    /// leader's. Breaks: no two replicas commit different entries at an index.</summary>
    CommitPastMatch,

    /// <summary>
    /// A late acknowledgement lowers a follower's match index. Breaks: messages may be reordered; a match index never
    /// falls.
    /// </summary>
    MatchIndexLowered,

    /// <summary>A new leader answers reads before it knows how far the log was committed. Breaks: a read index only
    /// after an entry of the own term is committed (Raft §8).</summary>
    ReadIndexBeforeNoOp,

    /// <summary>A read waits for the round that is already under way. Breaks: only rounds started after the request
    /// count.</summary>
    ReadUsesEarlierRound,

    /// <summary>
    /// A restarted follower accepts the answer to a read request that it sent before the restart. Breaks: such answers
    /// are ignored.
    /// </summary>
    EarlierLifeAnswered,

    /// <summary>A leader keeps its lease although it told another to campaign. Breaks: a transfer ends the
    /// lease.</summary>
    LeaseKeptThroughTransfer,

    /// <summary>A lease is checked against the time of the last input, which after a pause is long ago. Breaks: a lease
    /// is checked when the answer is made.</summary>
    LeaseKeptThroughPause,

    /// <summary>A lease runs from the arrival of the answers instead of from the sending of the round. Breaks: a lease
    /// runs from the sending of its round.</summary>
    LeaseFromAnswer,

    /// <summary>A late snapshot replaces a newer state. Breaks: a snapshot never replaces newer state.</summary>
    SnapshotOverNewerState,

    /// <summary>While two configurations are joint, the incoming one decides alone. Breaks: a majority of each (Raft
    /// §6).</summary>
    JointQuorumCountedAsSimple,

    /// <summary>A learner counts like a voter. Breaks: learners decide nothing (Thesis §4.2.1).</summary>
    LearnerCounted,

    /// <summary>Votes count no matter who sent them. Breaks: only voters of the configuration in force count.</summary>
    RemovedReplicaCounted,

    /// <summary>
    /// A leader still counts itself after its last configuration has removed it. Breaks: only voters of the
    /// configuration in force count (Raft §6).
    /// </summary>
    RemovedLeaderCountsItself,

    /// <summary>A configuration stays in force although its entry was truncated. Breaks: the latest configuration in
    /// the log is in force (Raft §6).</summary>
    ConfigurationKeptAfterTruncation,

    /// <summary>A snapshot leaves the configuration as it was. Breaks: a snapshot brings the configuration as of its
    /// end.</summary>
    SnapshotConfigurationIgnored,

    /// <summary>A new leader changes members before it knows what its predecessors left. Breaks: no change before an
    /// entry of the own term is committed.</summary>
    ChangeBeforeOwnTermCommitted,

    /// <summary>A change begins while another is under way. Breaks: one change at a time.</summary>
    TwoChangesInFlight,

    /// <summary>The last configuration of a change follows the joint one at once. Breaks: a joint configuration is left
    /// only when it is committed (Raft §6).</summary>
    JointLeftUncommitted,

    /// <summary>A learner becomes a voter with an empty log. Breaks: only a learner that has caught up becomes a voter
    /// (Thesis §4.2.1).</summary>
    PromotedBeforeCaughtUp,

    /// <summary>A learner campaigns like a voter. Breaks: only voters campaign.</summary>
    LearnerCampaigns,

    /// <summary>When several entries are ready to be applied, the first is left out. Breaks: no two replicas apply
    /// different commands at one index.</summary>
    ApplySkipsEntry,

    /// <summary>The log writes without flushing. Breaks: flush before acknowledgement.</summary>
    LogNotFlushed,

    /// <summary>Recovery accepts a batch whose checksum is wrong. Breaks: damage is never taken for data.</summary>
    LogChecksumIgnored,

    /// <summary>A snapshot file is accepted although its checksum is wrong. Breaks: whole-file checksum.</summary>
    SnapshotChecksumIgnored,

    /// <summary>Recovery leaves a torn batch where it is and goes on writing behind it. Breaks: a torn tail is
    /// cut.</summary>
    TornTailKept,

    /// <summary>
    /// Recovery relies on data that may be only in the page cache. Breaks: replayed data is flushed before anything is
    /// sent.
    /// </summary>
    RecoveredNotFlushed,

    /// <summary>
    /// The oldest segment is deleted although it has the only copy of an idle group's records. Breaks: live records are
    /// copied before their segment is deleted.
    /// </summary>
    IdleGroupDropped,

    /// <summary>
    /// The older instance of a reopened replica can still write. In a database, a node that has lost its slot believes
    /// that its flushes are durable. Breaks: each opening fences the older handle.
    /// </summary>
    FencedInstanceWrites,

    /// <summary>
    /// A replica that was removed from its node can be opened again, and begins with nothing. Breaks: a removed
    /// replica's id never comes back to the disk.
    /// </summary>
    RemovedReplicaOpened,

    /// <summary>A snapshot file gets its name, and the log names it, before its content is flushed. Breaks: a snapshot
    /// is written beside, flushed, renamed, recorded.</summary>
    SnapshotNotFlushed,

    /// <summary>A received snapshot is installed without comparing its checksum with the sender's. Breaks: whole-file
    /// checksum.</summary>
    ReceivedSnapshotUnchecked,

    /// <summary>Snapshots leave out the sessions. Breaks: sessions are in snapshots.</summary>
    SessionsLostInSnapshot,

    /// <summary>A split-off group has none of the sessions. Breaks: sessions travel with a split.</summary>
    SessionsLostInSplit,

    /// <summary>A group that split is compacted past the split although the new group's replica beside it has nothing
    /// durable yet. Breaks: a parent's log is kept until the child has its own durable base.</summary>
    ParentCompactedBeforeChildDurable,

    /// <summary>
    /// When a split is replayed, the new group begins again. Breaks: replaying a split never resets a child that has
    /// moved on.
    /// </summary>
    SplitReplayResetsChild,

    /// <summary>A merge loses the last part of the source's rows. Breaks: a merge takes all or nothing.</summary>
    MergeDropsTail,

    /// <summary>
    /// A merge is abandoned although the target took over before. Breaks: of taking over and abandoning, the first in
    /// the target's log rules out the other.
    /// </summary>
    AbandonAfterTakeOver,

    /// <summary>
    /// A group that is about to be taken over keeps serving. Breaks: a frozen source does not change.
    /// </summary>
    FrozenGroupServesWrites,

    /// <summary>A group takes over keys without the sessions. Breaks: sessions travel with a merge.</summary>
    SessionsLostInMerge,

    /// <summary>A write that was applied before is applied again. Breaks: a write applies at most once.</summary>
    RetryAppliedTwice,

    /// <summary>
    /// A write is checked against the range that the group had when it was proposed, so it is applied although an
    /// earlier entry split its key off. Breaks: whether a key belongs to a group is decided when applied.
    /// </summary>
    RangeCheckedWhenProposed,

    /// <summary>A leader sets the group's time to its own clock instead of adding what it measured. Breaks: group time
    /// moves only by the leader's own elapsed time.</summary>
    GroupTimeFromLocalClock,

    /// <summary>A read whose leadership could not be confirmed is served all the same. Breaks: reads are
    /// linearizable.</summary>
    ReadServedAfterSteppingDown,

    /// <summary>
    /// A replica whose storage was opened elsewhere confirms read rounds. Breaks: a replica confirms a round only after
    /// checking, during that round, that it still owns its storage.
    /// </summary>
    RoundConfirmedByTheReplaced,

    /// <summary>A read is served as soon as its index is known, applied or not. Breaks: reads are
    /// linearizable.</summary>
    ReadServedBeforeApplied,

    /// <summary>
    /// A write keeps waiting after the leader steps down, and gets the answer of any entry that is applied at its
    /// index. Breaks: stepping down answers unknown.
    /// </summary>
    WriteAnsweredByIndex,

    /// <summary>
    /// The controller accepts a group's report although it has a newer one. Breaks: stale reports are refused.
    /// </summary>
    StaleDescriptorAccepted,

    /// <summary>
    /// A controller answers administrators without checking that it is still the controller. Breaks: only the leader of
    /// the meta group knows what its rows say.
    /// </summary>
    ReplacedControllerAnswers,

    /// <summary>
    /// A node that lost its disk is refused even after an administrator has replaced it, so that its repair never ends.
    /// Breaks: a node with an empty directory is refused only until it is replaced.
    /// </summary>
    ReplacedNodeRefused,

    /// <summary>
    /// The source of a merge resumes before the target has abandoned the merge. Breaks: a merge is given up in the
    /// target's log first.
    /// </summary>
    ThawWithoutAbandon,

    /// <summary>
    /// A node takes part with an older copy of its folder. Breaks: a replica never forgets a promise.
    /// </summary>
    OldCopyAccepted,

    /// <summary>
    /// The target of a merge ignores the source's version counter. Breaks: the version of a key only grows.
    /// </summary>
    VersionRepeatsAfterMerge,

    /// <summary>A split-off group restarts its version counter. Breaks: the version of a key only grows.</summary>
    VersionRepeatsAfterSplit,

    /// <summary>
    /// The last condition of a transaction is not looked at. Breaks: a transaction writes only if all its conditions
    /// hold.
    /// </summary>
    LastConditionIgnored,

    /// <summary>
    /// The cluster's level rises before every node has reported that it supports the next one. Breaks: a log holds only
    /// entries that every node understands.
    /// </summary>
    LevelRisesTooEarly,

    /// <summary>
    /// A row's deadline counts from the last time in the log, however old that is. Breaks: no row disappears early.
    /// </summary>
    DeadlineFromOldTime,

    /// <summary>
    /// A read returns a row long after its deadline. Breaks: only a stale read may return a row more than a second
    /// after its deadline.
    /// </summary>
    OverdueRowServed,

    /// <summary>A silent group does not wake for its rows' deadlines. Breaks: a silent group wakes when a row is
    /// due.</summary>
    SilentGroupMissesDeadline,

    /// <summary>
    /// A split-off group pretends to know all earlier changes of its keys. Breaks: a watcher is told every change once.
    /// </summary>
    ChangesLostInSplit,

    /// <summary>A watcher is told the last change again. Breaks: a watcher is told every change once.</summary>
    WatchRepeatsLast,

    /// <summary>A split drops the locks of the new group.
    /// Breaks: locks, commit records and the epoch go with their keys through snapshots, splits and merges.</summary>
    LocksLostInSplit,

    /// <summary>A merge drops the locks of the group that ends.
    /// Breaks: locks, commit records and the epoch go with their keys through snapshots, splits and merges.</summary>
    LocksLostInMerge,

    /// <summary>A split-off group forgets which transactions were aborted.
    /// Breaks: locks, commit records and the epoch go with their keys through snapshots, splits and merges.</summary>
    EpochLostInSplit,

    /// <summary>A late decision commits a transaction that was aborted.
    /// Breaks: a transaction over several groups is applied in all of them or in none.</summary>
    CommitAfterAbort,

    /// <summary>A decision counts before it is committed.
    /// Breaks: a transaction over several groups is applied in all of them or in none.</summary>
    UndecidedCountsAsCommitted,

    /// <summary>A finish succeeds although some of its keys were split off.
    /// Breaks: a transaction over several groups is applied in all of them or in none.</summary>
    FinishMissesSplitOff,

    /// <summary>A finished part stays, so the next finish applies it again.
    /// Breaks: a transaction over several groups is applied in all of them or in none.</summary>
    FinishAppliedTwice,

    /// <summary>A read ignores a prepared write.
    /// Breaks: a key of a prepared part does not change, and a prepared write is not passed by a read.</summary>
    ReadPassesLock,

    /// <summary>A write ignores a lock.
    /// Breaks: a key of a prepared part does not change, and a prepared write is not passed by a read.</summary>
    WritePassesLock,

    /// <summary>A row expires while it is locked.
    /// Breaks: a key of a prepared part does not change, and a prepared write is not passed by a read.</summary>
    LockedRowExpires,

    /// <summary>A leader pins its image for a backup although it has accepted writes since the hold began.
    /// Breaks: a backup holds the writes that all leaders had accepted at one moment, and every transaction whole.</summary>
    ImagePinnedAfterWrites,

    /// <summary>A backup leaves out the prepared writes of a committed transaction.
    /// Breaks: a backup holds the writes that all leaders had accepted at one moment, and every transaction whole.</summary>
    BackupDropsPreparedWrites,
}
