using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> that list and stop the histories and feeds of classes.</summary>
internal sealed class RecorderActions(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    public async Task ListAsync()
    {
        List<(string Service, Recorder Recorder)> all = await ReadAllAsync();
        if (context.Output.Json is { } json)
        {
            json.List("recorders", all, one => Describe(json, one.Service, one.Recorder));
            return;
        }
        foreach ((string service, Recorder recorder) in all) context.Output.Line(Describe(service, recorder));
        context.Output.Line($"({all.Count} rows)");
    }

    public Task StopHistoryAsync() => ChangeAsync("history", (keeper, found) => keeper.StopAsync(found, token));

    public Task StopFeedAsync() => ChangeAsync("feed", (keeper, found) => keeper.StopAsync(found, token));

    public Task ResendFeedAsync() => ChangeAsync("feed", (keeper, found) => keeper.ResendAsync(found, token));

    private static bool IsSending(Recorder feed) => feed.Kinds.Any(kind => kind.SentThrough is not null);

    private static string Describe(string service, Recorder recorder) =>
        $"kind={recorder.Noun} class={Fields.Of(recorder.Class)} service={StateWords.Name(service)} " + (recorder.Feed is { } feed
            ? $"provider={Fields.Of(feed.Provider)} namespace={Fields.Of(feed.Namespace)} "
                + $"sending_existing={(IsSending(recorder) ? "yes" : "no")}"
            : $"keep={recorder.Keep:c}");

    private static void Describe(JsonResult json, string service, Recorder recorder)
    {
        json.Text("kind", recorder.Noun).Text("class", recorder.Class).Text("service", StateWords.TextOf(service));
        if (recorder.Feed is not { } feed) json.Fraction("keepSeconds", recorder.Keep.TotalSeconds);
        else json.Text("provider", feed.Provider).Text("namespace", feed.Namespace).Flag("sendingExisting", IsSending(recorder));
    }

    private async Task ChangeAsync(string kind, Func<RecorderKeeper, Recorder[], Task> change)
    {
        string name = arguments[1].ToText("the class");
        List<(string Service, Recorder Recorder)> found = (await ReadAllAsync()).FindAll(one => one.Recorder.Class == name
            && one.Recorder.Noun == kind && Fits("provider", one.Recorder.Feed?.Provider) && Fits("namespace", one.Recorder.Feed?.Namespace));
        if (found is []) throw new ShellException("BadArgument", $"there is no such {kind}; state recorders lists them with their classes");
        // Feeds that differ only in their queue are one for an operator.
        if (found.DistinctBy(one => (one.Service, one.Recorder.Feed?.Provider, one.Recorder.Feed?.Namespace)).Count() > 1)
        {
            throw new ShellException("BadArgument", $"this fits more than one {kind}; name {(kind == "feed" ? "--provider, --namespace or " : "")}"
                + $"--service: {string.Join(", ", found.Select(one => Describe(one.Service, one.Recorder)))}");
        }
        context.Audited =
            new($"state {arguments[0].ToText("the verb")}", Describe(found[0].Service, found[0].Recorder));
        var keeper = new RecorderKeeper(HandEdits.RowsOf(context.Store, found[0].Service));
        await change(keeper, [.. found.Select(one => one.Recorder)]);
        context.Output.Ok();
    }

    private bool Fits(string option, string? value) => arguments.Option(option) is not { } word || word.ToText($"--{option}") == value;

    private ValueTask<List<(string Service, Recorder Recorder)>> ReadAllAsync() =>
        new HistoryOperations(context, token).ListRecordersAsync()
            .Where(one => (StateWords.NameOf(arguments.Option("service")) ?? one.Service) == one.Service)
            .ToListAsync(token);
}
