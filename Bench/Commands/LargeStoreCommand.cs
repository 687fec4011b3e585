using System.CommandLine;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Measures a store that is several times as large as the memory that it may use.</summary>
internal sealed class LargeStoreCommand(BenchOptions options)
{
    private const int Callers = 256;
    private const int PostgresRows = 16;

    private readonly Option<int> _memory =
        BenchOptions.Count("--memory", 0, 1 << 20, "The silos' MemoryLimit in MiB; 0 for their default.", 256);

    private readonly Option<int> _keys = BenchOptions.Count("--keys", 1, 100_000_000, "How many keys.", 400_000);
    private readonly Option<int> _valueBytes = BenchOptions.Count("--value-bytes", 0, 1 << 20, "Of a value.", 4000);
    private readonly Option<int> _callers = BenchOptions.Count("--clients", 1, Callers, "Callers at once.", Callers);
    private readonly Option<int> _runs = BenchOptions.Count("--runs", 1, 1000, "The number of rounds.", 2);
    private readonly Option<double> _seconds = BenchOptions.Positive("--seconds", 60, "The length of a turn of puts.");

    private readonly Option<double> _readSeconds =
        BenchOptions.Positive("--read-seconds", 10, "The length of a turn of gets or scans.");

    private readonly Option<double> _warmUp =
        BenchOptions.AtLeastZero("--warmup", 40, "Seconds of load on each store before the first round.");

    private readonly Option<LoadKind[]> _kinds = new("--kinds")
    {
        Description = "Put, Get and Scan with uniformly random keys, and YCSB's MixA and MixB.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [LoadKind.Put, LoadKind.Get],
    };

    private readonly Option<string?> _control =
        new("--control") { Description = "The Orleans.Raft.Silo.dll of another version, which gets a row too." };

    private readonly Option<bool> _twin =
        new("--twin") { Description = "Adds a second cluster of this version, whose row shows the noise." };

    private readonly Option<string?> _prepared = new("--prepared")
    {
        Description = "A directory on the same disk as --data. It keeps the filled stores for later runs.",
    };

    private readonly Option<string?> _postgres =
        new("--postgresql") { Description = "PostgreSQL's endpoints: host:port,... (the primary, then its standby)." };

    public Command Create()
    {
        var command = new Command("large-store", "Puts and gets of three closed silos whose data is six times their "
            + "MemoryLimit, after every key was overwritten twice.")
        {
            _memory, _keys, _valueBytes, _callers, _kinds, _seconds, _readSeconds, _warmUp, _runs, _control, _twin,
            options.Etcd, _postgres, _prepared, options.Data,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken token)
    {
        LoadKind[] kinds = [.. parsed.GetValue(_kinds)!.Distinct()];
        IContender[] rivals = [.. Rivals(parsed)];
        if (kinds.Contains(LoadKind.LeaseGet)) return StrictCommandLine.Refuse("This command has no LeaseGet.");
        if (kinds.Contains(LoadKind.Scan) && rivals.Length > 0)
            return StrictCommandLine.Refuse("The rivals have no Scan.");
        var plan = new LoadPlan(parsed.GetValue(_callers), TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), parsed.GetValue(_keys), parsed.GetValue(_valueBytes), 1);
        using var scratch = ScratchDirectory.Create(parsed.GetValue(options.Data)!, "prepared");
        PreparedSilos[] clusters = [.. Clusters(parsed, plan, parsed.GetValue(_prepared) ?? scratch.Path)];
        try
        {
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            var comparison = new Comparison(plan, Console.Error)
            {
                Settles = true,
                ReadDuration = TimeSpan.FromSeconds(parsed.GetValue(_readSeconds)),
            };
            foreach (PreparedSilos silos in clusters) await silos.MakeStoreAsync(plan, Console.Error, token);
            foreach (PreparedSilos silos in clusters)
            {
                await silos.StartOnCopyAsync(token);
                await comparison.AddAsync(silos, token);
            }
            foreach (IContender rival in rivals) await comparison.AddAsync(rival, token);
            ComparisonReport report = await comparison.RunAsync(parsed.GetValue(_runs), [plan.Clients], kinds, token);
            report.Write(Console.Out);
            foreach (PreparedSilos silos in clusters) Console.WriteLine(silos.DescribePeaks(plan));
            return report.HasErrors ? 1 : 0;
        }
        finally
        {
            foreach (PreparedSilos silos in clusters) await silos.DisposeAsync();
            foreach (IDisposable rival in rivals.OfType<IDisposable>()) rival.Dispose();
        }
    }

    private IEnumerable<PreparedSilos> Clusters(ParseResult parsed, LoadPlan plan, string preparedDirectory)
    {
        string own = ProgramFiles.Find("Silo");
        yield return Cluster("this version", own, store: "own");
        if (parsed.GetValue(_twin)) yield return Cluster("its twin", own, store: "own");
        if (parsed.GetValue(_control) is { } control) yield return Cluster("the control", control, store: "control");

        PreparedSilos Cluster(string name, string program, string store) => new(name, Path.GetFullPath(program),
            Path.GetFullPath(Path.Combine(preparedDirectory, $"{store}-{plan.Keys}-{plan.ValueBytes}")),
            parsed.GetValue(options.Data)!, parsed.GetValue(_memory));
    }

    private IEnumerable<IContender> Rivals(ParseResult parsed)
    {
        if (parsed.GetValue(options.Etcd) is { } etcd)
            yield return new EtcdContender(EndpointList.Parse(options.Etcd.Name, etcd), connections: 1);
        if (parsed.GetValue(_postgres) is { } servers)
            yield return new PostgresContender(EndpointList.Parse(_postgres.Name, servers), PostgresRows);
    }
}
