namespace Orleans.Raft.Bench;

/// <summary>The settings of the command <c>scale</c>.</summary>
internal sealed record ScalePlan(string Directory, int Keys, int Clients, TimeSpan Duration, TimeSpan WarmUp, int Runs);

/// <summary>A measurement of the command <c>scale</c>.</summary>
internal enum ScaleStep
{
    Fill,
    Random,
    Cold,
    Restart,
    Refill,
    Hot,
    Idle,
    Backup,
    Restore,
}
