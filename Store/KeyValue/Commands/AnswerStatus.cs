namespace Orleans.Raft.KeyValue;

/// <summary>The outcome of a command or a read. Stored and sent as one byte; 0 is not a status.</summary>
internal enum AnswerStatus : byte
{
    /// <summary>Applied.</summary>
    Ok = 1,

    /// <summary>A get found the key; carries the value.</summary>
    Value = 2,

    /// <summary>A get did not find the key.</summary>
    NotFound = 3,

    /// <summary>
    /// A compare-and-set changed nothing; carries the value found, if any. Or a range delete changed nothing; carries
    /// the first locked key below level 6. Or a transaction changed nothing, because its patch was refused.
    /// </summary>
    Mismatch = 4,

    /// <summary>A page of a scan: its rows, and whether there are more.</summary>
    Page = 5,

    /// <summary>Carries the id of the new session.</summary>
    SessionOpened = 6,

    /// <summary>
    /// The session is unknown, so this attempt was not applied. An earlier attempt may or may not have been.
    /// </summary>
    SessionExpired = 7,

    /// <summary>
    /// The keys are outside the group's range; nothing was applied. Carries the group's descriptor. For a write, the
    /// session records this answer, so the group never applies anything under that sequence number. If the descriptor
    /// does contain all the keys, this is a <see cref="LockedAnswer"/>.
    /// </summary>
    WrongRange = 8,

    /// <summary>
    /// The group has discarded the answer because the client already acknowledged it. This attempt was not applied.
    /// </summary>
    SequenceTooOld = 9,

    /// <summary>Too many writes are unacknowledged; nothing was applied or recorded.</summary>
    WindowExceeded = 10,

    /// <summary>
    /// A limit was reached; try again. Either this attempt was not applied, or it was a retry whose recorded answer did
    /// not fit into the reply.
    /// </summary>
    Busy = 11,

    /// <summary>A value exceeds the size limit, or would exceed it after the append; nothing changed.</summary>
    ValueTooLarge = 12,

    /// <summary>A key is larger than the limit; nothing changed.</summary>
    KeyTooLarge = 13,

    /// <summary>The operation is larger than the limit; nothing changed.</summary>
    BatchTooLarge = 14,

    /// <summary>
    /// The bytes are invalid; nothing changed. A batch that is broken as a whole gets this as its only answer.
    /// </summary>
    Malformed = 15,

    /// <summary>
    /// The group is frozen for a merge; nothing was applied or recorded. Soon either its neighbour or the group itself
    /// serves the keys again.
    /// </summary>
    Frozen = 16,

    /// <summary>A merge step does not fit the group's state; nothing changed.</summary>
    Refused = 17,

    /// <summary>
    /// A transaction's conditions held and its writes were applied; carries the version assigned to the writes. In
    /// answer to a prepare, it means that the keys are locked and the writes will get that version.
    /// </summary>
    Committed = 18,

    /// <summary>
    /// A transaction changed nothing; carries the first condition that failed and the version of its key.
    /// </summary>
    Conflict = 19,

    /// <summary>A versioned read found the key; carries its value, version and remaining time to live.</summary>
    Row = 20,

    /// <summary>
    /// The Decide step arrived after the group had raised its abort counter, so this attempt can never commit. Carries
    /// the abort counter to use for the next attempt. The session need not record this answer: the abort counter never
    /// decreases, so a retry is rejected too.
    /// </summary>
    Aborted = 21,

    /// <summary>
    /// Carries how many rows a range delete removed, or a count found. If a count stopped before the end of its range,
    /// it also carries the key at which to go on.
    /// </summary>
    Counted = 22,

    /// <summary>An increment has found a value that is not a decimal integer; nothing changed.</summary>
    NotANumber = 23,

    /// <summary>An increment would leave the range of a 64-bit integer; nothing changed.</summary>
    Overflow = 24,

    /// <summary>Like <see cref="Committed"/>, and also carries the results of increments and renewals.</summary>
    Computed = 25,

    /// <summary>
    /// Like <see cref="Conflict"/>, for an increment that would pass its bounds. It also carries the counter's value
    /// and time to live, as <see cref="WriteResults"/>.
    /// </summary>
    OutOfBounds = 26,
}
