using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class CallsCommand : ShellCommand
{
    public override string Name => "calls";

    public override string Usage => "calls [dead|resend ID|discard ID|give-up TARGET [--service ID]]";

    public override string Summary => "Shows the staged calls that wait; lists, sends again or deletes dead letters.";

    public override string Details => """
        waiting service= target= calls= since= method= sender=
        dead service= id= time= method= sender= target= reason=
        The method and the sender of a waiting line are those of the target's oldest call.
        The ID all stands for every dead letter. A letter that is sent again, and refused again, gets a new id.
        give-up deletes the calls that wait for a target, and tells no sender. Name one grain as TYPE/KEY, or a class
        as TYPE.
        """;

    public override IReadOnlyList<string> Verbs => ["dead", "resend", "discard", "give-up"];

    public override IReadOnlyList<OptionSpec> Options { get; } = [new("service", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        var calls = new CallInspector(context.Store);
        string? verb = arguments.Count > 0 ? arguments[0].ToText("the verb") : null;
        if (arguments.Has("service") && verb != "give-up")
            throw new ShellException("BadArgument", $"only give-up takes --service; usage: {Usage}");
        return (verb, arguments.Count) switch
        {
            (null, _) => ListWaitingAsync(calls, context.Output, cancellationToken),
            ("dead", 1) => ListDeadAsync(calls, context.Output, cancellationToken),
            ("resend" or "discard", 2) => HandleAsync(calls, verb, arguments[1], context, cancellationToken),
            ("give-up", 2) => GiveUpAsync(calls, arguments, context, cancellationToken),
            _ => throw new ShellException("BadArgument", $"{arguments[0].Quoted} does not fit here; usage: {Usage}"),
        };
    }

    private static async Task ListWaitingAsync(CallInspector calls, ShellOutput output, CancellationToken token)
    {
        CallBacklog[] backlogs = await calls.ListBacklogsAsync(int.MaxValue, token);
        JsonResult? json = output.Json?.BeginList("targets");
        foreach ((string service, StagedCall oldest, long count) in backlogs)
        {
            if (json is not null)
            {
                json.BeginItem().Text("service", service).Text("target", $"{oldest.Target}").Number("calls", count)
                    .Time("since", oldest.StagedAt).Text("method", oldest.Body.Method)
                    .Text("sender", $"{oldest.Sender}").End();
            }
            else
            {
                output.Line($"waiting service={Fields.Of(service)} target={Fields.Of(oldest.Target.ToString())} "
                    + $"calls={count} since={oldest.StagedAt.UtcDateTime:s}Z method={Fields.Of(oldest.Body.Method)} "
                    + $"sender={Fields.Of(oldest.Sender.ToString())}");
            }
            await output.FlushIfFullAsync();
        }
        output.EndList($"({backlogs.Sum(backlog => backlog.Count)} waiting calls)");
    }

    private static async Task ListDeadAsync(CallInspector calls, ShellOutput output, CancellationToken token)
    {
        long count = 0;
        JsonResult? json = output.Json?.BeginList("deadLetters");
        await foreach ((string service, DeadCall letter) in calls.ListDeadAsync(token))
        {
            count++;
            StagedCall call = letter.Call;
            (string sender, string target, string reason) = ($"{call.Sender}", $"{call.Target}", $"{letter.Failure}");
            if (json is not null)
            {
                json.BeginItem().Text("service", service).Text("id", letter.Id).Time("time", letter.RefusedAt)
                    .Text("method", call.Body.Method).Text("sender", sender).Text("target", target)
                    .Text("reason", reason).End();
            }
            else
            {
                output.Line($"dead service={Fields.Of(service)} id={Fields.Of(letter.Id)} "
                    + $"time={letter.RefusedAt.UtcDateTime:s}Z method={Fields.Of(call.Body.Method)} "
                    + $"sender={Fields.Of(sender)} target={Fields.Of(target)} reason={Fields.Of(reason)}");
            }
            await output.FlushIfFullAsync();
        }
        output.EndList($"({count} dead letters)");
    }

    private static async Task HandleAsync(
        CallInspector calls, string verb, Word word, ShellContext context, CancellationToken token)
    {
        (string wanted, bool resends) = (word.ToText("the id"), verb == "resend");
        context.Audited = AuditedAction.OfCall(verb, wanted);
        if (resends) context.Audited.Outcome = AuditedAction.Requested;
        // A letter that is sent again may come back while this runs, so the list is read first.
        List<(string Service, string Id)> letters = await calls.ListDeadAsync(token)
            .Where(one => !resends || one.Letter.DamagedId is null)
            .Select(one => (one.Service, one.Letter.Id)).Where(one => wanted == "all" || one.Id == wanted)
            .ToListAsync(token);
        long count = 0;
        string done = $"dead letters {(resends ? "sent again" : "deleted")}";
        await PartialChange.RunAsync(() => count, done, async () =>
        {
            foreach ((string service, string id) in letters)
            {
                if (await (resends ? calls.ResendAsync(service, id, token) : calls.DiscardAsync(service, id, token)))
                    count++;
            }
        });
        if (count == 0 && wanted != "all")
            throw new ShellException("BadArgument", $"there is no dead letter {word.Quoted}; see calls dead");
        if (context.Output.Json is { } json) json.Flag("ok", true).Number(resends ? "resent" : "deleted", count);
        else context.Output.Line($"({count} {done})");
    }

    private static async Task GiveUpAsync(
        CallInspector calls, CommandArguments arguments, ShellContext context, CancellationToken token)
    {
        string target = arguments[1].ToText("the target");
        string? service = arguments.Option("service")?.ToText("the service");
        context.Audited = new AuditedAction("calls give-up", $"service={service ?? "*"} target={target}");
        long count = await calls.GiveUpAsync(target, service, token);
        if (context.Output.Json is { } json) json.Flag("ok", true).Number("deleted", count);
        else context.Output.Line($"({count} waiting calls deleted)");
    }
}
