using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Runs many seeds, one per processor, and reports each as it ends. Fifty or more seeds must show every kind
/// of fault, call and situation, and one merge per seed on average. Fifty with a workload must show all its work.</summary>
public sealed class SimulationRun(SimulationOptions options, bool isVerbose, TextWriter output)
{
    private const int ShrinkingRuns = 40;
    private const int ShrunkFailures = 3;
    private const int SeedsThatSeeAll = 50;
    private const int SeedsForAverage = 16;
    private const int FewestWritesPerSecond = 50;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<FaultKind, int> _faults = [];
    private readonly SortedDictionary<string, int> _transactions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _runsThatCount = [];
    private readonly HashSet<SimulatedStorage> _storages = [];
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private int _run;
    private int _runWithoutWorkload;
    private bool _hadPlatform;
    private int _failed;
    private int _merges;
    private long _writes;
    private TimeSpan _simulated;

    /// <summary>False if any run failed.</summary>
    /// <param name="limit">If set, seeds run for this long, and their number is not limited.</param>
    public bool Run(ulong firstSeed, int seeds, TimeSpan? limit)
    {
        SeedWorkers.Run(firstSeed, isVerbose ? 1 : Environment.ProcessorCount, number =>
        {
            if (limit is { } time ? _watch.Elapsed >= time : number >= seeds) return false;
            Report(Simulation.Run(options with { Seed = firstSeed + (ulong)number },
                isVerbose ? output.WriteLine : null));
            return true;
        });
        Summarize();
        return _failed == 0 && !HasFewWrites
            && (_run < SeedsThatSeeAll || options.Keep is not null || (Unseen.Length == 0 && !HasFewMerges));
    }

    private bool HasFewWrites => _runWithoutWorkload >= SeedsForAverage
        && _writes < FewestWritesPerSecond * options.Duration.TotalSeconds * _runWithoutWorkload;

    private bool HasFewMerges => _merges < _run && options.Faults.Contains(FaultKind.Merge);

    /// <summary>The faults, calls and situations that should have occurred and did not.</summary>
    private string[] Unseen =>
    [
        .. options.Faults.Except(_faults.Keys)
            .Where(kind => _storages.Any(storage => FaultSchedule.IsOf(storage, kind)) && (_hadPlatform || kind < FaultKind.Stop))
            .Select(FaultSchedule.NameOf),
        .. _transactions.Where(count => count.Value == 0).Select(count => count.Key)
            .Where(work => Coverage.Faults.Wanted.Contains(work) || _runsThatCount[work] >= Math.Min(_run, SeedsThatSeeAll))
            .Except(options.Faults.Contains(FaultKind.InterruptedCommit) ? [] : Situations.All),
    ];

    private void Report(SimulationResult result)
    {
        bool shrinks;
        lock (_lock)
        {
            _run++;
            _simulated += result.Simulated;
            _storages.Add(result.Options.StorageUsed);
            _hadPlatform |= result.Options.Has(Features.Platform);
            if (!result.Options.HasApplication && !result.Options.Has(Features.Shipping))
                (_runWithoutWorkload, _writes) = (_runWithoutWorkload + 1, _writes + result.WritesAcknowledged);
            _merges += result.Merges;
            foreach ((FaultKind kind, int count) in result.Faults)
                _faults[kind] = _faults.GetValueOrDefault(kind) + count;
            foreach ((string name, int count) in result.TransactionWork.Concat(result.Situations))
            {
                _transactions[name] = _transactions.GetValueOrDefault(name) + count;
                _runsThatCount[name] = _runsThatCount.GetValueOrDefault(name) + 1;
            }
            output.WriteLine(result);
            if (result.IsOk) return;
            // If every seed fails, shrinking them all would take hours.
            shrinks = ++_failed <= ShrunkFailures && result.Violations.Count > 0;
        }
        SimulationResult shrunk = shrinks ? Shrinker.Shrink(result, ShrinkingRuns) : result;
        string failure = Describe(shrunk, result);
        lock (_lock) output.WriteLine(failure);
    }

    /// <summary>Describes a failed run and how to repeat it.</summary>
    public static string Describe(SimulationResult shrunk, SimulationResult failed)
    {
        var text = new StringWriter(CultureInfo.InvariantCulture);
        text.WriteLine($"  seed {failed.Options.Seed} failed; commit: {Commit}");
        text.WriteLine($"  replay: dotnet run --project Tests/Simulator -c Release -- {failed.Options.Arguments}");
        if (shrunk.Options.Keep is not null)
        {
            text.WriteLine($"  shrunk: dotnet run --project Tests/Simulator -c Release -- {shrunk.Options.Arguments}");
            text.WriteLine($"  {shrunk.Schedule.Faults.Count} of {failed.Schedule.Faults.Count} faults are enough:");
        }
        text.WriteLine("  last events:");
        foreach (string line in shrunk.LastEvents) text.WriteLine($"    {line}");
        foreach (string violation in shrunk.Violations) text.WriteLine($"  violation: {violation}");
        if (shrunk.Picture is { } picture)
        {
            string path = Path.Combine(Path.GetTempPath(), $"simulator-seed-{failed.Options.Seed}.html");
            File.WriteAllText(path, picture);
            text.WriteLine($"  picture of the history: {path}");
        }
        return text.ToString();
    }

    private void Summarize()
    {
        if (_run < 2) return;
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{_run} seeds, {_failed} failed, {_merges} merges, {_watch.Elapsed.TotalSeconds:F1} s; faults: ")
            + string.Join(", ", _faults.Select(kind => $"{FaultSchedule.NameOf(kind.Key)} {kind.Value}"))
            + $"; transactions: {string.Join(", ", _transactions.Select(count => $"{count.Key} {count.Value}"))}");
        output.WriteLine($"simulated seconds: {(long)_simulated.TotalSeconds}");
        if (HasFewWrites) output.WriteLine($"too little work: only {_writes} writes were acknowledged");
        if (Unseen.Length > 0 && options.Keep is null)
            output.WriteLine($"never seen: {string.Join(", ", Unseen)}");
    }

    private static string Commit => typeof(SimulationRun).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "unknown";
}
