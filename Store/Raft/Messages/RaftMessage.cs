namespace Orleans.Raft.Core;

/// <summary>A message between replicas of one group. Messages may be lost, duplicated and reordered.</summary>
/// <param name="Term">
/// The sender's term. In a <see cref="PreVote"/> or a granted <see cref="PreVoteReply"/>, the proposed term.
/// </param>
internal abstract record RaftMessage(Term Term);

/// <summary>Asks whether an election for <paramref name="Term"/> could be won, changing nothing at the receiver. Thesis
/// §9.6.</summary>
/// <param name="Last">The last entry of the candidate's log.</param>
internal sealed record PreVote(Term Term, EntryId Last) : RaftMessage(Term);

/// <summary>Answers a <see cref="PreVote"/>. Thesis §9.6.</summary>
/// <param name="Term">The proposed term if the pre-vote is granted; otherwise the voter's own term.</param>
internal sealed record PreVoteReply(Term Term, bool Granted) : RaftMessage(Term);

/// <summary>Asks for the receiver's vote in <paramref name="Term"/>. Raft §5.2.</summary>
/// <param name="Last">The last entry of the candidate's log.</param>
/// <param name="IsLeadershipTransfer">
/// The leader asked for this election, so a voter does not refuse just because it has recently heard from that leader.
/// Thesis §4.2.3.
/// </param>
internal sealed record RequestVote(Term Term, EntryId Last, bool IsLeadershipTransfer) : RaftMessage(Term);

/// <summary>Answers a <see cref="RequestVote"/>; sent only once the vote is durable.</summary>
internal sealed record RequestVoteReply(Term Term, bool Granted) : RaftMessage(Term);

/// <summary>Asks a follower to extend its log after <paramref name="Previous"/>. Raft §5.3.</summary>
/// <param name="Entries">Contiguous, oldest first; empty means a probe.</param>
/// <param name="LeaderCommit">May exceed the last index sent.</param>
internal sealed record AppendEntries(
    Term Term, EntryId Previous, ReadOnlyMemory<LogEntry> Entries, LogIndex LeaderCommit) : RaftMessage(Term);

/// <summary>
/// Accepts an <see cref="AppendEntries"/> or an installed snapshot. Sent only once the acknowledged data is durable.
/// </summary>
/// <param name="MatchIndex">The follower's durable log agrees with the leader's up to here.</param>
internal sealed record AppendEntriesReply(Term Term, LogIndex MatchIndex) : RaftMessage(Term);

/// <summary>Refuses an <see cref="AppendEntries"/> whose previous entry the follower does not have. Raft §5.3, fast
/// back-off.</summary>
/// <param name="Rejected">The previous index that was refused. The leader uses it to recognise a late answer.</param>
/// <param name="ConflictTerm">The follower's term at <paramref name="Rejected"/>; 0 if its log is shorter.</param>
/// <param name="ConflictFirst">
/// The follower's first index in the conflicting term, or one past its last index if its log is too short. 0 means that
/// the follower is new and needs a snapshot first.
/// </param>
internal sealed record AppendEntriesRejection(
    Term Term, LogIndex Rejected, Term ConflictTerm, LogIndex ConflictFirst) : RaftMessage(Term);

/// <summary>Keeps followers from campaigning, tells the commit index, and asks to confirm a read round. Raft §5.2,
/// Thesis §6.4.</summary>
/// <param name="Commit">The leader's commit index, at most the follower's known match index.</param>
/// <param name="Round">Grows with every round the leader starts in this term.</param>
internal sealed record Heartbeat(Term Term, LogIndex Commit, ulong Round) : RaftMessage(Term);

/// <summary>Confirms that the sender still followed the leader when round <paramref name="Round"/> reached
/// it.</summary>
/// <param name="LastIndex">
/// The follower's log agrees with the leader's up to here, durably or not. The leader uses it to notice lost appends.
/// </param>
internal sealed record HeartbeatReply(Term Term, ulong Round, LogIndex LastIndex) : RaftMessage(Term);

/// <summary>
/// Proposes that an idle group go silent, which means that it stops sending heartbeats. The leader's whole log must be
/// committed. A follower with an identical log accepts and stops its election timer.
/// </summary>
/// <param name="Last">The last entry of the leader's log, which is committed.</param>
/// <param name="Round">
/// The leader's latest heartbeat round. The follower uses it to recognise delayed duplicates.
/// </param>
internal sealed record FallSilent(Term Term, EntryId Last, ulong Round) : RaftMessage(Term);

/// <summary>Accepts the offer of silence made in <paramref name="Round"/>. The sender is now silent.</summary>
internal sealed record FallenSilent(Term Term, ulong Round) : RaftMessage(Term);

/// <summary>Tells a follower whose log is complete to campaign at once. Thesis §3.10.</summary>
internal sealed record TimeoutNow(Term Term) : RaftMessage(Term);

/// <summary>A follower asks the leader from which index it may serve a linearizable read. Thesis §6.4.</summary>
/// <param name="BootNonce">
/// Changes with every restart of the follower, so that it can ignore answers to earlier requests.
/// </param>
internal sealed record ReadIndexRequest(Term Term, ulong BootNonce, ulong Number) : RaftMessage(Term);

/// <summary>Answers a <see cref="ReadIndexRequest"/>.</summary>
/// <param name="Index">
/// The index that must be applied before reading; 0 if the request was refused, for example because the replica that
/// was asked is not the leader.
/// </param>
internal sealed record ReadIndexReply(Term Term, ulong BootNonce, ulong Number, LogIndex Index) : RaftMessage(Term);

/// <summary>Replaces the follower's state up to <paramref name="Snapshot"/>, whose file the driver has already
/// received. Raft §7.</summary>
/// <param name="Configuration">
/// The group's configuration as of <paramref name="Snapshot"/>, since the entries that held it are gone.
/// </param>
internal sealed record InstallSnapshot(Term Term, EntryId Snapshot, Configuration Configuration) : RaftMessage(Term);

/// <summary>A part of a snapshot file, handled by the driver; the core never sees it. Raft §7.</summary>
/// <param name="Snapshot">The last entry the snapshot covers.</param>
/// <param name="OffsetBytes">Where <paramref name="Data"/> starts in the file.</param>
/// <param name="TotalBytes">The file's length.</param>
/// <param name="FileChecksum">CRC-32C of the whole file. Only that of the last chunk counts.</param>
/// <param name="Data">At most 1 MiB.</param>
internal sealed record SnapshotChunk(
    Term Term, EntryId Snapshot, long OffsetBytes, long TotalBytes, uint FileChecksum, ReadOnlyMemory<byte> Data)
    : RaftMessage(Term);

/// <summary>
/// Tells a replica that it has been permanently removed from its group and should delete itself; handled by the driver.
/// It is the reply to any message from a replica that a committed configuration no longer includes. Thesis §4.2.3.
/// </summary>
/// <param name="ConfigurationVersion">The version of the configuration that leaves the replica out.</param>
internal sealed record ReplicaRemoved(Term Term, ulong ConfigurationVersion) : RaftMessage(Term);

/// <summary>Acknowledges snapshot bytes; handled by the driver.</summary>
/// <param name="NextOffsetBytes">Where the receiver wants the next chunk to start; <c>-1</c> if it cannot take this
/// snapshot.</param>
internal sealed record SnapshotChunkReply(Term Term, EntryId Snapshot, long NextOffsetBytes) : RaftMessage(Term);

/// <summary>The digest of the sender's state after the entry with this term and index; handled by the driver.</summary>
/// <param name="IsReply">True for a reply. If false, the receiver should reply with its own digest.</param>
/// <param name="Source">
/// If the sender has installed a snapshot since all digests last matched, the replica that sent that snapshot;
/// otherwise none.
/// </param>
/// <param name="IsOutvoted">
/// Whether the sender's digest differs from the majority's. If so, the sender has stopped and asks to be replaced.
/// </param>
internal sealed record ReplicaDigest(
    Term Term, LogIndex Index, ulong Digest, bool IsReply, ReplicaId Source, bool IsOutvoted) : RaftMessage(Term);

/// <summary>Asks a replica for the last entry of its durable snapshot, or tells it; handled by the driver.</summary>
/// <param name="Index">That entry of the sender; zero if it has no snapshot.</param>
/// <param name="IsReply">If false, the receiver replies with its own.</param>
internal sealed record SnapshotIndex(Term Term, LogIndex Index, bool IsReply) : RaftMessage(Term);
