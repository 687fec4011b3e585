using System.Text;

namespace Orleans.Raft.Shell;

internal sealed class StateCommand : ShellCommand
{
    public override string Name => "state";

    public override string Usage => "state types|list|get|put|del|restore|indexes|query|check|rebuild|drop ...";

    public override string Summary => "Shows and changes the states of grains, and looks after their indexes.";

    public override string Details => """
        state types
        state list TYPE [STATE] [--limit N]
        state get TYPE KEY [STATE] [--version]
        state put TYPE KEY [STATE] JSON|--file FILE [--if-version N]
        state del TYPE KEY [STATE] [--if-version N]
        state restore TYPE KEY [STATE] --from FILE|PLACE [--at TIME] [--key-file FILE]
        state indexes
        state query INDEX [CLASS] [--equals VALUE | --from VALUE --before VALUE] [--limit N]
        state check|rebuild|drop INDEX [CLASS]
        TYPE and KEY are the two parts of a grain's id. Orleans writes integer keys in hexadecimal.
        With --app-keys, keys are read and printed as the application writes them: 26, or a GUID with dashes.
        VALUE is JSON, with an array for a tuple, or else plain text such as a date or an enum's name.
        --service and --provider choose among states that are named alike.
        """;

    public override IReadOnlyList<string> Verbs { get; } =
        ["types", "list", "get", "put", "del", "restore", "indexes", "query", "check", "rebuild", "drop"];

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        OptionSpec.IfVersion, OptionSpec.KeyFile, new("version", TakesValue: false), new(KeySpelling.Option, TakesValue: false),
        .. new[] { "service", "provider", "limit", "file", "from", "at", "equals", "before" }
            .Select(name => new OptionSpec(name, true)),
    ];

    public override (int Min, int Max) ArgumentCount => (1, 5);

    public override (int Min, int Max) ArgumentCountWith(CommandArguments arguments) => VerbOf(arguments) switch
    {
        "types" or "indexes" => (1, 1),
        "list" or "query" or "check" or "rebuild" or "drop" => (2, 3),
        "put" when !arguments.Has("file") => (4, 5),
        "get" or "put" or "del" or "restore" => (3, 4),
        _ => ArgumentCount,
    };

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments is [var verb] && VerbOf(verb) is "list" or "get" or "put" or "del" or "restore"
            ? new Choices([], NameKind.StateType)
            : base.ChoicesAfter(arguments);

    public override IEnumerable<OptionSpec> OptionsAfter(IReadOnlyList<Word> arguments) => arguments.Count == 0
        ? Options
        : Options.Where(option => OptionsOf(VerbOf(arguments[0])).Contains(option.Name));

    public override async Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        var views = new StateViews(context, arguments, cancellationToken);
        var edits = new StateEdits(context, arguments, cancellationToken);
        var indexes = new IndexActions(context, arguments, cancellationToken);
        string? verb = VerbOf(arguments);
        Func<Task> run = verb switch
        {
            "types" => views.TypesAsync,
            "list" => views.ListAsync,
            "get" => views.GetAsync,
            "put" => edits.PutAsync,
            "del" => edits.DeleteAsync,
            "restore" => edits.RestoreAsync,
            "indexes" => indexes.ListAsync,
            "query" => new IndexQueryAction(context, arguments, indexes, cancellationToken).RunAsync,
            "check" => indexes.CheckAsync,
            "rebuild" => indexes.RebuildAsync,
            "drop" => indexes.DropAsync,
            _ => throw new ShellException("BadArgument", $"{arguments[0].Quoted} does not fit here; usage: {Usage}"),
        };
        if (Options.Select(option => option.Name).Except(OptionsOf(verb)).FirstOrDefault(arguments.Has) is { } unused)
            throw new ShellException("BadOption", $"--{unused} does not belong to state {verb}; see help state");
        await run();
    }

    private static string[] OptionsOf(string? verb) => verb switch
    {
        "types" => ["service", "provider"],
        "list" => ["service", "provider", "limit", KeySpelling.Option],
        "get" => ["service", "provider", "version", KeySpelling.Option],
        "put" => ["service", "provider", "if-version", "file", KeySpelling.Option],
        "del" => ["service", "provider", "if-version", KeySpelling.Option],
        "restore" => ["service", "provider", "if-version", "from", "at", "key-file", KeySpelling.Option],
        "query" => ["service", "equals", "from", "before", "limit", KeySpelling.Option],
        _ => ["service"],
    };

    private string? VerbOf(CommandArguments arguments) => arguments.Count == 0 ? null : VerbOf(arguments[0]);

    private string? VerbOf(Word word) => Verbs.FirstOrDefault(verb => Ascii.Equals(word.Bytes.Span, verb));
}
