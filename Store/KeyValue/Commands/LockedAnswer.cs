namespace Orleans.Raft.KeyValue;

/// <summary>
/// The answer that the group owns the keys but cannot serve them yet: a transaction has locked one of them, or one is
/// about to expire. Nothing was applied, and the client waits and tries again.
/// </summary>
/// <remarks>
/// It travels as <see cref="AnswerStatus.WrongRange"/>, to which clients of version 0.8.0 already react by waiting and
/// trying again. A client tells the two apart by the descriptor in the answer, which here contains all the keys.
/// </remarks>
internal static class LockedAnswer
{
    public const AnswerStatus Status = AnswerStatus.WrongRange;

    /// <param name="encodedDescriptor">What <see cref="GroupDescriptor.Encode"/> returned.</param>
    public static void AddLocked(this AnswerBatchWriter answers, ReadOnlySpan<byte> encodedDescriptor) =>
        answers.AddWrongRange(encodedDescriptor);
}
