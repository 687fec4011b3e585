using Orleans.Raft.Core;
using Orleans.Raft.Processes;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>
/// Runs the simulator against the bugs that <c>README.md</c> marks as often found, to notice if it stops finding them.
/// The simulator itself knows nothing of any bug.
/// </summary>
public sealed class SimulatorMutations(ITestOutputHelper output)
{
    private const int FewestOften = 12;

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

    [Theory, Trait(Tier.Name, Tier.Hunt)]
    [MemberData(nameof(OftenFound))]
    public void The_simulator_finds_the_bug(string bug) => Mutation.IsFound(Enum.Parse<FaultPoint>(bug), output);
}
