using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The kind of request that a batch makes of a group.</summary>
/// <remarks>On the wire, use <see cref="GroupRequest.WireKind"/> and <see cref="GroupRequest.FromWire"/>.</remarks>
internal enum RequestKind : byte
{
    /// <summary>A command batch: proposed, replicated, applied.</summary>
    Write = 0,

    /// <summary>A read batch after a ReadIndex round.</summary>
    LinearizableRead = 1,

    /// <summary>
    /// A read batch, served under the leader's lease, or after a ReadIndex round if the leader has no lease.
    /// </summary>
    LeaseRead = 2,

    /// <summary>A read batch, served from whatever the receiving replica has applied.</summary>
    StaleRead = 3,

    /// <summary>
    /// An <see cref="AdministrationRequest"/>. It is sent to the meta group and answered by the controller, which runs
    /// on that group's leader.
    /// </summary>
    Administer = 4,

    /// <summary>A <c>WatchRequest</c>. It is answered when a watched key changes, or after a short timeout.</summary>
    Watch = 5,

    /// <summary>A step of a backup or of a comparison of replicas. For administrators.</summary>
    Maintain = 6,

    /// <summary>A command batch that may hold the writes of a restore. For administrators.</summary>
    Restore = 7,

    /// <summary>
    /// A command batch that may use the reserve of a node that is nearly full. A client sends it only after a refusal.
    /// </summary>
    WriteFromReserve = 8,

    /// <summary>A <see cref="CountAheadRequest"/>.</summary>
    CountAhead = 0x80,

    /// <summary>A <see cref="RoomRequest"/>.</summary>
    AskForRoom = 0x81,

    /// <summary>A <see cref="BacklogNotice"/>.</summary>
    ReportBacklog = 0x82,

    /// <summary>A <see cref="LockWaitRequest"/>.</summary>
    WaitForLock = 0x83,

    /// <summary>Any kind that this program does not know. A replica answers Malformed.</summary>
    Unknown = 0xFF,
}

/// <summary>A batch for one group.</summary>
/// <param name="Batch">
/// The output of <see cref="CommandBatchWriter"/>, <see cref="ReadBatchWriter"/> or <see cref="AdministrationCodec"/>.
/// Never changed after it was sent.
/// </param>
internal readonly record struct GroupRequest(RequestKind Kind, ReadOnlyMemory<byte> Batch)
{
    /// <summary>
    /// Lets a leader answer a linearizable read with a <see cref="GroupReply.Claim"/> instead of a ReadIndex round.
    /// Only a caller that checks the claim may set this. It is not passed on to other nodes.
    /// </summary>
    public bool AcceptsClaim { get; init; }

    /// <summary>Whether the leader may hold the request for up to <see cref="LongPoll.MaxWait"/>.</summary>
    public bool IsLongPoll =>
        Kind is RequestKind.Watch or RequestKind.CountAhead or RequestKind.AskForRoom or RequestKind.WaitForLock;

    /// <summary>
    /// The byte that travels beside the batch. Four kinds share that of <see cref="RequestKind.Watch"/>, because
    /// silos of 0.8.0 expect it. Their batches begin with their own kind, which no <c>WatchRequest</c> does.
    /// </summary>
    /// <remarks><see cref="FromWire"/> also reads their own bytes, so the release after 0.9.0 can send those.</remarks>
    public byte WireKind => (byte)(IsNamedInBatch((byte)Kind) ? RequestKind.Watch : Kind);

    /// <summary>Decodes the kind of a request that has come from another process.</summary>
    public static GroupRequest FromWire(byte kind, ReadOnlyMemory<byte> batch) => new((RequestKind)kind switch
    {
        RequestKind.Watch when batch.Span is [var first, ..] && IsNamedInBatch(first) => (RequestKind)first,
        <= RequestKind.WriteFromReserve and var known => known,
        var named when IsNamedInBatch(kind) && batch.Span.StartsWith(kind) => named,
        _ => RequestKind.Unknown,
    }, batch);

    private static bool IsNamedInBatch(byte kind) =>
        (RequestKind)kind is >= RequestKind.CountAhead and <= RequestKind.WaitForLock;
}

/// <summary>The outcome of a <see cref="GroupRequest"/> as a whole.</summary>
internal enum GroupReplyStatus : byte
{
    /// <summary>Every command or read has its own answer.</summary>
    Answered = 0,

    /// <summary>Not proposed: the replica does not lead; it may name the leader.</summary>
    NotLeader = 1,

    /// <summary>
    /// Not proposed, because a limit was reached. If <see cref="GroupReply.Reason"/> is set, the cause is a stalled
    /// disk instead, and another replica may be the leader.
    /// </summary>
    Busy = 2,

    /// <summary>
    /// The batch may have been proposed, and no answer will come. It may or may not be applied. A read can simply be
    /// repeated.
    /// </summary>
    Unknown = 3,

    /// <summary>Not proposed: the node has no such replica, or the replica has stopped.</summary>
    Unavailable = 4,

    /// <summary>Not proposed: the batch is malformed or beyond the limits.</summary>
    Malformed = 5,
}

/// <summary>The reply to a <see cref="GroupRequest"/>.</summary>
/// <param name="Answers">
/// The encoded answers, if the batch was answered. Read them with <see cref="AnswerBatchReader"/> or
/// <see cref="AdministrationCodec"/>.
/// </param>
/// <param name="LeaderHint">The node believed to lead; null if unknown.</param>
/// <param name="Reason">
/// A human-readable reason why this replica cannot serve; null if the status needs no explanation.
/// </param>
internal readonly record struct GroupReply(
    GroupReplyStatus Status, ReadOnlyMemory<byte> Answers, NodeName? LeaderHint = null, string? Reason = null)
{
    /// <summary>What witnesses must confirm before the answers are used; null if nothing.</summary>
    public LeaderClaim? Claim { get; init; }

    public static GroupReply Of(GroupReplyStatus status, NodeName? leaderHint = null, string? reason = null) =>
        new(status, default, leaderHint, reason);

    /// <summary>Whether nothing was proposed and the reply names another node to try.</summary>
    public bool IsRedirect => LeaderHint is not null && Status is GroupReplyStatus.NotLeader or GroupReplyStatus.Busy;
}
