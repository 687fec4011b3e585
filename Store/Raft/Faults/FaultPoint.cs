namespace Orleans.Raft.Core;

/// <summary>
/// Deliberate bugs that a test can switch on, each at one place in the code. They prove that the tests and the
/// simulator notice a broken rule of <c>Tests/safety.md</c>. Each member describes its bug and, after
/// "Breaks:", the rule that the bug violates. <c>Tests/Simulation.Tests/Mutations/README.md</c> lists which test finds
/// which bug.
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

    /// <summary>
    /// A candidate asks for votes while its term and its own vote are still being written. Breaks: vote requests are
    /// sent only once the term and vote are durable.
    /// </summary>
    VoteRequestBeforeDurable,

    /// <summary>
    /// A vote goes to a candidate whose log lacks entries that the voter has. Breaks: a leader has every committed
    /// entry (Raft §5.4.1).
    /// </summary>
    UpToDateCheckDropped,

    /// <summary>
    /// A replica votes although it has just heard from a leader. Breaks: a replica refuses votes for one election
    /// timeout after hearing from a leader. Leases depend on this rule.
    /// </summary>
    VoteWhileLeaderLives,

    /// <summary>
    /// A restarted replica votes at once, although it may have confirmed a lease before the restart. Breaks: votes are
    /// refused for a timeout after a restart.
    /// </summary>
    PromiseForgottenByRestart,

    /// <summary>
    /// The leader of an idle group keeps using its lease after it has stopped sending heartbeats. Breaks: a lease ends
    /// when the group falls silent.
    /// </summary>
    LeaseOutlivesSilence,

    /// <summary>
    /// A silent follower that suspects its leader campaigns although it has only just heard it. Breaks: votes are
    /// refused for a timeout after hearing a leader.
    /// </summary>
    SuspicionEndsPromise,

    /// <summary>
    /// A silent follower keeps waiting even if its leader has died. Breaks: a silent follower wakes when its leader may
    /// be gone.
    /// </summary>
    SilentFollowerNeverWakes,

    /// <summary>
    /// A follower acknowledges entries that are still being written. Breaks: only durable entries are acknowledged.
    /// </summary>
    AcknowledgementBeforeFlush,

    /// <summary>
    /// A leader counts itself towards the quorum for entries that it is still writing to its own disk. Breaks: a leader
    /// counts its own copy only once that copy is durable.
    /// </summary>
    LeaderCountsUnflushed,

    /// <summary>
    /// After a truncation the new entries count as durable because the old ones were. Breaks: a truncation lowers the
    /// durable index at once.
    /// </summary>
    DurableIndexKeptByTruncation,

    /// <summary>
    /// A completed write marks its indexes as durable, although the entries at those indexes have since been replaced.
    /// Breaks: a completion applies only to entries that no later write overwrote.
    /// </summary>
    OverwrittenWriteCounts,

    /// <summary>
    /// When one write completes, all later writes are treated as complete too. Breaks: only durable entries are
    /// acknowledged.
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

    /// <summary>
    /// A leader commits an entry of an older term because a majority has it. Breaks: only entries of the leader's own
    /// term are committed by counting replicas (Raft §5.4.2).
    /// </summary>
    CommitByOlderTerm,

    /// <summary>A follower commits as far as the leader did, though the end of its log was never compared with the
    /// leader's. Breaks: no two replicas commit different entries at an index.</summary>
    CommitPastMatch,

    /// <summary>
    /// A late acknowledgement lowers a follower's match index. Breaks: a match index never decreases, even if messages
    /// are reordered.
    /// </summary>
    MatchIndexLowered,

    /// <summary>
    /// A new leader answers reads before it knows the commit index. Breaks: a leader issues a read index only after
    /// committing an entry of its own term (Raft §8).
    /// </summary>
    ReadIndexBeforeNoOp,

    /// <summary>
    /// A read relies on a heartbeat round that started before the read arrived. Breaks: only a round started after the
    /// request can confirm a read.
    /// </summary>
    ReadUsesEarlierRound,

    /// <summary>
    /// A restarted follower accepts the answer to a read request that it sent before the restart. Breaks: such answers
    /// are ignored.
    /// </summary>
    EarlierLifeAnswered,

    /// <summary>
    /// A leader keeps its lease after telling another replica to campaign. Breaks: a leadership transfer ends the
    /// lease.
    /// </summary>
    LeaseKeptThroughTransfer,

    /// <summary>
    /// A lease is checked against the time of the last input, which is stale after a process pause. Breaks: a lease is
    /// checked at the moment the read is answered.
    /// </summary>
    LeaseKeptThroughPause,

    /// <summary>
    /// A lease starts when the heartbeat replies arrive. Breaks: a lease starts when its heartbeats are sent.
    /// </summary>
    LeaseFromAnswer,

    /// <summary>A late snapshot replaces a newer state. Breaks: a snapshot never replaces newer state.</summary>
    SnapshotOverNewerState,

    /// <summary>
    /// In a joint configuration, a majority of the new voters is enough. Breaks: decisions need majorities of both the
    /// old and the new voters (Raft §6).
    /// </summary>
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

    /// <summary>
    /// Installing a snapshot does not update the configuration. Breaks: a snapshot installs the configuration as of its
    /// last entry.
    /// </summary>
    SnapshotConfigurationIgnored,

    /// <summary>
    /// A new leader changes the membership while a change by an earlier leader may still be pending. Breaks: a leader
    /// starts a change only after committing an entry of its own term.
    /// </summary>
    ChangeBeforeOwnTermCommitted,

    /// <summary>A change begins while another is under way. Breaks: one change at a time.</summary>
    TwoChangesInFlight,

    /// <summary>
    /// The final configuration is appended immediately after the joint one. Breaks: a group leaves a joint
    /// configuration only after committing it (Raft §6).
    /// </summary>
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

    /// <summary>
    /// Recovery accepts a batch whose checksum is wrong. Breaks: corrupt data is never treated as valid.
    /// </summary>
    LogChecksumIgnored,

    /// <summary>
    /// A snapshot file is accepted although its checksum is wrong. Breaks: the checksum of the whole file is verified.
    /// </summary>
    SnapshotChecksumIgnored,

    /// <summary>
    /// Recovery keeps a torn batch and appends new batches after it. Breaks: a torn tail is truncated.
    /// </summary>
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
    /// A replica that was removed from its node can be opened again, with empty state. Breaks: a node never stores a
    /// removed replica's id again.
    /// </summary>
    RemovedReplicaOpened,

    /// <summary>
    /// A snapshot file is renamed and recorded in the log before its content is flushed. Breaks: a snapshot is written
    /// to a temporary file, flushed, renamed and recorded, in that order.
    /// </summary>
    SnapshotNotFlushed,

    /// <summary>
    /// A received snapshot is installed without comparing its checksum with the sender's. Breaks: the checksum of the
    /// whole file is verified.
    /// </summary>
    ReceivedSnapshotUnchecked,

    /// <summary>Snapshots leave out the sessions. Breaks: sessions are in snapshots.</summary>
    SessionsLostInSnapshot,

    /// <summary>
    /// A replica ends the loan of its state before the snapshot file is written. Breaks: a row is never overwritten in
    /// place while a snapshot can read it.
    /// </summary>
    LoanEndsBeforeSnapshotIsWritten,

    /// <summary>A split-off group has none of the sessions. Breaks: sessions travel with a split.</summary>
    SessionsLostInSplit,

    /// <summary>
    /// A parent group compacts its log past a split before the child's replica on the same node has any durable state.
    /// Breaks: the parent's log is kept until the child has its own durable snapshot.
    /// </summary>
    ParentCompactedBeforeChildDurable,

    /// <summary>
    /// Replaying a split resets the child group to its initial state. Breaks: replaying a split never resets a child
    /// that has made progress.
    /// </summary>
    SplitReplayResetsChild,

    /// <summary>A merge loses the last part of the source's rows. Breaks: a merge takes all or nothing.</summary>
    MergeDropsTail,

    /// <summary>
    /// A merge is abandoned although the target has already taken over the source. Breaks: whichever comes first in the
    /// target's log, the takeover or the abandonment, rules out the other.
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
    /// A write is checked against the group's range at proposal time, so it is applied even if an earlier entry has
    /// split its key off. Breaks: key ownership is checked when the write is applied.
    /// </summary>
    RangeCheckedWhenProposed,

    /// <summary>
    /// A leader sets the group's time to its own clock reading instead of adding the elapsed time. Breaks: group time
    /// advances only by the elapsed time that the leader has measured.
    /// </summary>
    GroupTimeFromLocalClock,

    /// <summary>A read whose leadership could not be confirmed is served all the same. Breaks: reads are
    /// linearizable.</summary>
    ReadServedAfterSteppingDown,

    /// <summary>
    /// A replica whose storage was opened again still testifies for the leader that it knew. Breaks: only the current
    /// instance of a replica is a witness.
    /// </summary>
    FencedReplicaTestifies,

    /// <summary>
    /// A replica whose storage was opened elsewhere confirms read rounds. Breaks: a replica confirms a round only after
    /// checking, during that round, that it still owns its storage.
    /// </summary>
    RoundConfirmedByTheReplaced,

    /// <summary>A read is served as soon as its index is known, applied or not. Breaks: reads are
    /// linearizable.</summary>
    ReadServedBeforeApplied,

    /// <summary>
    /// A write keeps waiting after the leader steps down, and gets the result of whichever entry is applied at its
    /// index. Breaks: a leader that steps down reports the outcome of pending writes as unknown.
    /// </summary>
    WriteAnsweredByIndex,

    /// <summary>
    /// The controller accepts a group's report although it has a newer one. Breaks: stale reports are refused.
    /// </summary>
    StaleDescriptorAccepted,

    /// <summary>
    /// A controller answers administrators without checking that it is still the controller. Breaks: only the meta
    /// group's current leader may answer from that group's data.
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
    /// A node rejoins with an outdated copy of its data directory. Breaks: a replica never forgets a vote or an
    /// acknowledgement.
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
    /// The time before a rollback counts towards the wait after the next upgrade. Breaks: an upgraded cluster can go
    /// back for as long as it is set to.
    /// </summary>
    HoldOutlivesRollback,

    /// <summary>
    /// A row's expiry is computed from the last timestamp in the log, however old that timestamp is. Breaks: no row
    /// expires early.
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
    /// A split-off group loses the change history of its keys, but treats that history as complete. Breaks: a watcher
    /// receives every change exactly once.
    /// </summary>
    ChangesLostInSplit,

    /// <summary>
    /// A watcher receives the last change twice. Breaks: a watcher receives every change exactly once.
    /// </summary>
    WatchRepeatsLast,

    /// <summary>A split drops the locks of the new group.
    /// Breaks: locks, commit records and the abort counter go with their keys through snapshots, splits and
    /// merges.</summary>
    LocksLostInSplit,

    /// <summary>A merge drops the locks of the group that ends.
    /// Breaks: locks, commit records and the abort counter go with their keys through snapshots, splits and
    /// merges.</summary>
    LocksLostInMerge,

    /// <summary>A split-off group forgets which transactions were aborted.
    /// Breaks: locks, commit records and the abort counter go with their keys through snapshots, splits and
    /// merges.</summary>
    AbortCounterLostInSplit,

    /// <summary>A late decision commits a transaction that was aborted.
    /// Breaks: a transaction over several groups is applied in all of them or in none.</summary>
    CommitAfterAbort,

    /// <summary>
    /// An undecided transaction is treated as committed. Breaks: a transaction over several groups is applied in all of
    /// them or in none.
    /// </summary>
    UndecidedCountsAsCommitted,

    /// <summary>
    /// A transaction's Finish step succeeds although some of its keys were split off. Breaks: a transaction over
    /// several groups is applied in all of them or in none.
    /// </summary>
    FinishMissesSplitOff,

    /// <summary>
    /// Prepared writes are kept after the Finish step, so a repeated Finish applies them again. Breaks: a transaction
    /// over several groups is applied in all of them or in none.
    /// </summary>
    FinishAppliedTwice,

    /// <summary>
    /// A read ignores a prepared write. Breaks: keys locked by a prepared transaction do not change, and reads do not
    /// bypass its writes.
    /// </summary>
    ReadPassesLock,

    /// <summary>
    /// A write ignores a lock. Breaks: keys locked by a prepared transaction do not change, and reads do not bypass its
    /// writes.
    /// </summary>
    WritePassesLock,

    /// <summary>
    /// A row expires while it is locked. Breaks: keys locked by a prepared transaction do not change, and reads do not
    /// bypass its writes.
    /// </summary>
    LockedRowExpires,

    /// <summary>
    /// A leader captures its state for a backup although it has accepted writes since the backup asked it to pause
    /// them. Breaks: a backup holds the writes that all leaders had accepted at one moment, and no partial transaction.
    /// </summary>
    ImagePinnedAfterWrites,

    /// <summary>
    /// A backup leaves out the prepared writes of a committed transaction. Breaks: a backup holds the writes that all
    /// leaders had accepted at one moment, and no partial transaction.
    /// </summary>
    BackupDropsPreparedWrites,

    /// <summary>
    /// The controller lets a node stop without counting the other nodes that are stopping. Breaks: a node stops only
    /// when its groups keep a majority, or cannot be helped.
    /// </summary>
    StopIgnoresOtherStops,

    /// <summary>
    /// A new node is ready before it has the replicas that groups lack. Breaks: a new node is ready only when it holds
    /// the replicas that it is about to get.
    /// </summary>
    ReadyBeforeFilled,

    /// <summary>
    /// A node with an empty disk forms a cluster although its host knows of one. Breaks: no node forms a second cluster
    /// beside one that has data.
    /// </summary>
    EmptyNodeFormsAnew,

    /// <summary>
    /// The controller keeps waiting for a node that said that it stops. Breaks: the replicas of a node that is gone are
    /// rebuilt without an administrator.
    /// </summary>
    StoppedNodeAwaitedForEver,

    /// <summary>
    /// An empty disk replaces a node's disk although a group needs that disk for its majority. Breaks: an empty disk
    /// replaces a node's disk only while it asks to, and all its groups have a majority.
    /// </summary>
    NeededDiskReplaced,

    /// <summary>
    /// A node forgets the first state of a split-off replica without releasing it. Breaks: every view of rows has an
    /// owner that disposes it.
    /// </summary>
    ViewLeftOpen,

    /// <summary>
    /// A checkpoint does not flush the engine. Breaks: the log is cut only to a checkpoint that is on the disk.
    /// </summary>
    RowsNotFlushed,

    /// <summary>
    /// A checkpoint writes its rows first and its applied entry later. Breaks: rows and their applied entry are stored
    /// in one atomic write.
    /// </summary>
    RowsWithoutAppliedEntry,

    /// <summary>
    /// A checkpoint does not wait for the replica's own log. Breaks: stored rows are never ahead of the durable log.
    /// </summary>
    RowsAheadOfLog,

    /// <summary>
    /// A checkpoint keeps the rows that a split gave away. Breaks: rows that a group gave away never return.
    /// </summary>
    CutRowsKept,

    /// <summary>
    /// Rows that no replica has open are deleted, whatever the log says. Breaks: stored rows are deleted only when the
    /// log can no longer name them.
    /// </summary>
    RecordedRowsDeleted,

    /// <summary>
    /// An installation is recorded before its rows are flushed. Breaks: the log is cut only to a checkpoint that is on
    /// the disk.
    /// </summary>
    InstallationNotFlushed,

    /// <summary>
    /// A checkpoint forgets its deletions. Breaks: both engines give the same rows, totals and order of expiry.
    /// </summary>
    DeletedRowsKept,

    /// <summary>
    /// Pointers are stored without a flush of their value file. Breaks: a value is durable before its pointer.
    /// </summary>
    PointerBeforeValue,

    /// <summary>
    /// A value file is collected without a copy of its live values. Breaks: a value is kept while a row points to it.
    /// </summary>
    LiveValueReclaimed,

    /// <summary>
    /// A collected value file is deleted at once. Breaks: a value is kept while a view or a cursor can see its pointer.
    /// </summary>
    HeldValuesDeleted,

    /// <summary>
    /// Every checkpoint deletes a range that is empty. Breaks: a range deletion, which slows the engine's cursors, is
    /// written only where it removes rows.
    /// </summary>
    EmptyRangeDeleted,

    /// <summary>
    /// A replica sends nothing during a checkpoint. Breaks: a slow engine delays calls, never heartbeats.
    /// </summary>
    MessagesWaitForEngine,

    /// <summary>
    /// Checkpoints wait while a snapshot arrives at their node. Breaks: an installation holds up no other replica.
    /// </summary>
    InstallationHoldsCheckpoints,

    /// <summary>A range delete ignores locks. Breaks: a range delete waits for every lock in its range.</summary>
    RangeDeletePassesLock,

    /// <summary>
    /// A range that is deleted while a checkpoint writes is visible again after it. Breaks: the rows of a deleted range
    /// never return.
    /// </summary>
    RangeReturnsAfterCheckpoint,

    /// <summary>
    /// Watchers are not told of a large range delete. Breaks: a watcher of a deleted range gets each key or starts
    /// again.
    /// </summary>
    RangeDeleteHiddenFromWatchers,

    /// <summary>
    /// A replica does not note deleted keys for backups. Breaks: a chain of backups equals a full backup of the same
    /// moment.
    /// </summary>
    DeletionHiddenFromBackups,

    /// <summary>
    /// A replica does not note a range that it took over for backups. Breaks: a chain of backups equals a full backup
    /// of the same moment.
    /// </summary>
    MergeHiddenFromBackups,

    /// <summary>
    /// A group takes the rows of a restore that has ended. Breaks: a restore at the start changes nothing once any silo
    /// has finished it.
    /// </summary>
    LoadAfterRestore,

    /// <summary>
    /// The events of a failed write go with any later write. Breaks: no event describes a change that was never stored.
    /// </summary>
    EventOutlivesItsChange,

    /// <summary>
    /// An event joins its queue while earlier events of its state wait in the outbox. Breaks: the events of one state
    /// keep their order.
    /// </summary>
    EventOvertakesOutbox,

    /// <summary>
    /// A reader moves events from the outbox after it has lost the queue. Breaks: an event has one place in its queue,
    /// which no reader has passed.
    /// </summary>
    MoverIgnoresFence,

    /// <summary>
    /// A checkpoint omits the streams that wait. Breaks: every acknowledged event reaches each subscriber, a dead letter
    /// or a counted loss.
    /// </summary>
    CheckpointOmitsWaiting,

    /// <summary>
    /// The size limit removes undelivered events. Breaks: neither age nor size removes an undelivered event.
    /// </summary>
    SizeRemovesUndelivered,

    /// <summary>
    /// A provider knows only the subscribers of running silos. Breaks: a stream waits for a class that it has had.
    /// </summary>
    StreamForgetsSubscriber,

    /// <summary>
    /// A state's write does not require its guard. Breaks: no write misses an index.
    /// </summary>
    WriteIgnoresGuard,

    /// <summary>
    /// A build writes entries regardless of the state's version. Breaks: a ready index has exactly the entries of its
    /// states.
    /// </summary>
    BuildIgnoresVersion,

    /// <summary>
    /// A write takes a value of a unique index that is still being built. Breaks: no write takes the unique value of
    /// another state.
    /// </summary>
    ClaimDuringBuild,

    /// <summary>
    /// A state is removed at its deadline, whatever the rule says by then. Breaks: a state expires only by the present
    /// rule.
    /// </summary>
    ExpiryByFormerRule,

    /// <summary>
    /// A state goes when a wall clock shows its deadline. Breaks: no wall clock makes a state expire early.
    /// </summary>
    ExpiryTrustsWallClock,

    /// <summary>
    /// The sweep removes chunks whose marker has gone meanwhile. Breaks: a state's chunks live as long as it does.
    /// </summary>
    SweepIgnoresMarker,

    /// <summary>
    /// An append whose answer was lost does not recognize its own write, and is made again. Breaks: a grain's events are
    /// appended all or none, and never twice.
    /// </summary>
    AppendForgetsLostAnswer,

    /// <summary>
    /// A query ends with its last page, and does not look for states that have moved behind it. Breaks: a state that
    /// matches throughout a query comes exactly once.
    /// </summary>
    QuerySkipsMovedStates,

    /// <summary>
    /// A count of entries ignores that they move. Breaks: a state that matches throughout a count is counted once.
    /// </summary>
    CountIgnoresMovedStates,

    /// <summary>
    /// A page in reverse order ignores that entries move. Breaks: a state that is among the highest throughout a query is found.
    /// </summary>
    TopIgnoresMovedStates,

    /// <summary>
    /// The states of one commit are written one after the other. Breaks: all of a commit is stored, or none.
    /// </summary>
    StatesCommittedApart,

    /// <summary>
    /// A write deletes the chunks of the version that it replaces. Breaks: a history has every version, whole.
    /// </summary>
    HistoryLosesChunks,

    /// <summary>A patch is applied to any row of its version. Breaks: a patch builds the bytes that its sender meant.</summary>
    PatchTrustsVersion,

    /// <summary>A replica whose base differs refuses the patch. Breaks: a group has one verdict on a patch.</summary>
    ReplicaJudgesPatch,

    /// <summary>A leader checks a patch although a restore precedes it. Breaks: a patch stops no sound replica.</summary>
    PatchPassesRestore,

    /// <summary>
    /// A new feed publishes a state that has changed since it was read. Breaks: a feed's last event has the present state.
    /// </summary>
    FeedSendsOutdatedState,

    /// <summary>
    /// A clear deletes a state's row although a move has kept one for it. Breaks: a state that was cleared or has expired
    /// never comes back from a kept row.
    /// </summary>
    ClearUncoversKeptRow,

    /// <summary>
    /// A state's deadline lets the sweep delete its row although a move has kept one for it. Breaks the same rule.
    /// </summary>
    ExpiryUncoversKeptRow,

    /// <summary>
    /// A move of only the states counts for the reminders too, or the reverse. Breaks: data that another provider had begins
    /// empty in the store only by an explicit decision.
    /// </summary>
    MoveCountsForAllData,

    /// <summary>
    /// A row that changes while its range is counted is left out of the count. Breaks: a count that is made before its
    /// entry stays exact.
    /// </summary>
    ChangeDuringCountLost,

    /// <summary>
    /// A file is ingested before its space is durable in the engine's catalog. Breaks: a new space holds no rows of an
    /// interrupted copy.
    /// </summary>
    IngestedBeforeNamed,

    /// <summary>
    /// A replica does not compare the rows that it has read from a backup with their checksum in the log. Breaks: all
    /// replicas are equal after a restore.
    /// </summary>
    FillUnchecked,

    /// <summary>
    /// A fill counts as stored once its leader has applied it. Breaks: a restore that has ended no longer needs its backup.
    /// </summary>
    FillEndsBeforeSnapshots,

    /// <summary>
    /// A group counts as quiet if one of its replicas says so, such as a deposed leader. Breaks: a cut holds every write that
    /// was acknowledged before it.
    /// </summary>
    QuietByOneReplica,

    /// <summary>
    /// The quiet groups are not asked again once the others have paused. Breaks: a cut that holds a write holds its causes.
    /// </summary>
    QuietOnlyBeforeHold,

    /// <summary>
    /// A group with an open transaction is left out of a cut. Breaks: a cut holds a transaction wholly or not at all.
    /// </summary>
    OpenTransactionCountsAsQuiet,

    /// <summary>
    /// A cut asks the groups of the last one. Breaks: shipping continues after a split or a merge.
    /// </summary>
    CutKeepsOldGroups,

    /// <summary>
    /// A large range delete is not tracked. Breaks: a chain of changes equals a full backup.
    /// </summary>
    RangeDeleteHiddenFromBackups,

    /// <summary>
    /// No silo takes over from one that cannot ship. Breaks: shipping continues while any silo reaches the destination.
    /// </summary>
    ShipperNeverReplaced,

    /// <summary>
    /// Merged segments lack the deletions. Breaks: merging changes no moment that can be restored.
    /// </summary>
    MergeDropsDeletions,

    /// <summary>
    /// The destination is not listed again. Breaks: a hole in the log of segments is found and repaired when it appears.
    /// </summary>
    HoleNotNoticed,

    /// <summary>A listed file counts as readable. Breaks: a full backup that cannot be read is replaced.</summary>
    UnreadableFileTrusted,

    /// <summary>A segment in place of a lost one is trusted. Breaks: a hole in the log of segments is found and repaired when it appears.</summary>
    StraySegmentTrusted,

    /// <summary>A shrunken span is not reported. Breaks: a lost moment degrades the health.</summary>
    LostMomentsNotReported,

    /// <summary>Only small uploads are probed. Breaks: no kind of upload overwrites a segment.</summary>
    PartsNotProbed,

    /// <summary>A dead shipper's files count unread. Breaks: a good backup can be restored.</summary>
    UnverifiedFileTrusted,

    /// <summary>An unreadable store is skipped. Breaks: a restore skips only replaced stores.</summary>
    UnreadableStoreIgnored,

    /// <summary>
    /// A standby is promoted while it loads its first backup. Breaks: a promoted standby equals one cut.
    /// </summary>
    PromotedBeforeLoad,

    /// <summary>
    /// A promotion does not record its time. Breaks: a promoted or restored store grants no lock for a lease.
    /// </summary>
    PromotionFreesLocks,

    /// <summary>
    /// A sealed group applies writes. Breaks: a planned switch loses no acknowledged write.
    /// </summary>
    WriteAfterSeal,

    /// <summary>
    /// A sealed group serves reads. Breaks: a retired cluster serves no stale read.
    /// </summary>
    ReadAfterSeal,

    /// <summary>
    /// The controller counts on every node that it does not suspect. Breaks: readiness and stops count only on nodes
    /// that ran after the notice.
    /// </summary>
    RollCallSkipped,

    /// <summary>
    /// A starting silo ignores the silos that do not answer. Breaks: no silo serves a new store while another begins its restore.
    /// </summary>
    RestoreIgnoresMissingAnswers,

    /// <summary>
    /// A new node does not record that it is unfilled. Breaks: a node stays new until it has been filled, also across restarts.
    /// </summary>
    RestartCountsAsFilled,

    /// <summary>
    /// Only the controller tells of new nodes. Breaks: a majority of the meta group elects a controller, also after a missed join.
    /// </summary>
    NewcomerStaysUnknown,

    /// <summary>Any rows prove that a store has served. Breaks: no silo serves before the restore has ended, also during an outage.</summary>
    RestoredRowsCountAsServed,

    /// <summary>Every replica answers stale reads. Breaks: no stale read shows a state from before the end of a restore.</summary>
    StaleReadOfHalfRestoredReplica,

    /// <summary>A recovery does not look for a restore. Breaks: a recovery refuses or warns if the store may be half restored.</summary>
    RecoveryIgnoresRestore,

    /// <summary>The last chunk is stored behind, like the others. Breaks: a snapshot is installed only after all its chunks are stored.</summary>
    LastChunkNotAwaited,

    /// <summary>A late copy still yields to callers. Breaks: a copy ends in bounded time under any load.</summary>
    CopyStarvedByCallers,

    /// <summary>A reader knows only running subscribers. Breaks: a feed waits for a subscriber it has had.</summary>
    FeedForgetsSubscriber,

    /// <summary>A new state's event has the version 1. Breaks: a feed's versions grow across a clear.</summary>
    FeedVersionRestarts,

    /// <summary>A resend does not wait for delivery. Breaks: the end of a resend follows all its events.</summary>
    ResendEndsEarly,

    /// <summary>Every boundary counts as made for load. Breaks: a person's split is not undone unasked.</summary>
    AnySplitCountsAsForLoad,

    /// <summary>Every boundary counts as made for size. Breaks: a person's split stays.</summary>
    AnySplitCountsAsForSize,

    /// <summary>A merge's target keeps its old changes of the source's keys. Breaks: a watch repeats no change.</summary>
    OldChangesSurviveMerge,

    /// <summary>A client sends every call, however late. Breaks: an overloaded group keeps its rate.</summary>
    BacklogIgnored,

    /// <summary>A full leader gives free room to the next batch that arrives. Breaks: clients take turns.</summary>
    RoomGoesToFirstComer,

    /// <summary>Each batch of an entry gets the entry's first answers. Breaks: each batch gets its own answers.</summary>
    JoinedBatchesShareAnswers,

    /// <summary>An overload also refuses a write that got no answer. Breaks: a refused write was not applied.</summary>
    UnansweredWriteIsShed,

    /// <summary>A client admits every call. Breaks: the calls in a client are bounded.</summary>
    QueueHasNoBound,

    /// <summary>A lane sends its newest calls first. Breaks: a lane sends its calls in their order.</summary>
    NewestCallGoesFirst,

    /// <summary>
    /// A client keeps its backlog to itself. Breaks: an overload is reported although its calls wait in a client.
    /// </summary>
    BacklogNotTold,

    /// <summary>A silo serves while it decides. Breaks: a silo serves only a whole store.</summary>
    ServesBeforeDecision,

    /// <summary>A failed start is repeated silently. Breaks: every silo serves or is refused.</summary>
    RefusalIgnored,

    /// <summary>A silo serves despite evidence of other data. Breaks: no empty or old store serves.</summary>
    EvidenceIgnored,

    /// <summary>A restore waits for no answer. Breaks: no restore replaces a store that answers.</summary>
    RestoreDoesNotAsk,

    /// <summary>A restore ignores the promoted seeds. Breaks: a replaced cluster does not restore itself.</summary>
    ReplacedClusterRestores,

    /// <summary>Any successor retires a store. Breaks: only promote and demote retire a store.</summary>
    SuccessorRetiresStore,

    /// <summary>Every file counts as the store's own. Breaks: two clusters never share a folder.</summary>
    ForeignFileAccepted,

    /// <summary>A store ignores its rivals. Breaks: both clusters report two histories.</summary>
    RivalNotReported,

    /// <summary>A restore takes one of two histories. Breaks: a restore never guesses a history.</summary>
    RestoreGuessesHistory,

    /// <summary>A standby reads no lineage. Breaks: a promotion never guesses a history.</summary>
    StandbyIgnoresLineage,

    /// <summary>A restore records no successor. Breaks: a cluster without disks restores itself.</summary>
    SuccessionNotRecorded,

    /// <summary>A missing folder is not noticed. Breaks: a missing folder degrades the health.</summary>
    EmptyMountTrusted,

    /// <summary>A stop waits for no cut. Breaks: a clean stop ships every write.</summary>
    StopDoesNotShip,

    /// <summary>A demotion closes the store at once. Breaks: grains can save at a planned end.</summary>
    DemotionClosesFirst,

    /// <summary>A standby's old report counts. Breaks: demote warns without a current standby.</summary>
    AnyStandbyCounts,

    /// <summary>A prepared part does not lock its ranges. Breaks: a range that a transaction has read does not change.</summary>
    RangeNotLocked,

    /// <summary>A range passes if it has as many rows. Breaks: a range that a transaction has read does not change.</summary>
    RangeCheckedByCount,

    /// <summary>An increment drops the deadline. Breaks: an increment is applied once, and keeps the deadline.</summary>
    DeadlineNotKept,

    /// <summary>No prepare yields to the line for locks. Breaks: a write that waits for a lock gets its turn.</summary>
    LockLineIgnored,

    /// <summary>
    /// An increment compares the old value with its bounds, instead of the sum. Breaks: a counter keeps its bounds.
    /// </summary>
    BoundsCheckedBeforeAdding,

    /// <summary>A busy node does not say so. Breaks: the pauses of a busy node cause no election.</summary>
    BusyLeaderDeposed,

    /// <summary>
    /// Followers wait for a busy leader whose connection has closed. Breaks: a killed leader is replaced as soon as
    /// ever.
    /// </summary>
    ClosedConnectionIgnored,

    /// <summary>A node is slow whatever its peers' lag is. Breaks: when all nodes are slow, none is named.</summary>
    SlowWithoutComparison,

    /// <summary>
    /// A view scans before its watch starts. Breaks: a view has every acknowledged write after a barrier.
    /// </summary>
    ViewScansBeforeWatch,

    /// <summary>A view shows a scan at once. Breaks: a key of a view never goes back.</summary>
    ViewPublishedBeforeBarrier,

    /// <summary>
    /// A barrier passes prepared writes. Breaks: a view has every acknowledged write after a barrier.
    /// </summary>
    BarrierIgnoresPrepared,

    /// <summary>An atomic call does not wait for its commit. Breaks: the caller gets a reply only once it is stored.</summary>
    ReplyBeforeCommit,

    /// <summary>An atomic call neither reads nor requires its receipt. Breaks: a call takes effect at most once.</summary>
    RepeatIgnoresReceipt,

    /// <summary>A repeat that throws stores nothing. Breaks: a call that has thrown never takes effect.</summary>
    ExceptionFencesNothing,

    /// <summary>
    /// An atomic call without changes reads no versions. Breaks: every outcome rests on the stored states.
    /// </summary>
    AtomicCallTrustsActivation,

    /// <summary>
    /// An open name admits every attempt. Breaks: a call that has ended in an outage never takes effect.
    /// </summary>
    OpenNameAdmitsLateAttempt,

    /// <summary>A staged call is deleted after a failed delivery. Breaks: a stored staged call is settled.</summary>
    UnansweredCallDeleted,

    /// <summary>A delivery stores no mark. Breaks: a staged call is settled at most once.</summary>
    DeliveryLeavesNoMark,

    /// <summary>A refusal stores no mark. Breaks: a staged call that was refused never takes effect.</summary>
    RefusalLeavesNoMark,

    /// <summary>
    /// A staged call does not name its predecessor. Breaks: the staged calls of one grain to another keep their order.
    /// </summary>
    StagedCallOvertakes,

    /// <summary>
    /// A commit does not require its collection's head. Breaks: an outdated activation changes no collection.
    /// </summary>
    CommitIgnoresHead,

    /// <summary>A key that is guessed to be new is not checked. Breaks: a collection's count is exact.</summary>
    EntryAssumedNew,

    /// <summary>A clear keeps its generation. Breaks: a clear removes exactly the earlier entries.</summary>
    ClearKeepsGeneration,
}
