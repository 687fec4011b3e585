using Orleans.Raft.Core;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

internal static class Mutation
{
    /// <summary>
    /// Runs a scenario twice. It must pass without the deliberate bug, and fail with the bug switched on.
    /// </summary>
    /// <param name="finding">
    /// Text that the failure must contain, since failing for another reason would prove nothing.
    /// </param>
    /// <param name="scenario">Throws when it finds a violation.</param>
    public static void IsFound(FaultPoint bug, string finding, Action<FaultPoints> scenario)
    {
        scenario(default);
        Exception? found = Record.Exception(() => scenario(new FaultPoints(bug)));
        Assert.True(found is not null, $"{bug} was not found");
        Assert.True(found.Message.Contains(finding, StringComparison.Ordinal),
            $"{bug} should be found as '{finding}', not as {found}");
    }

    /// <summary>A scenario in which the simulator, with the application that reaches the bug, looks for it.</summary>
    /// <param name="firstSeed">Finds the bug. If a change to the store outdates it, the test only takes longer.</param>
    public static Action<FaultPoints> Simulate(ulong firstSeed) => faults =>
    {
        // The hunt repeats its run without the bug by itself.
        if (Enum.GetValues<FaultPoint>().Where(faults.Has).ToArray() is not [var bug]) return;
        var options = new SimulationOptions { Bug = bug, Storage = SimulatedStorage.Disks, Duration = TimeSpan.FromSeconds(12) };
        if (BugHunt.Find(BugHunt.WithWorkFor(bug, options), firstSeed, seeds: 200, workers: 1) is { } found)
            Assert.Fail($"With {found.Options.Arguments}, the simulator finds that {found.Violations[0]}");
    };
}
