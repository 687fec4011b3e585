using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class SecretCommand : ShellCommand
{
    public override string Name => "secret";

    public override string Usage => "secret [close]";

    public override string Summary => "Says whether the cluster is closed, and who holds a change of its secret back.";

    public override string Details => """
        The first line begins with open or closed, and with closed only if the cluster has a secret or certificates.
        Each line that begins with "waits:" names a silo, a client or data that keeps the cluster open, or that still
        needs an older secret. Secrets are shown as ids.
        An open cluster closes by itself once all silos have the secret. close does so now, although it cuts off clients
        without a token.
        """;

    public override IReadOnlyList<string> Verbs => ["close"];

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Count == 1)
        {
            // The word is not quoted, because it may be a secret.
            if (!arguments[0].Equals("close"u8)) throw new ShellException("BadArgument", $"usage: {Usage}");
            await context.RequireAccess().CloseAsync();
            context.Output.Ok();
            return;
        }
        SecretStatus status = await context.RequireAccess().DescribeAsync();
        if (context.Output.Json is { } json)
        {
            json.Flag("closed", status.IsClosed).Texts("secrets", status.Secrets).Texts("waits", status.Obstacles);
            return;
        }
        context.Output.Text($"{(status.IsClosed ? "closed" : "open")}: {Summarize(status)}");
        foreach (string obstacle in status.Obstacles) context.Output.Text($"waits: {obstacle}");
    }

    private static string Summarize(SecretStatus status) => status switch
    {
        { Secrets: [], IsClosed: true } => "the silo has no secret, but admits no stranger",
        { Secrets: [] } => "the silo has no secret",
        { IsClosed: false, Obstacles: [] } =>
            $"all silos have the secret {status.Secrets[0]}, and close within a minute",
        { Secrets: [var current, _, ..], Obstacles: [] } =>
            $"the secret is {current}, and the others may be removed: {string.Join(", ", status.Secrets[1..])}",
        { Secrets: [var current, _, ..] } =>
            $"the secret is {current}; keep the others for now: {string.Join(", ", status.Secrets[1..])}",
        _ => $"the secret is {status.Secrets[0]}",
    };
}
