using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class BalanceCommand : ShellCommand
{
    public override string Name => "balance";

    public override string Usage => "balance on|off|status";

    public override string Summary => "Switches balancing on or off, or prints what the cluster does, and why.";

    public override string Details => """
        off keeps replicas and leaders where they are. Replicas of lost nodes are still replaced.
        On a terminal, status prints a verdict and the latest steps with their times. A pipe gets these lines:
        balance state=on|off
        under-way WHAT AND WHY
        recent WHAT AND WHY      first the busy groups that no split can relieve, then decisions, newest first
        """;

    public override IReadOnlyList<string> Verbs => ["on", "off", "status"];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        Word what = arguments[0];
        if (what.Equals("status"u8)) return PrintAsync(context, cancellationToken);
        bool on = what.Equals("on"u8);
        if (!on && !what.Equals("off"u8))
            throw new ShellException("BadArgument",
                $"{what.Quoted} is not a subcommand of balance; use on, off or status");
        return ControllerJob.RunAsync(
            context, new SwitchBalanceRequest(on), $"balance {(on ? "on" : "off")}", cancellationToken);
    }

    private static async Task PrintAsync(ShellContext context, CancellationToken cancellationToken)
    {
        bool isForPeople = context.Output is TerminalOutput { Json: null };
        AdministrationAnswer answer = await context.AskAsync(new BalanceStatusRequest { WithAges = isForPeople }, cancellationToken);
        BalanceOverview balance = answer.Balance
            ?? throw new ShellException("Unavailable", "the controller did not report its status; try again");
        if (context.Output.Json is { } json)
        {
            json.Text("state", balance.IsOn ? "on" : "off").Texts("underWay", balance.UnderWay)
                .Texts("recent", balance.Recent);
            return;
        }
        if (isForPeople)
        {
            ScalingViews.PrintBalance(context.Output, balance);
            return;
        }
        context.Output.Line($"balance state={(balance.IsOn ? "on" : "off")}");
        foreach (string what in balance.UnderWay) context.Output.Text($"under-way {what}");
        foreach (string what in balance.Recent) context.Output.Text($"recent {what}");
    }
}
