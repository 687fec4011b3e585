using Orleans.Raft.Core;
using Orleans.Raft.Processes;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>
/// Runs the simulator against the bugs that <c>README.md</c> marks as often found, to notice if it stops finding them.
/// The simulator itself knows nothing of any bug.
/// </summary>
public sealed class SimulatorMutations(ITestOutputHelper output)
{
    private const int FewestOften = 12;

    /// <summary>
    /// With this many seeds, a bug that every third seed finds is missed about once in 100,000 code changes.
    /// </summary>
    private const int Seeds = 28;

    /// <summary>
    /// How many short runs are tried first. Most bugs occur early, but many are detected only when the run ends, so a
    /// short run finds them sooner.
    /// </summary>
    private const int ShortSeeds = 6;

    /// <summary>
    /// The first short run of each bug that the first seeds miss. If a change to the store outdates a seed, the test
    /// only takes longer.
    /// </summary>
    private static readonly Dictionary<FaultPoint, (ulong Seed, int Seconds)> FirstShortRuns = new()
    {
        [FaultPoint.LogNotFlushed] = (3, 6),
        [FaultPoint.PreviousTermUnchecked] = (13, 6),
        [FaultPoint.RetryAppliedTwice] = (7, 6),
        [FaultPoint.SnapshotNotFlushed] = (3, 6),
        [FaultPoint.SplitReplayResetsChild] = (14, 6),
        [FaultPoint.TornTailKept] = (3, 10),
        [FaultPoint.VersionRepeatsAfterMerge] = (4, 6),
    };

    public static TheoryData<string> OftenFound =>
    [
        .. File.ReadLines(Path.Combine(ProgramFiles.Repository!, "Tests/Simulation.Tests/Mutations/README.md"))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .Where(cells => cells.Length >= 6 && cells[4] == "often")
            .Select(cells => cells[2].Trim('`')),
    ];

    [Fact]
    public void The_table_has_many_bugs_that_are_found_often() =>
        Assert.InRange(OftenFound.Count, FewestOften, int.MaxValue);

    [Theory]
    [MemberData(nameof(OftenFound))]
    public void The_simulator_finds_the_bug(string bug)
    {
        var options = new SimulationOptions { Bug = Enum.Parse<FaultPoint>(bug), Storage = SimulatedStorage.Disks };
        (ulong seed, int seconds) = FirstShortRuns.GetValueOrDefault(options.Bug.Value, (1UL, 6));
        SimulationResult? found =
            BugHunt.Find(options with { Duration = TimeSpan.FromSeconds(seconds) }, seed, ShortSeeds, workers: 1)
            ?? BugHunt.Find(options, firstSeed: 1, Seeds, workers: 1);
        Assert.True(found is not null, $"{bug} was not found by seeds 1 to {Seeds}. Look with: "
            + $"dotnet run --project Tests/Simulator -c Release -- --bug {bug} --storage disks --seeds 200");
        output.WriteLine($"seed {found.Options.Seed} finds {bug}: {found.Violations[0].Split('\n')[0]}");
    }
}
