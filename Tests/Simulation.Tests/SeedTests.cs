using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Runs the real store in virtual time under all faults, with fixed seeds.</summary>
public class FixedSeedTests(ITestOutputHelper output)
{
    private const int MostSeeds = 100;
    private const int FewestWritesPerSecond = 50;

    /// <summary>
    /// Together, these seeds cause every fault. If a change to the store outdates them, the test only takes longer.
    /// </summary>
    private static readonly int[] FirstSeeds = [1, 2, 10, 15, 27];

    private static readonly int FewestSeeds = Effort.Of(4, thorough: 16);
    private static readonly SimulationOptions Short = new() { Duration = TimeSpan.FromSeconds(20) };
    private static readonly SimulationOptions Shorter =
        new() { Duration = TimeSpan.FromSeconds(Effort.Of(7, thorough: 20)) };

    /// <summary>Runs seeds, on disks and on databases, until every fault, situation and call has occurred.</summary>
    [Fact]
    public void No_violation_with_five_nodes_and_four_groups_and_every_kind_of_fault()
    {
        List<SimulationResult> runs = [];
        foreach (int seed in FirstSeeds.Union(Enumerable.Range(1, MostSeeds)))
        {
            runs.Add(SeedRun.RequireOk(Short with { Seed = (ulong)seed }, output));
            if (runs.Count >= FewestSeeds && !Unseen(runs).Any()) break;
        }
        Assert.Empty(Unseen(runs));
        Assert.InRange(runs.Average(run => run.WritesAcknowledged) / Short.Duration.TotalSeconds,
            FewestWritesPerSecond, double.MaxValue);
    }

    /// <summary>Like the last test of MIT lab 3A: seven servers, random keys, restarts, partitions, lost
    /// messages.</summary>
    [Theory]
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

    [Theory]
    [InlineData(251)]
    [InlineData(252)]
    public void No_violation_with_late_followers(ulong seed) =>
        SeedRun.RequireOk(Shorter with { Seed = seed, Storage = SimulatedStorage.Disks, LateFollowers = true }, output);

    [Fact]
    public void No_violation_with_grain_states() => RunUntilSeen(Short with { States = true }, [.. StateClients.AllWork]);

    [Fact]
    public void No_violation_with_streams() => RunUntilSeen(Short with { Streams = true }, [.. StreamWorld.AllWork]);

    [Fact]
    public void No_violation_with_a_continuous_backup_and_a_standby() =>
        RunUntilSeen(Short with { Shipping = true }, [.. ShippingWorld.AllWork]);

    /// <summary>Runs seeds until the application has done every kind of its work.</summary>
    private void RunUntilSeen(SimulationOptions options, List<string> unseen)
    {
        for (ulong seed = 301; unseen.Count > 0 && seed < 301 + MostSeeds; seed++)
        {
            SimulationResult run = SeedRun.RequireOk(options with { Seed = seed }, output);
            unseen.RemoveAll(work => run.TransactionWork[work] > 0);
        }
        Assert.Empty(unseen);
    }

    private static IEnumerable<string> Unseen(List<SimulationResult> runs) => FaultSchedule.Names.Keys
        .Concat(Situations.All).Concat(runs[0].TransactionWork.Keys)
        .Except(runs.SelectMany(run => run.Faults.Keys).Select(FaultSchedule.NameOf))
        .Except(runs.SelectMany(run => run.TransactionWork.Concat(run.Situations))
            .Where(count => count.Value > 0).Select(count => count.Key));
}

/// <summary>Runs random seeds. A failure prints the command that repeats it.</summary>
public class FreshSeedTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5, true)]
    [InlineData(6, true)]
    [InlineData(7, false, true)]
    public void No_violation_with_a_fresh_seed(int number, bool states = false, bool shipping = false)
    {
        ulong seed = (ulong)Random.Shared.Next(1000, int.MaxValue);
        output.WriteLine($"fresh seed {seed} (run {number})");
        var duration = TimeSpan.FromSeconds(Effort.Of(20, thorough: 60));
        var options = new SimulationOptions { Seed = seed, Duration = duration, States = states, Shipping = shipping };
        SeedRun.RequireOk(options with { LateFollowers = number % 2 == 0 }, output);
    }
}

internal static class SeedRun
{
    private const int ShrinkingRuns = 20;

    public static SimulationResult RequireOk(SimulationOptions options, ITestOutputHelper output)
    {
        SimulationResult result = Simulator.Simulation.Run(options);
        output.WriteLine(result.ToString());
        if (result.IsOk) return result;
        SimulationResult shrunk = result.Violations.Count > 0 ? Shrinker.Shrink(result, ShrinkingRuns) : result;
        throw FailException.ForFailure($"{result}\n{SimulationRun.Describe(shrunk, result)}");
    }
}
