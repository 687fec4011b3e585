namespace Orleans.Raft.Extensions;

/// <summary>How long the states of one class live after their last write.</summary>
/// <param name="TimeToLive">Gets a stored state, and returns null if it stays.</param>
/// <param name="ReadsState">If false, the function gets no bytes.</param>
internal sealed record ExpiryRule(Func<ReadOnlyMemory<byte>, TimeSpan?> TimeToLive, bool ReadsState)
{
    /// <summary>The rule of a class that has none.</summary>
    public static readonly ExpiryRule Never = new(_ => null, ReadsState: false);
}

/// <summary>What <see cref="StateExpiry"/> needs from a silo.</summary>
internal interface IExpiryRules
{
    /// <summary>The rule that all silos have for a kind now; null if they differ, or if this silo cannot tell.</summary>
    ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token);

    /// <summary>Tells the other provider of a move out about a change; false if another silo must do that.</summary>
    Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token);

    /// <summary>Runs before a state is removed, because a long id of its grain is removed with it.</summary>
    /// <returns>Tells the grain's activation that the state is gone.</returns>
    Task<Action> PrepareNoticeAsync(StateAddress address, CancellationToken token) =>
        Task.FromResult<Action>(() => { });
}
