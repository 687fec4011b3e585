using System.CommandLine;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Growth;

/// <summary>The size, duration and load of a growth run.</summary>
/// <param name="Groups">The number of groups to grow to.</param>
/// <param name="Rows">The number of rows written before anything is measured.</param>
/// <param name="Rest">How long latency is measured at rest, before and after the growth.</param>
/// <param name="EvenOut">The time allowed for leaders and bytes to even out after nodes were added.</param>
/// <param name="OperationsPerSecond">The rate of all clients together.</param>
/// <param name="Verbose">Logs elections, decisions and the like to standard error.</param>
public sealed record GrowthPlan(int Groups, int Rows, int ValueBytes, TimeSpan Rest, TimeSpan EvenOut, int Clients,
    double OperationsPerSecond, int Seed, bool Verbose);

/// <summary>The command line of a growth run, which is the same for every host.</summary>
public sealed class GrowthArguments
{
    private readonly Option<int> _groups = StrictCommandLine.Number("--groups", 16, 4, 256, "Groups to grow to.");
    private readonly Option<int> _rows = StrictCommandLine.Number("--rows", 20_000, 1000, 1_000_000,
        "Number of rows to write before measuring.");
    private readonly Option<int> _valueBytes = StrictCommandLine.Number("--value-bytes", 1024, 1, 65_536,
        "Size of each row's value in bytes.");
    private readonly Option<double> _rest = StrictCommandLine.Number("--rest", 20.0, 1, 3600,
        "Seconds to measure latency at rest, before and after the growth.");
    private readonly Option<double> _evenOut = StrictCommandLine.Number("--even-out", 300.0, 1, 86_400,
        "Seconds within which leaders and bytes must be even after the new nodes have joined.");
    private readonly Option<int> _clients = StrictCommandLine.Number("--clients", 8, 1, 256, "Clients with histories.");
    private readonly Option<double> _rate = StrictCommandLine.Number("--rate", 400.0, 1, 100_000,
        "Operations a second, of all clients together.");
    private readonly Option<int> _seed = StrictCommandLine.Number("--seed", 1, 0, int.MaxValue, "Random seed.");

    private readonly Option<bool> _verbose = new("--verbose") { Description =
        "Logs elections, controller decisions and similar events to standard error." };

    public GrowthArguments() => Command =
        new Command("grow", "Grows a cluster under load, and checks that only the clients' latency is affected.")
    {
        _groups, _rows, _valueBytes, _rest, _evenOut, _clients, _rate, _seed, _verbose,
    };

    public Command Command { get; }

    public GrowthPlan Read(ParseResult parsed) => new(parsed.GetValue(_groups), parsed.GetValue(_rows),
        parsed.GetValue(_valueBytes), TimeSpan.FromSeconds(parsed.GetValue(_rest)),
        TimeSpan.FromSeconds(parsed.GetValue(_evenOut)), parsed.GetValue(_clients), parsed.GetValue(_rate),
        parsed.GetValue(_seed), parsed.GetValue(_verbose));
}
