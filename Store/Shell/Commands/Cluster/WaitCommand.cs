using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class WaitCommand : ShellCommand
{
    private const int ProblemsShown = 3;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    public override string Name => "wait";

    public override string Usage => "wait [SILO...] [--without SILO] [--timeout SECONDS]";

    public override string Summary => "Waits until all groups are whole, then prints OK.";

    public override string Details => """
        A group is whole if it has a leader, and all its replicas vote, have caught up and are on nodes without a
        problem. Each SILO must be up as well or, with slots, host its share of them.
        --without fails if a group would lose its majority when that silo stops. --timeout is 60 by default.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("without", TakesValue: true, Choices.Silos), new("timeout", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, int.MaxValue);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) => Choices.Silos;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        TimeSpan limit = arguments.Seconds("timeout", min: 0, max: 1_000_000, absent: 60);
        List<string> silos = [.. Enumerable.Range(0, arguments.Count).Select(i => TextOf(arguments[i]))];
        string? without = arguments.Option("without") is { } word ? TextOf(word) : null;
        if (without is not null) silos.Add(without);
        ClusterStatus whole = await WaitAsync(context, new Wholeness(silos), limit, cancellationToken);
        if (without is not null && Wholeness.GroupsNeeding(without, whole) is { Length: > 0 } groups)
        {
            throw new ShellException("SiloNeeded", $"{groups.Length} group(s), such as {groups[0]}, have no majority "
                + $"without {Fields.Of(without)} and would pause while it is down");
        }
        context.Output.Ok();
    }

    private static async Task<ClusterStatus> WaitAsync(ShellContext context, Wholeness wholeness, TimeSpan limit,
        CancellationToken cancellationToken)
    {
        TimeProvider time = context.Options.TimeProvider;
        long start = time.GetTimestamp();
        while (true)
        {
            IReadOnlyList<string> problems;
            try
            {
                ClusterStatus status = await context.GetStatusAsync(cancellationToken);
                problems = wholeness.FindProblems(status);
                if (problems.Count == 0) return status;
            }
            catch (Exception failure) when (failure is UnavailableException or ShellException { Code: "Timeout" })
            {
                problems = [failure.Message];
            }
            if (time.GetElapsedTime(start) >= limit)
            {
                throw new ShellException("NotWhole", string.Join("; ", problems.Take(ProblemsShown))
                    + (problems.Count > ProblemsShown ? $"; and {problems.Count - ProblemsShown} more" : ""));
            }
            await Task.Delay(Period, time, cancellationToken);
        }
    }

    private static string TextOf(Word word) => Encoding.UTF8.GetString(word.Bytes.Span);
}
