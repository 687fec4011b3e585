using System.CommandLine;
using System.Diagnostics;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>The measurements of the command <c>steady</c>, in the order in which they run.</summary>
internal enum SteadyPhase
{
    Start,
    Idle,
    Rate,
    Restart,
    Kill,
    Grow,
}

/// <summary>Compares silos with etcd far below their peak rates, and while servers come and go.</summary>
internal sealed class SteadyCommand(BenchOptions options)
{
    private const int PeakCallers = 256;

    private static readonly TimeSpan s_peakTime = TimeSpan.FromSeconds(12);

    private readonly Argument<SteadyPhase[]> _phases = new("phases")
    {
        Description = "What to measure; the default is all.",
        DefaultValueFactory = _ => Enum.GetValues<SteadyPhase>(),
    };

    private readonly Option<FileInfo> _silo = new Option<FileInfo>("--silo")
    {
        Description = "A published Orleans.Raft.Silo.dll. The default is the plain build, which is not precompiled.",
    }.AcceptExistingOnly();

    private readonly Option<FileInfo[]> _control = new Option<FileInfo[]>("--control")
    {
        Description = "The silo of another version, for all phases but Grow. May be repeated.",
    }.AcceptExistingOnly();

    private readonly Option<bool> _alone = new("--no-etcd") { Description = "Measures only the silos." };
    private readonly Option<int[]> _rates = BenchOptions.Rates("The events use the first.", 500, 2000);
    private readonly Option<int> _runs = BenchOptions.Count("--runs", 1, 1000, "Turns of each store at each rate.", 5);
    private readonly Option<int> _starts = BenchOptions.Count("--starts", 1, 1000, "Starts of each store.", 3);
    private readonly Option<int> _seconds = BenchOptions.Count("--seconds", 1, 3600, "The length of a turn.", 60);
    private readonly Option<int> _valueBytes = BenchOptions.Count("--value-bytes", 0, 60_000, "Size of a value.", 4000);

    private readonly Option<int> _before =
        BenchOptions.Count("--before", 1, 3600, "Seconds that are measured before a silo joins.", 60);

    private readonly Option<double> _idle =
        BenchOptions.Positive("--idle", 120, "The age in seconds at which the idle servers are measured.");

    private readonly Option<double> _warmUp =
        BenchOptions.AtLeastZero("--warmup", 20, "Seconds at the highest rate after each store is filled.");

    public Command Create()
    {
        var command = new Command("steady", "Closed silos beside etcd with TLS: their start, their idle cost, calls at "
            + "fixed rates, a rolling restart, a killed leader and a new silo. All servers are started for it.")
        {
            _phases, _silo, _control, _alone, _rates, _runs, _seconds, _starts, _before, _idle, _warmUp,
            options.Keys, _valueBytes, options.Data,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken token)
    {
        if (!OperatingSystem.IsLinux()) return StrictCommandLine.Refuse("The command steady needs Linux.");
        SteadyPhase[] phases = parsed.GetValue(_phases)!;
        string data = parsed.GetValue(options.Data)!;
        string program = parsed.GetValue(_silo)?.FullName ?? ProgramFiles.Find("Silo");
        List<Func<ISteadyStore>> kinds = [() => new SteadySilos("this store", program, data)];
        if (!parsed.GetValue(_alone)) kinds.Add(() => new SteadyEtcd(data));
        foreach ((int index, FileInfo other) in (parsed.GetValue(_control) ?? []).Index())
            kinds.Add(() => new SteadySilos($"control {index + 1} ({other.Directory!.Name})", other.FullName, data));
        Console.WriteLine(MachineFacts.Describe(data));
        Console.WriteLine("Medians (lowest - highest). A ratio is this store's figure divided by that of the row.");
        if (phases.Contains(SteadyPhase.Start))
            await RestPhases.MeasureStartAsync(kinds, parsed.GetValue(_starts), Console.Out, token);
        if (phases.All(phase => phase == SteadyPhase.Start)) return 0;

        List<(ISteadyStore Store, Stopwatch Age)> stores = [];
        try
        {
            foreach (Func<ISteadyStore> create in kinds)
            {
                stores.Add((create(), new Stopwatch()));
                await stores[^1].Store.StartAsync(token);
                stores[^1].Age.Start();
            }
            var age = TimeSpan.FromSeconds(parsed.GetValue(_idle));
            if (phases.Contains(SteadyPhase.Idle)) await RestPhases.MeasureIdleAsync(stores, age, Console.Out, token);
            if (phases.Max() == SteadyPhase.Idle) return 0;
            SteadyLoad[] loads = await FillAsync(parsed, stores.Select(one => one.Store), token);
            return await MeasureLoadsAsync(parsed, loads, token);
        }
        finally
        {
            await Disposal.AllAsync(stores.Select(one => one.Store));
        }
    }

    private async Task<SteadyLoad[]> FillAsync(
        ParseResult parsed, IEnumerable<ISteadyStore> stores, CancellationToken token)
    {
        var plan = new LoadPlan(PeakCallers, s_peakTime, WarmUp: default, parsed.GetValue(options.Keys),
            parsed.GetValue(_valueBytes), Seed: 1);
        SteadyLoad[] loads = [.. stores.Select(store => new SteadyLoad(store, plan))];
        foreach (SteadyLoad load in loads)
        {
            await load.Store.ConnectAsync(token);
            await Console.Error.WriteLineAsync($"filling and warming up {load.Store.Name}");
            await load.FillAsync(token);
            await WarmUpAsync(parsed, load, token);
        }
        return loads;
    }

    private Task<CallTimes> WarmUpAsync(ParseResult parsed, SteadyLoad load, CancellationToken token) =>
        load.At(parsed.GetValue(_rates)!.Max()).RunAsync(TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), token);

    /// <returns>The exit code: 1 if a measured call has failed.</returns>
    private async Task<int> MeasureLoadsAsync(ParseResult parsed, SteadyLoad[] loads, CancellationToken token)
    {
        SteadyPhase[] phases = parsed.GetValue(_phases)!;
        int[] rates = [.. parsed.GetValue(_rates)!.Distinct()];
        var turns = new RatePhase(loads, TimeSpan.FromSeconds(parsed.GetValue(_seconds)), Console.Error);
        if (phases.Contains(SteadyPhase.Rate)) await turns.RunAsync(rates, parsed.GetValue(_runs), Console.Out, token);
        var events = new EventPhases(rates[0], Console.Error, token);
        try
        {
            foreach (SteadyPhase phase in phases.Intersect([SteadyPhase.Restart, SteadyPhase.Kill]).Order())
            {
                foreach (SteadyLoad load in loads)
                {
                    await (phase == SteadyPhase.Kill ? events.KillAsync(load) : events.RestartAsync(load));
                    // Restarted silos are cold, which would distort the next phase.
                    bool runsOn = load == loads[0] ? phase < phases.Max()
                        : phase < SteadyPhase.Kill && phases.Contains(SteadyPhase.Kill);
                    if (runsOn) await WarmUpAsync(parsed, load, token);
                }
            }
            var before = TimeSpan.FromSeconds(parsed.GetValue(_before));
            if (phases.Contains(SteadyPhase.Grow))
                await events.GrowAsync(loads[0], (SteadySilos)loads[0].Store, before);
            return turns.HasFailures || events.HasFailures ? 1 : 0;
        }
        finally
        {
            if (phases.Max() > SteadyPhase.Rate) events.Write(Console.Out);
        }
    }
}
