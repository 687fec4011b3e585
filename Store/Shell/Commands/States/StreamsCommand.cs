using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class StreamsCommand : ShellCommand
{
    public override string Name => "streams";

    public override string Usage =>
        "streams [dead [PROVIDER]|resend PROVIDER ID|republish PROVIDER ID|discard PROVIDER ID"
        + "|give-up PROVIDER SUBSCRIBER [--absent] [--service ID]]";

    public override string Summary => "Shows the lag of each stream queue; lists, sends again or deletes dead letters.";

    public override string Details => """
        queue service= provider= number= silo= lag_seconds= behind= waiting_streams= bytes= dead_letters= losses=
        dead provider= id= time= stream= subscriber= reason=
        The ID all stands for every dead letter of the provider.
        resend sends a letter to its own subscriber, and republish to all present subscribers of its stream.
        A letter stays in the list until it is delivered.
        give-up drops the events that wait for a subscriber. Name one grain as TYPE/KEY, or a class as TYPE.
        With --absent, it spares the streams for which a running silo has that subscriber.
        """;

    public override IReadOnlyList<string> Verbs => ["dead", "resend", "republish", "discard", "give-up"];

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("absent", TakesValue: false), new("service", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 3);

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        var streams = new StreamInspector(context.Store);
        bool givesUp = arguments.Count == 3 && arguments[0].Equals("give-up"u8);
        if (givesUp) return GiveUpAsync(streams, arguments, context, cancellationToken);
        if (arguments.Has("absent") || arguments.Has("service"))
            throw new ShellException("BadArgument", $"only give-up takes --absent and --service; usage: {Usage}");
        if (arguments.Count == 0) return ListQueuesAsync(streams, context.Output, cancellationToken);
        string? provider = arguments.Count > 1 ? arguments[1].ToText("the provider") : null;
        if (arguments[0].Equals("dead"u8) && arguments.Count < 3)
            return ListDeadLettersAsync(streams, provider, context.Output, cancellationToken);
        Func<DeadLetter, CancellationToken, Task<bool>>? handle = arguments[0].Equals("resend"u8) ? streams.ResendAsync
            : arguments[0].Equals("republish"u8) ? streams.RepublishAsync
            : arguments[0].Equals("discard"u8) ? streams.DiscardAsync
            : null;
        return arguments.Count == 3 && handle is not null
            ? HandleAsync(streams, arguments, handle, context, cancellationToken)
            : throw new ShellException("BadArgument", $"{arguments[0].Quoted} does not fit here; usage: {Usage}");
    }

    private static async Task ListQueuesAsync(StreamInspector streams, ShellOutput output, CancellationToken token)
    {
        int count = 0;
        JsonResult? json = output.Json?.BeginList("queues");
        await foreach (StreamQueueStatus queue in streams.GetQueuesAsync(token))
        {
            count++;
            if (json is not null)
            {
                json.BeginItem().Text("service", queue.Service).Text("provider", queue.Provider)
                    .Number("number", queue.Queue).Text("silo", queue.Silo)
                    .Fraction("lagSeconds", queue.Lag.TotalSeconds).Number("behind", queue.RowsBehind)
                    .Number("waitingStreams", queue.WaitingStreams).Number("bytes", queue.RetainedBytes)
                    .Number("deadLetters", queue.DeadLetters).Number("losses", queue.Losses).End();
                continue;
            }
            output.Line($"queue service={Fields.Of(queue.Service)} provider={Fields.Of(queue.Provider)} "
                + $"number={queue.Queue} silo={Fields.Of(queue.Silo)} lag_seconds={queue.Lag.TotalSeconds:0.0} "
                + $"behind={queue.RowsBehind} waiting_streams={queue.WaitingStreams} bytes={queue.RetainedBytes} "
                + $"dead_letters={queue.DeadLetters} losses={queue.Losses}");
        }
        output.EndList($"({count} queues)");
    }

    private static async Task ListDeadLettersAsync(
        StreamInspector streams, string? provider, ShellOutput output, CancellationToken token)
    {
        if (provider is not null) await RequireProviderAsync(streams, provider, token);
        long count = 0;
        JsonResult? json = output.Json?.BeginList("deadLetters");
        await foreach (DeadLetter letter in streams.GetDeadLettersAsync(provider, token))
        {
            count++;
            if (json is not null)
                json.BeginItem().Text("provider", letter.Provider).Text("id", letter.Id).Time("time", letter.Time)
                    .Text("stream", letter.Stream).Text("subscriber", letter.Subscriber).Text("reason", letter.Reason)
                    .End();
            else
                output.Line($"dead provider={Fields.Of(letter.Provider)} id={Fields.Of(letter.Id)} "
                    + $"time={letter.Time.UtcDateTime:s}Z stream={Fields.Of(letter.Stream)} "
                    + $"subscriber={Fields.Of(letter.Subscriber)} reason={Fields.Of(letter.Reason)}");
            await output.FlushIfFullAsync();
        }
        output.EndList($"({count} dead letters)");
    }

    private static async Task HandleAsync(StreamInspector streams, CommandArguments arguments,
        Func<DeadLetter, CancellationToken, Task<bool>> handle, ShellContext context, CancellationToken token)
    {
        ShellOutput output = context.Output;
        (string provider, Word word) = (arguments[1].ToText("the provider"), arguments[2]);
        bool resends = !arguments[0].Equals("discard"u8);
        string id = word.ToText("the id");
        await RequireProviderAsync(streams, provider, token);
        context.Audited = AuditedAction.OfLetter(arguments[0].ToText("the verb"), provider, id);
        if (resends) context.Audited.Outcome = AuditedAction.Requested;
        long count = 0;
        // A letter that is sent again may come back while this runs, so the list is read first.
        foreach (DeadLetter letter in await streams.GetDeadLettersAsync(provider, token)
            .Where(letter => id == "all" || letter.Id == id).ToListAsync(token))
        {
            if (await handle(letter, token)) count++;
        }
        if (count == 0 && id != "all")
            throw new ShellException("BadArgument",
                $"there is no dead letter {word.Quoted}; list them with streams dead");
        if (output.Json is { } json) json.Flag("ok", true).Number(resends ? "resent" : "deleted", count);
        else output.Line($"({count} dead letters {(resends ? "sent again" : "deleted")})");
    }

    private static async Task GiveUpAsync(
        StreamInspector streams, CommandArguments arguments, ShellContext context, CancellationToken token)
    {
        (string provider, string subscriber) =
            (arguments[1].ToText("the provider"), arguments[2].ToText("the subscriber"));
        await RequireProviderAsync(streams, provider, token);
        string? service = arguments.Option("service")?.ToText("the service");
        StreamLayout[] layouts = await streams.FindLayoutsAsync(provider, token);
        if (Array.FindAll(layouts, one => (service ?? one.Service) == one.Service) is not [var layout])
        {
            throw new ShellException("BadArgument", "name one of the services that have this provider with --service: "
                + string.Join(", ", layouts.Select(one => Fields.Of(one.Service))));
        }
        context.Audited = new AuditedAction("streams give-up", $"provider={provider} subscriber={subscriber}")
        {
            Outcome = AuditedAction.Requested,
        };
        int queues = await streams.GiveUpAsync(layout, subscriber, arguments.Has("absent"), token);
        if (context.Output.Json is { } json) json.Flag("ok", true).Number("queues", queues);
        else context.Output.Line($"({queues} queues with undelivered events were told)");
    }

    private static async Task RequireProviderAsync(StreamInspector streams, string provider, CancellationToken token)
    {
        string[] known = await streams.ListProvidersAsync(token);
        if (known.Contains(provider)) return;
        throw new ShellException("BadArgument", $"there is no stream provider {Fields.Of(provider)}; the store has "
            + (known.Length == 0 ? "none" : string.Join(", ", known.Select(name => Fields.Of(name)))));
    }
}
