using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class RecoverCommand : ShellCommand
{
    /// <summary>
    /// How many times to request the status. Once is not enough, because each request may go through a different
    /// gateway.
    /// </summary>
    private const int StatusRequests = 16;

    public override string Name => "recover";

    public override string Usage => "recover GROUP|all [--accept-loss] [--give-up KEY...]";

    public override string Summary => "Resumes a group that has permanently lost its majority, from the best replica left.";

    public override string Details => """
        Prints what it would do and what may be missing, and acts only with --accept-loss.
        all is every group without a majority, including g0, which new nodes need to join.
        Nodes that do not answer are expelled for good: first start every node that still has its data, and make sure
        that the others are stopped. A group that has a majority is refused.
        --give-up lets it delete the rows that the plan names as damaged.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [new("accept-loss", TakesValue: false), new("give-up", TakesValue: false)];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override (int Min, int Max) ArgumentCountWith(CommandArguments arguments) =>
        arguments.Has("give-up") ? (2, int.MaxValue) : ArgumentCount;

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count == 0 ? new Choices(["all"], NameKind.Group) : Choices.None;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        var request = new RecoverRequest(arguments[0].Equals("all"u8) ? null : Fields.Group(arguments[0]));
        string command = $"recover {Fields.Typed(arguments[0])}";
        Word[] givenUp = [.. Enumerable.Range(1, arguments.Count - 1).Select(at => arguments[at])];
        string accepting = $"{command} --accept-loss" + (givenUp is [] ? "" : $" --give-up {string.Join(' ', givenUp.Select(Fields.Typed))}");
        RecoveryPlan plan = (await CompleteAsync(context, request, command, cancellationToken)).Recovery
            ?? throw new ShellException("Unavailable", "the cluster returned no recovery plan; try again");
        await Task.WhenAll(Enumerable.Range(0, StatusRequests)
            .Select(_ => RequireLostAsync(context, plan, cancellationToken)));
        JsonResult? json =
            context.Output.Json?.Texts("plan", plan.Lines).Texts("lost", plan.Lost.Select(node => node.Value));
        if (json is null) foreach (string line in plan.Lines) context.Output.Text(line);
        if (!arguments.Has("accept-loss"))
        {
            if (json is not null) json.Flag("ok", false);
            else context.Output.Line($"Nothing was changed. To do this, run: {accepting}");
            return;
        }
        await context.Output.FlushAsync();
        request = request with { Consent = plan.Consent };
        foreach (Word key in givenUp) request = request.GiveUp(key.Bytes.Span);
        await HoldLocksBackAsync(context, cancellationToken);
        try
        {
            await CompleteAsync(context, request, command, cancellationToken);
        }
        catch (Exception failure) when (failure is UnavailableException or OperationCanceledException)
        {
            throw new ShellException((failure as KeyValueException)?.Code ?? "Canceled",
                $"{failure.Message} The recovery is not finished; repeat it, which is safe: {accepting}");
        }
        context.Output.Ok();
    }

    /// <summary>A held lock's row may be lost, so the store must grant no lock for one lease time.</summary>
    private static async Task HoldLocksBackAsync(ShellContext context, CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2), context.Options.TimeProvider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        try
        {
            await RestoreEnd.Record(context.Store.Transaction()).CommitAsync(limit.Token);
        }
        catch (Exception failure)
            when (failure is KeyValueException or OperationCanceledException && !token.IsCancellationRequested)
        {
            // The record's own group has no majority. Its recovery writes the record.
        }
    }

    /// <summary>Checks that the nodes which the plan calls lost are not running. A node that is cut off believes that
    /// all others are lost, but this program may still reach them.</summary>
    private static async Task RequireLostAsync(ShellContext context, RecoveryPlan plan, CancellationToken token)
    {
        ClusterStatus status;
        try
        {
            status = await context.GetStatusAsync(token);
        }
        catch (Exception failure) when (failure is UnavailableException or ShellException)
        {
            // The gateways of lost nodes do not answer.
            return;
        }
        if (status.Nodes.FirstOrDefault(n => n.IsUp && n.Problem is null && plan.Lost.Contains(n.Node)) is { } running)
            throw new AdministrationRefusedException($"{running.Node} is not lost: it runs, but is cut off from the " +
                "node that would run the recovery. Repair the network, or stop the node that is cut off.");
    }

    private static async Task<AdministrationAnswer> CompleteAsync(
        ShellContext context, RecoverRequest request, string title, CancellationToken cancellationToken)
    {
        AdministrationAnswer? answer = null;
        await context.Output.WithStepsAsync(title, async tell => answer =
            await context.Administration.CompleteAsync(request, context.Options.TimeProvider, tell, cancellationToken));
        return answer!;
    }
}
