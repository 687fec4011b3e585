namespace Orleans.Raft.Shell;

internal sealed class ExportCommand : ShellCommand
{
    public override string Name => "export";

    public override string Usage => "export FILE [--format tsv|ndjson]";

    public override string Summary => "Writes all rows of all column families to a file, by family and key.";

    public override string Details => $"""
        {TransferFormats.RowsHelp}
        Without --format the file's name decides: .ndjson and .jsonl are ndjson, all else is tsv.
        A file is replaced once the new one is complete, and keeps its permissions; a new one is yours alone to read.
        A pipe or a device, such as /dev/stdout, is written to. import reads all of it back, byte for byte.
        Like a restore, it leaves out the locks, leases and registrations of running processes.
        To copy streams, take a backup: import refuses their rows.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("format", TakesValue: true, Choices.Of("tsv", "ndjson"))];

    public override bool HasPathArguments => true;

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        string path = TransferFile.PathOf(arguments[0]);
        var exporter = new Exporter(context.Store, path, TransferFormats.Choose(path, arguments.Option("format")));
        if (!arguments.Has("format") && Path.GetExtension(path).ToUpperInvariant() is ".CSV" or ".JSON" or ".XLSX")
            await context.Options.Log.WriteLineAsync($"Warning: in spite of its name, '{path}' gets tab-separated values with the "
                + "shell's escapes. Name the file .tsv, or .ndjson for JSON.");
        await TransferReport.RunAsync(context, "export", "exported", progress =>
            exporter.RunAsync(progress, cancellationToken), isApart: ExportTarget.IsStandardOutput(path));
    }
}
