using Orleans.Raft.Core;
using Orleans.Raft.Simulator;
using Xunit.Abstractions;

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

    /// <summary>A <see cref="LineageRun"/> must find the violation, with a seed that passes without the bug.</summary>
    public static void IsFound(FaultPoint bug, string finding, int firstSeed)
    {
        int seed = Enumerable.Range(firstSeed, 200).FirstOrDefault(
            seed => new LineageRun(seed, new FaultPoints(bug)).Run()?.Contains(finding, StringComparison.Ordinal) == true);
        Assert.True(seed > 0, $"{bug} was not found as '{finding}'");
        Assert.Null(new LineageRun(seed).Run());
    }

    /// <summary>The simulator must find the violation that the bug's pin names, in a run that passes without the bug.</summary>
    public static void IsFound(FaultPoint bug, ITestOutputHelper output)
    {
        SimulationResult? found = PinFile.Open().Of(bug).Hunt(Pin.SearchLimit, output.WriteLine);
        Assert.True(found is not null, $"{bug} was not found. {PinFile.Advice}");
        output.WriteLine($"With {found.Options.Arguments}, the simulator finds that {found.Violations[0]}");
    }
}
