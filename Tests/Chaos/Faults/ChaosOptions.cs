namespace Orleans.Raft.Chaos;

/// <summary>The duration, load and faults of a run.</summary>
/// <param name="Duration">The minimum duration. The run goes on until it has done enough for a verdict.</param>
/// <param name="Clients">Clients whose histories are checked.</param>
/// <param name="OperationsPerSecond">The maximum for all clients together.</param>
/// <param name="Kinds">Kinds of faults; empty for no faults.</param>
public sealed record ChaosOptions(TimeSpan Duration, int Seed, int Clients, double OperationsPerSecond,
    IReadOnlyList<string> Kinds)
{
    /// <summary>
    /// The number of clients that make unique writes, in addition to the clients that record histories.
    /// </summary>
    public const int Writers = 2;

    /// <summary>The most operations in one history, not counting refused ones.</summary>
    public const int MostHistoryOperations = 2000;

    /// <summary>
    /// The number of operations in one history, not counting refused ones. It is smaller at low request rates.
    /// </summary>
    public int HistoryOperations => (int)Math.Clamp(10 * OperationsPerSecond, 500, MostHistoryOperations);

    /// <summary>
    /// A run that takes longer has failed. The limit covers the duration, a whole history at this rate, and some
    /// minutes to undo faults and read everything back.
    /// </summary>
    public TimeSpan Limit { get; init; } =
        Duration + TimeSpan.FromMinutes(25)
        + TimeSpan.FromSeconds(2 * MostHistoryOperations / OperationsPerSecond);

    /// <summary>The time allowed to inject and undo one fault. On a busy machine, a silo takes minutes to restart.</summary>
    public TimeSpan FaultLimit { get; init; } = TimeSpan.FromMinutes(12);

    /// <summary>The time allowed after a fault for all nodes to become healthy.</summary>
    public TimeSpan HealLimit { get; init; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// The time allowed for running work to end after a failed check or an interruption. A call may take one minute.
    /// </summary>
    public TimeSpan EndLimit { get; init; } = TimeSpan.FromMinutes(3);

    public static int AllClients(int clients) => clients + Writers;
}
