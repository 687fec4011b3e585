namespace Orleans.Raft.KeyValue;

/// <summary>A key's version in an answer, with one more number that depends on the status.</summary>
/// <param name="Version">0 if the key is missing.</param>
/// <param name="Detail">
/// For <see cref="AnswerStatus.Conflict"/>, the index of the condition. For <see cref="AnswerStatus.Row"/>, the
/// milliseconds left plus one, or 0 if the row never expires.
/// </param>
internal readonly record struct FoundVersion(long Version, long Detail = 0)
{
    /// <summary>The longest time to live.</summary>
    public static readonly long MaxMilliseconds = (long)TimeSpan.MaxValue.TotalMilliseconds;

    public int Condition => (int)Detail;

    public TimeSpan? TimeLeft => Detail == 0 ? null : TimeSpan.FromMilliseconds(Math.Min(Detail - 1, MaxMilliseconds));
}
