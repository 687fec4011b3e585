using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class BackupCommand : ShellCommand
{
    private const int MostAttempts = 3;

    public override string Name => "backup";

    public override string Usage => "backup FILE|- [--since FILE] [--verify]";

    public override string Summary => "Writes the whole cluster as of one moment to a file, while it serves.";

    public override string Details => """
        The file is compressed and checksummed, and only its owner can read it. - is standard output.
        --since writes only what changed since that backup. A restore then needs both files.
        --verify reads FILE and checks it instead. The kv tool needs no cluster for that.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("since", TakesValue: true), new("verify", TakesValue: false)];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        using var files = new BackupFiles(context.TakeInput, cancellationToken);
        if (arguments.Has("verify"))
        {
            await VerifyAsync(files, arguments, context.Output, cancellationToken);
            return;
        }
        string path = TransferFile.PathOf(arguments[0]);
        bool isPiped = path == "-" || ExportTarget.IsStandardOutput(path);
        if (isPiped && context.Output is TerminalOutput)
            throw new ShellException("BadArgument", "a backup is not text; name a file, or redirect the output");
        try
        {
            await TransferReport.RunAsync(context, "backup", "backed up", async progress =>
            {
                BackupFile? since =
                    arguments.Option("since") is { } word ? await OpenSinceAsync(files, word, path) : null;
                return await WriteAsync(context, isPiped ? null : path, since, progress, cancellationToken);
            }, isApart: isPiped);
        }
        catch (Exception failure) when (isPiped && failure is not OutputFailedException)
        {
            // Also log the error: the usual error line goes into the backup's pipe, where the user cannot see it.
            (string code, string message) = ErrorText.Describe(failure);
            await context.Options.Log.WriteLineAsync($"ERR {code}: {Name}: {message}");
            throw;
        }
    }

    public static async Task VerifyAsync(
        BackupFiles files, CommandArguments arguments, ShellOutput output, CancellationToken cancellationToken)
    {
        if (arguments.Has("since"))
            throw new ShellException("BadOption", "--verify checks one file; leave out --since");
        try
        {
            BackupFile file = await files.OpenAsync(TransferFile.PathOf(arguments[0]));
            long rows = 0, deletions = 0;
            foreach (BackupRow row in file.ReadOwnRows(cancellationToken))
            {
                if (row.IsDeletion) deletions++;
                else rows++;
            }
            string changes = file.Head.Since is { } since ? $" deletions={deletions} since={since:N}" : "";
            output.Line($"OK format={BackupFormat.Version} {file.Name} rows={rows}{changes}");
        }
        catch (IOException failure)
        {
            throw new ShellException("FileFailed", $"{arguments[0].Quoted} cannot be read: {failure.Message}");
        }
    }

    private static async Task<BackupFile> OpenSinceAsync(BackupFiles files, Word since, string target)
    {
        List<BackupFile> chain = await files.OpenChainAsync([TransferFile.PathOf(since)]);
        if (chain.Exists(file => file.Head.Id == files.IdOf(target)))
            throw new ShellException("BadArgument",
                $"the new backup would build on '{target}', "
                + "so it cannot overwrite that file; name another file");
        return chain.Count < BackupFiles.MaxChainLength
            ? chain[0]
            : throw new ShellException("BadArgument", $"{since.Quoted} ends a chain of {chain.Count} backups, which is "
                + "the limit; name an earlier one, or take a full backup");
    }

    /// <param name="path">The file to write, or null to write to the shell's output.</param>
    private static async Task<long> WriteAsync(
        ShellContext context, string? path, BackupFile? since, IProgressSink progress, CancellationToken token)
    {
        KvClient client = context.RequireClient();
        for (int attempt = 1; ; attempt++)
        {
            await using ExportTarget? target = path is null ? null : await ExportTarget.OpenAsync(path, token);
            await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
            using var writer = new BackupWriter(bytes =>
            {
                if (target is not null) return target.Stream.WriteAsync(bytes, token);
                context.Output.Raw(bytes.Span);
                return context.Output.FlushAsync();
            });
            try
            {
                long count = await CopyAsync(image, since, writer, progress, token);
                if (target is not null) await target.CompleteAsync(keepsMode: false);
                return count;
            }
            // Merging a group into another discards the state that it kept for this backup, so the backup must start
            // over. That is possible with a file, but not with a pipe.
            catch (UnavailableException) when (target is { Stream.CanSeek: true } && attempt < MostAttempts)
            {
                await context.Options.Log.WriteLineAsync("Note: a group could not be read to its end; starting again.");
            }
        }
    }

    private static Task<long> CopyAsync(
        ClusterImage image, BackupFile? since, BackupWriter writer, IProgressSink progress, CancellationToken token)
    {
        IAsyncEnumerable<BackupRow> rows = image.ReadAsync(token).Select(row =>
            row.Key.Span.SequenceEqual(ClusterRestore.MarkerKey.Span) && row.Family == ColumnFamily.Default
                ? throw RestoreCommand.Unfinished(row.Value)
                : row);
        if (since is not null) rows = BackupRows.Changes(since.ReadAsOfAsync(image.Moment, token), rows);
        var head = new BackupHead(Guid.NewGuid(), image.Moment, image.HighestVersion, since?.Head.Id,
            since is null ? null : Path.GetFullPath(since.Path));
        return writer.WriteAsync(head, rows, progress);
    }
}
