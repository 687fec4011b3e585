using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class TopCommand : ShellCommand
{
    private const int DefaultLimit = 20;

    public override string Name => "top";

    public override string Usage => "top [--interval SECONDS] [--count N] [--limit N]";

    public override string Summary => "Shows the load of the nodes, the busiest groups and the hottest keys, live.";

    public override string Details => $"""
        On a terminal it draws the view again every second, or every --interval, until q, Ctrl-C or --count views.
        To a pipe, or with --json, it prints one view, or --count views.
        --limit is the number of groups: by default as many as fit on the terminal, and otherwise {DefaultLimit}.
        OPS/S counts reads and writes, as the leaders last reported them. A node's are those of the groups it leads.
        The keys come from a sample of the last {HotKeys.Seconds} s.
        A conflict is an attempt to write that a failed condition or a locked key has refused.
        A transaction counts as a write of its first key.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("interval", TakesValue: true), new("count", TakesValue: true), new("limit", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 0);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        TimeSpan interval = arguments.Seconds("interval", min: 0.1, max: 3600, absent: 1);
        long count = arguments.Integer("count", min: 1, max: long.MaxValue, absent: 0);
        int limit = (int)arguments.Integer("limit", min: 1, max: int.MaxValue, absent: 0);
        using IScreen? screen = context.Output.Json is null ? context.OpenScreen?.Invoke() : null;
        var plan = screen is null
            ? new Plan(interval, Math.Max(1, count), limit > 0 ? limit : DefaultLimit)
            : new Plan(interval, count > 0 ? count : long.MaxValue, limit > 0 ? limit : int.MaxValue);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task quit = screen is null ? Task.CompletedTask : StopOnQuitAsync(screen, stop);
        try
        {
            if (screen is null) await PrintAsync(context, plan, stop.Token);
            else await ShowAsync(context, screen, plan, stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Cancellation is the normal end of a live view.
        }
        finally
        {
            await stop.CancelAsync();
            await quit.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private static async Task StopOnQuitAsync(IScreen screen, CancellationTokenSource stop)
    {
        try
        {
            await screen.WaitForQuitAsync(stop.Token);
        }
        finally
        {
            // A view whose keys cannot be read must end too, because the user could not leave it.
            await stop.CancelAsync();
        }
    }

    private static async Task PrintAsync(ShellContext context, Plan plan, CancellationToken token)
    {
        LoadSample? sample = null;
        for (long done = 0; done < plan.Count; done++)
        {
            if (done > 0) await Task.Delay(plan.Interval, context.Options.TimeProvider, token);
            sample = await LoadSample.TakeAsync(context, token);
            if (context.Output.Json is { } json)
            {
                sample.Describe(json, plan.Limit);
                json.EndDocument();
            }
            else
            {
                if (done > 0) context.Output.Line("");
                foreach (string line in TopView.Lines(sample, plan.Limit, int.MaxValue)) context.Output.Line(line);
            }
            await context.Output.FlushAsync();
        }
    }

    /// <summary>Keeps the last figures while the cluster does not answer, and says so above them.</summary>
    private static async Task ShowAsync(ShellContext context, IScreen screen, Plan plan, CancellationToken token)
    {
        screen.Draw(["Asking the cluster. q quits."]);
        LoadSample? sample = null;
        for (long done = 0; done < plan.Count; done++)
        {
            string heading = $"Every {plan.Interval.TotalSeconds} s. q quits.";
            try
            {
                sample = await LoadSample.TakeAsync(context, token);
            }
            catch (Exception failure) when (failure is UnavailableException or ShellException { Code: "Timeout" })
            {
                heading = "NO ANSWER, trying again. q quits. "
                    + (failure is ShellException ? "Most nodes may be down." : ScreenText.Escape(failure.Message));
            }
            screen.Draw([heading,
                .. sample is null ? [] : TopView.Lines(sample, plan.Limit, screen.Height - 1, isForScreen: true)]);
            await Task.Delay(plan.Interval, context.Options.TimeProvider, token);
        }
    }

    /// <param name="Count">How many views to show.</param>
    /// <param name="Limit">The most groups in a view.</param>
    private sealed record Plan(TimeSpan Interval, long Count, int Limit);
}
