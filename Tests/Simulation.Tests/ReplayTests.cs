using System.Diagnostics;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Tests that the seed determines the whole run.</summary>
public class ReplayTests
{
    /// <summary>
    /// Covers both kinds of storage: seed 8 selects simulated disks, and seed 7 selects simulated databases.
    /// </summary>
    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_seed_gives_the_same_trace_in_two_processes()
    {
        int seconds = Effort.Of(2, thorough: 15);
        string there = RunInProcess("--seed", "7", "--seeds", "2", "--seconds", $"{seconds}");
        foreach (ulong seed in new ulong[] { 7, 8 })
        {
            var options = new SimulationOptions { Seed = seed, Duration = TimeSpan.FromSeconds(seconds) };
            string here = Simulator.Simulation.Run(options).ToString();
            Assert.Matches($"^seed {seed} .* trace [0-9a-f]{{16}} ", here);
            Assert.Contains(here, there.Split('\n'));
        }
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(Features.Streams)]
    [InlineData(~Features.None)]
    public void The_printed_arguments_give_the_same_run(Features with)
    {
        var options = new SimulationOptions { Seed = 7, With = with, Duration = TimeSpan.FromSeconds(Effort.Of(3, thorough: 12)) };
        Assert.Equal(Simulator.Simulation.Run(options).TraceHash,
            Simulator.Simulation.Run(SimulatorCommand.ReadRun(options.Arguments)).TraceHash);
    }

    [Fact]
    public void Plain_seeds_combine_any_two_features_and_mostly_have_a_silo_s_defaults()
    {
        SimulationOptions[] runs = [.. Enumerable.Range(1, 500).Select(seed => new SimulationOptions { Seed = (ulong)seed })];
        foreach (Features one in SimulationOptions.EachFeature)
            Assert.All(SimulationOptions.EachFeature, other => Assert.Contains(runs, run => run.Has(one) && run.Has(other)));
        Func<SimulationOptions, bool>[] defaults = [run => run.Has(Features.Platform), run => run.EngineUsed == EngineLayout.Disk];
        Assert.All(defaults, isDefault => Assert.InRange(runs.Count(isDefault), 251, 400));
    }

    [Fact]
    public void A_flag_pins_its_feature_and_leaves_the_others_to_the_seed()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            SimulationOptions run = SimulatorCommand.ReadRun($"--seed {seed} --states --fills --streams=false");
            Assert.True(run.Has(Features.States) && run.Has(Features.Fills) && !run.Has(Features.Streams));
            Assert.Equal(new SimulationOptions { Seed = seed }.Has(Features.Shipping), run.Has(Features.Shipping));
        }
    }

    [Fact]
    public void Another_seed_gives_another_trace()
    {
        var options = new SimulationOptions { Duration = TimeSpan.FromSeconds(1), Without = ~Features.None };
        Assert.NotEqual(Simulator.Simulation.Run(options with { Seed = 7 }).TraceHash,
            Simulator.Simulation.Run(options with { Seed = 8 }).TraceHash);
    }

    /// <summary>
    /// By default the seed selects the kind of storage. Specifying that same kind explicitly must not change the run,
    /// or a failure could not be reproduced.
    /// </summary>
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(8, SimulatedStorage.Disks)]
    [InlineData(7, SimulatedStorage.Databases)]
    public void A_seed_gives_the_same_run_with_random_or_explicit_storage(ulong seed, SimulatedStorage drawn)
    {
        var options = new SimulationOptions { Seed = seed, Duration = TimeSpan.FromSeconds(8) };
        Assert.Equal(drawn, options.StorageUsed);
        SimulationOptions run = options with { Duration = TimeSpan.FromSeconds(Effort.Of(1, thorough: 5)) };
        ulong trace = Simulator.Simulation.Run(run).TraceHash;
        Assert.Equal(trace, Simulator.Simulation.Run(run with { Storage = drawn }).TraceHash);
        FaultKind[] kinds = [.. FaultSchedule.Draw(options).Faults.Select(fault => fault.Kind)];
        Assert.All(kinds, kind => Assert.True(FaultSchedule.IsOf(drawn, kind), $"{kind} on {drawn}"));
        Assert.Equal(drawn == SimulatedStorage.Databases, kinds.Contains(FaultKind.SecondOpening));
    }

    [Fact]
    public void Faults_that_are_left_out_do_not_happen_and_the_others_keep_their_numbers()
    {
        var options = new SimulationOptions { Seed = 5, Duration = TimeSpan.FromSeconds(20) };
        FaultSchedule all = FaultSchedule.Draw(options);
        FaultSchedule one = FaultSchedule.Draw(options with { Keep = new HashSet<int> { 2 } });
        Assert.Equal([all.Faults[1]], one.Faults);
        Assert.All(FaultSchedule.Draw(options with { Faults = [FaultKind.Pause, FaultKind.Loss] }).Faults,
            fault => Assert.True(fault.Kind is FaultKind.Pause or FaultKind.Loss));
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData("--features", "magic", "there is no magic")]
    [InlineData("--faults", "pause,flood", "There is no fault 'flood'")]
    [InlineData("--keep", "1,two", "--keep takes numbers")]
    [InlineData("--nonsense", "1", "--nonsense")]
    [InlineData("--seeds", "0", "--seeds must be at least 1")]
    [InlineData("--storage", "tape", "--storage must be disks, databases or drawn")]
    [InlineData("--nodes", "2", "--nodes must be 3 to 99")]
    [InlineData("--bug", "Typo", "There is no bug 'Typo'")]
    public void Wrong_arguments_are_named(string option, string value, string expected)
    {
        (int exitCode, string printed) = Start(option, value);
        Assert.Equal(2, exitCode);
        Assert.Contains(expected, printed);
    }

    private static string RunInProcess(params string[] arguments)
    {
        (int exitCode, string printed) = Start(arguments);
        Assert.True(exitCode == 0, printed);
        return printed;
    }

    private static (int ExitCode, string Printed) Start(params string[] arguments)
    {
        string assembly = Path.Combine(AppContext.BaseDirectory, "Orleans.Raft.Simulator.dll");
        using Process process = Process.Start(new ProcessStartInfo("dotnet", [assembly, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            // The run is too short for optimized code to pay.
            Environment = { ["DOTNET_TC_CallCounting"] = "0", ["DOTNET_TC_QuickJit"] = "1" },
        })!;
        string printed = process.StandardOutput.ReadToEnd() + process.StandardError.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, printed);
    }
}
