using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The result of applying a write, before it is encoded as an answer.</summary>
/// <param name="Value">For a mismatch, a copy of the value found. For a commit, and for an increment that would pass
/// its bounds, the <see cref="WriteResults"/>, if any.</param>
/// <param name="Version">The version in a transaction's answer, or the number of rows of a range delete.</param>
internal readonly record struct Outcome(AnswerStatus Status, byte[]? Value = null, FoundVersion Version = default)
{
    /// <summary>
    /// Whether the session records this outcome, so that a retry gets the same answer. An unrecorded outcome changed
    /// nothing, so the write may be tried again. WrongRange is recorded because the client then sends the write to
    /// another group. A delayed duplicate must not be applied here if a merge later brings the key back.
    /// </summary>
    public bool IsRecorded => Status is AnswerStatus.Ok or AnswerStatus.Mismatch or AnswerStatus.WrongRange
        or AnswerStatus.ValueTooLarge or AnswerStatus.KeyTooLarge or AnswerStatus.BatchTooLarge
        or AnswerStatus.Malformed or AnswerStatus.Committed or AnswerStatus.Conflict or AnswerStatus.Counted
        or AnswerStatus.NotANumber or AnswerStatus.Overflow;

    public static implicit operator Outcome(AnswerStatus status) => new(status);
}
