using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class UpgradeCommand : ShellCommand
{
    public override string Name => "upgrade";

    public override string Usage => "upgrade status|finish";

    public override string Summary => "Prints for how long a rollback is possible, or switches to the newest formats.";

    public override string Details => """
        An upgraded cluster keeps the previous version's formats for a day. status prints one line:
        formats VERSION: FOR HOW LONG, OR WHY
        finish switches to the newest formats now. The cluster then cannot go back.
        """;

    public override IReadOnlyList<string> Verbs => ["status", "finish"];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        Word what = arguments[0];
        if (what.Equals("finish"u8))
        {
            await ControllerJob.RunAsync(context, new FinishUpgradeRequest(), "upgrade finish", cancellationToken);
            return;
        }
        if (!what.Equals("status"u8))
            throw new ShellException("BadArgument",
                $"{what.Quoted} is not a subcommand of upgrade; use status or finish");
        string line = await DescribeAsync(context, cancellationToken);
        if (context.Output.Json is { } json) json.Text("upgrade", line);
        else context.Output.Text(line);
    }

    /// <summary>Says which formats the cluster uses, and why.</summary>
    public static async Task<string> DescribeAsync(ShellContext context, CancellationToken token) =>
        (await context.AskAsync(new UpgradeStatusRequest(), token)).Text;
}
