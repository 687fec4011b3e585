using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Runs the real store in virtual time under all faults, with fixed seeds.</summary>
public class FixedSeedTests(ITestOutputHelper output)
{
    private const int FewestWritesPerSecond = 50;

    private static readonly int FewestSeeds = Effort.Of(4, thorough: 16);
    private static readonly SimulationOptions Shorter =
        new() { Duration = TimeSpan.FromSeconds(Effort.Of(7, thorough: 20)), Without = SimulationOptions.Workloads };

    [Theory]
    [InlineData(Features.States, "state writes")]
    [InlineData(Features.Streams, "deliveries")]
    [InlineData(Features.Shipping, "restored cuts")]
    [InlineData(Features.States | Features.Streams, "existing states")]
    [InlineData(Features.Upgrade, "frames with the old formats")]
    public void No_violation_in_short_runs_of_a_workload_until_it_has_done_its_work(Features workload, string work)
    {
        SimulationOptions options = Shorter with { With = workload | Features.Platform, Engine = EngineLayout.Disk };
        Assert.Contains(work, Enumerable.Range(301, 6).SelectMany(seed => SeedRun.RequireOk(options with { Seed = (ulong)seed }, output).Seen)
            .Where(seen => seen == work).Take(1));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_violation_with_all_features_at_once() => Assert.Contains("feed events",
        SeedRun.RequireOk(new() { Seed = 301, Duration = TimeSpan.FromSeconds(15), With = ~Features.None }, output).Seen);

    /// <summary>Runs seeds, on disks and on databases, until every fault, situation and call has occurred.</summary>
    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_violation_with_five_nodes_and_four_groups_and_every_kind_of_fault()
    {
        List<SimulationResult> runs = RunUntilSeen(Coverage.Faults);
        while (runs.Count < FewestSeeds)
            runs.Add(SeedRun.RequireOk(Coverage.Faults.Options with { Seed = 400 + (ulong)runs.Count }, output));
        Assert.InRange(runs.Average(run => run.WritesAcknowledged / run.Options.Duration.TotalSeconds),
            FewestWritesPerSecond, double.MaxValue);
    }

    /// <summary>Like the last test of MIT lab 3A: seven servers, random keys, restarts, partitions, lost
    /// messages.</summary>
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(101)]
    [InlineData(102)]
    public void No_violation_with_seven_nodes_and_groups(ulong seed) =>
        SeedRun.RequireOk(Shorter with { Seed = seed, Nodes = 7, Groups = 7 }, output);

    /// <summary>Every node hosts a replica of the only group, so a fault on any node affects that group.</summary>
    [Theory]
    [InlineData(201)]
    [InlineData(202)]
    [InlineData(203)]
    public void No_violation_with_three_nodes_and_one_group(ulong seed) =>
        SeedRun.RequireOk(Shorter with { Seed = seed, Nodes = 3, Groups = 1 }, output);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_violation_with_grain_states() => RunUntilSeen(Coverage.States);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_violation_with_streams() => RunUntilSeen(Coverage.Streams);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_violation_with_a_continuous_backup_and_a_standby() => RunUntilSeen(Coverage.Shipping);

    private List<SimulationResult> RunUntilSeen(Coverage coverage)
    {
        List<SimulationResult> runs =
            coverage.Run(PinFile.Open().Of(coverage), options => SeedRun.RequireOk(options, output), output.WriteLine);
        Assert.Empty(coverage.Unseen(runs));
        return runs;
    }
}

/// <summary>Runs seeds that follow <see cref="Effort.Seed"/>. A failure prints the command that repeats it.</summary>
[Trait(Tier.Name, Tier.All)]
public class FreshSeedTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3, Features.None, SimulationOptions.Workloads)]
    [InlineData(4, Features.None, SimulationOptions.Workloads)]
    [InlineData(5, Features.States)]
    [InlineData(6, Features.States | Features.Streams)]
    [InlineData(7, Features.Shipping)]
    public void No_violation_with_a_fresh_seed(ulong number, Features with = default, Features without = default)
    {
        // The factor is odd, so that no two values give the same lower 32 bits, which seed the run's generators.
        ulong seed = (1001 * (ulong)Effort.Seed) + number;
        output.WriteLine($"fresh seed {seed} (run {number})");
        var duration = TimeSpan.FromSeconds(Effort.Of(20, thorough: 60));
        SeedRun.RequireOk(new() { Seed = seed, Duration = duration, With = with, Without = without }, output);
    }
}

internal static class SeedRun
{
    private const int ShrinkingRuns = 20;

    public static SimulationResult RequireOk(SimulationOptions options, ITestOutputHelper output)
    {
        SimulationResult result = Simulator.Simulation.Run(options);
        output.WriteLine($"ran {result}");
        if (result.IsOk) return result;
        SimulationResult shrunk = result.Violations.Count > 0 ? Shrinker.Shrink(result, ShrinkingRuns) : result;
        throw FailException.ForFailure($"{result}\n{SimulationRun.Describe(shrunk, result)}");
    }
}
