namespace Orleans.Raft.Shell;

internal sealed class ImportCommand : ShellCommand
{
    public override string Name => "import";

    public override string Usage => "import FILE [--format tsv|csv|ndjson|json] [--encoding NAME] [--without-streams]";

    public override string Summary => "Writes all rows of a file, if every line of it can be read.";

    public override string Details => $"""
        {TransferFormats.RowsHelp}
        {ImportFormats.Help}
        A file with the rows of streams needs --without-streams, which leaves them out; only a backup copies them.
        A file that would replace what grains have stored needs --allow-reserved.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        new("format", TakesValue: true, Choices.Of("tsv", "csv", "ndjson", "json")), new("encoding", TakesValue: true),
        new("without-streams", TakesValue: false), OptionSpec.AllowReserved,
    ];

    public override bool HasPathArguments => true;

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        string path = TransferFile.PathOf(arguments[0]);
        var importer = new Importer(context.Store, path,
            arguments.Option("format") is { } format ? ImportFormats.Parse(format) : null,
            arguments.Option("encoding") is { } encoding ? TextEncoding.Parse(encoding) : null, context.Options.Log)
        {
            SkipsStreams = arguments.Has("without-streams"),
            OverwritesGrains = arguments.Has(OptionSpec.AllowReserved.Name),
        };
        // What names no file may be a link with a signature or a password.
        context.Audited = new(Name, Path.Exists(path) ? path : "a missing file");
        await TransferReport.RunAsync(context, "import", "imported", progress =>
            importer.RunAsync(progress, cancellationToken));
    }
}
