namespace Orleans.Raft.Node;

/// <summary>
/// Runs an action in a replica's turn after a delay, even if the replica is silent or has stopped. Used only within the
/// replica's turn.
/// </summary>
internal sealed class TurnTimer(Replica replica)
{
    private ITimer? _timer;

    // Identifies the current setting, because a cancelled timer may have posted its input already.
    private long _setting;

    /// <summary>Schedules an action, replacing any action that is still pending.</summary>
    public void Set(TimeSpan delay, Action action)
    {
        Cancel();
        long setting = _setting;
        var input = new ContinuationInput(_ =>
        {
            if (setting != _setting) return;
            Cancel();
            action();
        }, evenIfStopped: true);
        _timer = replica.Host.Time.CreateTimer(_ => replica.Post(input), null, delay, Timeout.InfiniteTimeSpan);
    }

    public void Cancel()
    {
        _setting++;
        _timer?.Dispose();
        _timer = null;
    }
}
