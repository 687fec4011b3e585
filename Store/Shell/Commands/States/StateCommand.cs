using System.Text;

namespace Orleans.Raft.Shell;

internal sealed class StateCommand : ShellCommand
{
    private static readonly string[] s_grainOptions =
        ["service", "provider", KeySpelling.Option, KeySpelling.StoredOption];

    public override string Name => "state";

    public override string Usage => "state types|list|get|put|del|history|restore|indexes|query|count|recorders|...";

    public override string Summary => "Shows and changes the states of grains, and manages their indexes, histories and feeds.";

    public override string Details => """
        state types
        state list TYPE [STATE] [--limit N]
        state get TYPE KEY [STATE] [--version]
        state put TYPE KEY [STATE] JSON|--file FILE [--if-version N]
        state del TYPE KEY [STATE] [--if-version N]
        state history TYPE KEY [STATE] [--limit N | --version N | --at TIME]
        state restore TYPE KEY [STATE] --version N [--if-version N]
        state restore TYPE KEY [STATE] --from FILE|PLACE [--at TIME] [--key-file FILE]
        state erase-history TYPE KEY
        state erase TYPE KEY
        state collections [TYPE [KEY]] [--limit N]
        state entries TYPE KEY [NAME] [--reverse] [--limit N] [--after CURSOR]
        state indexes
        state query INDEX [CLASS] [--equals VALUE | --from VALUE --before VALUE] [--reverse] [--limit N]
        state count INDEX [CLASS] [--equals VALUE | --from VALUE --before VALUE]
        state check|rebuild|drop INDEX [CLASS]
        state recorders
        state stop-history CLASS
        state stop-feed|resend-feed CLASS [--provider STREAM-PROVIDER] [--namespace NAME]
        TYPE and KEY are the two parts of a grain's id. Orleans writes integer keys in hexadecimal.
        With --app-keys, keys are read and printed as the application writes them: 26, or a GUID with dashes.
        If KEY, read that way, would name another grain, a terminal asks before a change, and a script is refused.
        --stored-keys says that KEY is meant as it is stored.
        VALUE is JSON, with an array for a tuple, or else plain text such as a date or an enum's name.
        --service and --provider choose among states that are named alike.
        history lists the versions, or prints one. restore --version writes one back, as a new version.
        restore takes no collection back, so for a grain that has one it needs --without-collections.
        erase-history deletes all versions of the grain's states except the present ones.
        erase also clears the present states, and the grain's collections. entries prints each key and value as JSON.
        recorders lists the histories and feeds. A silo whose code still adds a stopped one adds it again when it starts.
        """;

    public override IReadOnlyList<string> Verbs { get; } =
    [
        "types", "list", "get", "put", "del", "history", "restore", "erase-history", "indexes", "query", "count", "check",
        "rebuild", "drop", "recorders", "stop-history", "stop-feed", "resend-feed", "collections", "entries", "erase",
    ];

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        OptionSpec.IfVersion, OptionSpec.KeyFile, new("version", TakesValue: false), new(KeySpelling.Option, TakesValue: false),
        new("reverse", TakesValue: false), new(KeySpelling.StoredOption, TakesValue: false),
        new(StateEdits.WithoutCollections, TakesValue: false),
        .. new[] { "service", "provider", "limit", "file", "from", "at", "equals", "before", "namespace", "after" }
            .Select(name => new OptionSpec(name, true, IsPath: name == "file")),
    ];

    public override (int Min, int Max) ArgumentCount => (1, 5);

    public override (int Min, int Max) ArgumentCountWith(CommandArguments arguments) => VerbOf(arguments) switch
    {
        "types" or "indexes" or "recorders" => (1, 1),
        "stop-history" or "stop-feed" or "resend-feed" => (2, 2),
        "erase-history" or "erase" => (3, 3),
        "collections" => (1, 3),
        "list" or "query" or "count" or "check" or "rebuild" or "drop" => (2, 3),
        "put" when !arguments.Has("file") => (4, 5),
        "get" or "put" or "del" or "history" or "restore" or "entries" => (3, 4),
        _ => ArgumentCount,
    };

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) => (arguments is [var verb] ? VerbOf(verb) : null) switch
    {
        "list" or "get" or "put" or "del" or "history" or "restore" or "erase-history" => new([], NameKind.StateType),
        "collections" or "entries" or "erase" => new([], NameKind.StateType),
        "stop-history" => new([], NameKind.HistoryClass),
        "stop-feed" or "resend-feed" => new([], NameKind.FeedClass),
        _ => base.ChoicesAfter(arguments),
    };

    /// <remarks>For <c>get</c>, <c>--version</c> is a flag. For a query, <c>--from</c> is a value.</remarks>
    public override OptionSpec? FindOption(string name, IReadOnlyList<Word> arguments) =>
        (name, arguments is [var verb, ..] ? VerbOf(verb) : null) switch
        {
            ("version", "history" or "restore") => new OptionSpec(name, TakesValue: true),
            ("from", "restore") => new OptionSpec(name, TakesValue: true, IsPath: true),
            _ => base.FindOption(name, arguments),
        };

    public override IEnumerable<OptionSpec> OptionsAfter(IReadOnlyList<Word> arguments) => arguments.Count == 0
        ? Options
        : Options.Where(option => OptionsOf(VerbOf(arguments[0])).Contains(option.Name));

    public override async Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        var views = new StateViews(context, arguments, cancellationToken);
        var edits = new StateEdits(context, arguments, cancellationToken);
        var indexes = new IndexActions(context, arguments, cancellationToken);
        var history = new HistoryActions(context, arguments, cancellationToken);
        var queries = new IndexQueryActions(context, arguments, cancellationToken);
        var recorders = new RecorderActions(context, arguments, cancellationToken);
        var collections = new CollectionViews(context, arguments, cancellationToken);
        string? verb = VerbOf(arguments);
        Func<Task> run = verb switch
        {
            "types" => views.TypesAsync,
            "list" => views.ListAsync,
            "get" => views.GetAsync,
            "put" => edits.PutAsync,
            "del" => edits.DeleteAsync,
            "history" => history.ShowAsync,
            "restore" => arguments.Has("version") ? history.RestoreAsync : edits.RestoreAsync,
            "erase-history" => history.EraseAsync,
            "erase" => new EraseAction(context, arguments, cancellationToken).RunAsync,
            "collections" => collections.ListAsync,
            "entries" => collections.ListEntriesAsync,
            "indexes" => indexes.ListAsync,
            "query" => queries.ListAsync,
            "count" => queries.CountAsync,
            "check" => indexes.CheckAsync,
            "rebuild" => indexes.RebuildAsync,
            "drop" => indexes.DropAsync,
            "recorders" => recorders.ListAsync,
            "stop-history" => recorders.StopHistoryAsync,
            "stop-feed" => recorders.StopFeedAsync,
            "resend-feed" => recorders.ResendFeedAsync,
            _ => throw new ShellException("BadArgument", $"{arguments[0].Quoted} does not fit here; usage: state {string.Join('|', Verbs)} ..."),
        };
        if (Options.Select(option => option.Name).Except(OptionsOf(verb)).FirstOrDefault(arguments.Has) is { } unused)
            throw new ShellException("BadOption", $"--{unused} does not belong to state {verb}; see help state");
        await run();
    }

    private static string[] OptionsOf(string? verb) => verb switch
    {
        "types" => ["service", "provider"],
        "list" => ["service", "provider", "limit", KeySpelling.Option],
        "get" => [.. s_grainOptions, "version"],
        "put" => [.. s_grainOptions, "if-version", "file"],
        "del" => [.. s_grainOptions, "if-version"],
        "history" => [.. s_grainOptions, "limit", "version", "at"],
        "erase-history" => s_grainOptions,
        "erase" => ["service", KeySpelling.Option, KeySpelling.StoredOption],
        "collections" => [.. OptionsOf("erase"), "limit"],
        "entries" => [.. OptionsOf("collections"), "reverse", "after"],
        "restore" =>
            [.. s_grainOptions, "if-version", "version", "from", "at", "key-file", StateEdits.WithoutCollections],
        "query" => ["service", "equals", "from", "before", "limit", "reverse", KeySpelling.Option],
        "count" => ["service", "equals", "from", "before"],
        "stop-feed" or "resend-feed" => ["service", "provider", "namespace"],
        _ => ["service"],
    };

    private string? VerbOf(CommandArguments arguments) => arguments.Count == 0 ? null : VerbOf(arguments[0]);

    private string? VerbOf(Word word) => Verbs.FirstOrDefault(verb => Ascii.Equals(word.Bytes.Span, verb));
}
