using System.Diagnostics;
using System.Text.Json;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Measures what a ledger costs, in rounds, and prints the tables.</summary>
/// <param name="database">Null to leave PostgreSQL out.</param>
internal sealed class LedgerComparison(
    ApplicationProcesses silos, PostgresLedger? database, int callers, double seconds, CancellationToken token)
{
    private const long Large = -1;
    private const int Deposits = 200, Activations = 10;

    /// <summary>PostgreSQL may do better with few connections.</summary>
    private const int FewCallers = 32;

    private const string Spread = "with an entry, accounts on all silos";
    private const string Local = "with an entry, accounts on the callers' silo";

    private readonly Dictionary<string, Samples> _figures = [];
    private long _lastSmall = Large;

    public async Task FillAsync(int entries)
    {
        var clock = Stopwatch.StartNew();
        double newest = await AskAsync(0, new(LedgerWork.Fill, Large, entries));
        Console.WriteLine($"One account has got {newest:N0} entries in {clock.Elapsed.TotalSeconds:N0} s.");
    }

    /// <summary>The single calls come from each silo in turn, because one of them leads an account's group.</summary>
    public async Task RunRoundAsync(int round)
    {
        int silo = round % ApplicationProcesses.Count;
        for (int time = 0; time < Activations; time++)
            Of("activation").Add(await AskAsync(silo, new(LedgerWork.Activate, Large)));
        long small = --_lastSmall;
        await AskAsync(silo, new(LedgerWork.Fill, small, Count: 1));
        await AskAsync(silo, new(LedgerWork.Activate, small));
        foreach (long account in ((long[])[Large, small]).Shuffle())
        {
            double before = await CountAllocatedAsync();
            Of($"time {account == Large}").Add(await AskAsync(silo, new(LedgerWork.Deposit, account, Deposits)));
            Of($"bytes {account == Large}").Add((await CountAllocatedAsync() - before) / Deposits / 1024);
        }
        foreach ((string name, Func<Task<double>> load) in ListLoads().Shuffle()) Of(name).Add(await load());
    }

    public void ForgetRounds() => _figures.Clear();

    public void Print()
    {
        Console.WriteLine("| one deposit | to the large ledger | to a new one | ratio |");
        Console.WriteLine("|---|---|---|---|");
        foreach ((string figure, string unit) in ((string, string)[])[("time", "ms"), ("bytes", "KiB on all silos")])
        {
            (Samples large, Samples small) = (Of($"{figure} {true}"), Of($"{figure} {false}"));
            Console.WriteLine($"| {unit} | {large.ToString("N2")} | {small.ToString("N2")} "
                + $"| {large.DividedBy(small).ToString("N2")} |");
        }
        Console.WriteLine($"\n| {callers} callers | deposits/s | the first line against this | the third |");
        Console.WriteLine("|---|---|---|---|");
        foreach ((string name, _) in ListLoads())
        {
            (Samples spread, Samples local) = (Of(Spread).DividedBy(Of(name)), Of(Local).DividedBy(Of(name)));
            Console.WriteLine(
                $"| {name} | {Of(name).ToString("N0")} | {spread.ToString("N2")} | {local.ToString("N2")} |");
        }
        Console.WriteLine($"\nActivating the large account, and its newest page: {Of("activation").ToString("N2")} ms");
    }

    private IEnumerable<(string Name, Func<Task<double>> Load)> ListLoads()
    {
        var load = new LedgerStep(LedgerWork.LoadLedgers, Count: callers, Seconds: seconds);
        yield return (Spread, () => AskAsync(0, load));
        yield return ("without, accounts on all silos",
            () => AskAsync(0, load with { Work = LedgerWork.LoadBalances }));
        yield return (Local, () => AskAsync(0, load with { Silos = 1 }));
        yield return ("without, accounts on the callers' silo",
            () => AskAsync(0, load with { Work = LedgerWork.LoadBalances, Silos = 1 }));
        if (database is null) yield break;
        foreach (int count in ((int[])[callers, Math.Min(callers, FewCallers)]).Distinct())
        {
            yield return ($"PostgreSQL, {count} callers",
                () => LedgerSilo.LoadAsync(count, seconds, database.DepositAsync));
        }
    }

    private Samples Of(string figure) =>
        _figures.TryGetValue(figure, out Samples? known) ? known : _figures[figure] = new();

    private async Task<double> CountAllocatedAsync() => (await Task.WhenAll(Enumerable
        .Range(0, ApplicationProcesses.Count).Select(silo => AskAsync(silo, new(LedgerWork.CountAllocated))))).Sum();

    private async Task<double> AskAsync(int silo, LedgerStep step) =>
        JsonSerializer.Deserialize<double>(await silos.AskAsync(silo, JsonSerializer.Serialize(step), token));
}
