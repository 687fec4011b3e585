namespace Orleans.Raft.Simulator;

/// <summary>A run that is known to find a deliberate bug, or to add to a <see cref="Coverage"/>.</summary>
/// <param name="Purpose">For a bug, text that its violation must contain. Otherwise the name of the coverage.</param>
internal sealed record Pin(SimulationOptions Options, string Purpose)
{
    /// <summary>The runs of one search add up to this much simulated time at most.</summary>
    public static readonly TimeSpan SearchLimit = TimeSpan.FromMinutes(20);

    /// <summary>Finds the bug with this run, or else with a later seed and the same features; null if none does.</summary>
    /// <param name="tell">Is told if the pin is stale.</param>
    public SimulationResult? Hunt(TimeSpan limit, Action<string> tell)
    {
        if (BugHunt.Find(Options, Options.Seed, seeds: 1, workers: 1, Purpose) is { } found) return found;
        int seeds = (int)(limit / Options.Duration);
        tell($"Warning: seed {Options.Seed} no longer finds {Options.Bug}, so up to {seeds} more are tried. {PinFile.Advice}");
        return BugHunt.Find(Options, Options.Seed + 1, seeds, workers: 1, Purpose);
    }
}
