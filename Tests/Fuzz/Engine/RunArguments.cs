using System.CommandLine;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Fuzz;

/// <summary>The options of a fuzzer run.</summary>
/// <param name="Targets">Names; empty for all.</param>
/// <param name="Number">
/// The one input to run; null to run <paramref name="Inputs"/> inputs, starting with the first.
/// </param>
/// <param name="Limit">Null for no time limit.</param>
internal sealed record RunPlan(IReadOnlyList<string> Targets, long Inputs, ulong Seed, long? Number, TimeSpan? Limit);

/// <summary>The command line of the fuzzer.</summary>
internal sealed class RunArguments
{
    // Small enough to multiply by a target's weight without overflow.
    private const long MostInputs = 1_000_000_000_000;

    private readonly Option<string[]> _targets;
    private readonly Option<long> _inputs = StrictCommandLine.Number("--inputs", 1_000_000, 1, MostInputs,
        "Total number of inputs, divided among the targets by weight.");
    private readonly Option<ulong> _seed = StrictCommandLine.Number<ulong>("--seed", 1, 0, ulong.MaxValue,
        "Random seed for the inputs.");
    private readonly Option<long?> _number = StrictCommandLine.Number("--number", 0, long.MaxValue,
        "Runs only the target's input with this number.");
    private readonly Option<double?> _minutes = StrictCommandLine.Number("--minutes", 0.001, 100_000,
        "Stops after this many minutes, even if inputs remain.");

    /// <param name="targets">The names of all targets.</param>
    public RunArguments(IReadOnlyCollection<string> targets)
    {
        _targets = StrictCommandLine.List("--target", "Targets to run, comma-separated (default: all).", targets);
        Root = new RootCommand("Feeds everything that reads bytes or text from outside with valid, damaged and forged "
            + "inputs. Exit 1 on a finding.") { _targets, _inputs, _seed, _number, _minutes };
    }

    public RootCommand Root { get; }

    public RunPlan Read(ParseResult parsed) => new(parsed.GetValue(_targets) ?? [], parsed.GetValue(_inputs),
        parsed.GetValue(_seed), parsed.GetValue(_number),
        parsed.GetValue(_minutes) is { } minutes ? TimeSpan.FromMinutes(minutes) : null);
}
