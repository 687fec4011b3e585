using System.ComponentModel;

namespace Orleans.Raft.KeyValue;

/// <summary>The outcome of a command or a read. Stored and sent as one byte; 0 is not a status.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum AnswerStatus : byte
{
    /// <summary>Applied.</summary>
    Ok = 1,

    /// <summary>A get found the key; carries the value.</summary>
    Value = 2,

    /// <summary>A get did not find the key.</summary>
    NotFound = 3,

    /// <summary>A compare-and-set changed nothing; carries the value found, if any.</summary>
    Mismatch = 4,

    /// <summary>A page of a scan: its rows, and whether there are more.</summary>
    Page = 5,

    /// <summary>Carries the id of the new session.</summary>
    SessionOpened = 6,

    /// <summary>The session is unknown, so nothing was applied now; what an earlier attempt did is unknown.</summary>
    SessionExpired = 7,

    /// <summary>
    /// The group cannot serve these keys now; nothing was applied. Carries the group's descriptor. If its range holds
    /// all the keys, a transaction has locked one, or its row is about to expire. Locks have no status of their own
    /// because clients of version 0.1.0 already handle this one correctly: they wait and send the call again. The
    /// session records it for a write, so this group never applies anything under that sequence number.
    /// </summary>
    WrongRange = 8,

    /// <summary>The client had acknowledged the answer already, so it is gone; nothing was applied now.</summary>
    SequenceTooOld = 9,

    /// <summary>Too many writes are unacknowledged; nothing was applied or recorded.</summary>
    WindowExceeded = 10,

    /// <summary>
    /// A limit is reached: nothing was applied now, or the reply had no room for the answer to a retry. Try again.
    /// </summary>
    Busy = 11,

    /// <summary>A value is, or by an append would become, larger than the limit; nothing changed.</summary>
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

    /// <summary>A transaction's conditions held and its writes were applied; carries the version that they
    /// made. For a prepare: the keys are locked, and the writes will get that version.</summary>
    Committed = 18,

    /// <summary>
    /// A transaction changed nothing; carries the first condition that failed and the version of its key.
    /// </summary>
    Conflict = 19,

    /// <summary>A versioned read found the key; carries its value, version and remaining time to live.</summary>
    Row = 20,

    /// <summary>A decision came too late, and its transaction never commits. Carries the epoch for the next
    /// attempt. The session need not record it, because the epoch never falls.</summary>
    Aborted = 21,
}
