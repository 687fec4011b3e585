using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class BackupCommand : ShellCommand
{
    private const int MostAttempts = 3;

    public override string Name => "backup";

    public override string Usage => "backup FILE|- [--since FILE] [--verify] [--key-file FILE]";

    public override string Summary => "Writes the whole cluster as of one moment to a file, while it serves.";

    public override string Details => """
        The file is compressed and checksummed, and only its owner can read it. - is standard output.
        --since writes only what changed since that backup. A restore then needs both files.
        --verify reads FILE and checks it instead. The kv tool needs no cluster for that.
        --key-file encrypts the backup with the key in that file, or decrypts it.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("since", TakesValue: true, IsPath: true), new("verify", TakesValue: false), OptionSpec.KeyFile];

    public override bool HasPathArguments => true;

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        using var files = new BackupFiles(context.TakeInput, arguments.Option("key-file"), cancellationToken);
        if (arguments.Has("verify"))
        {
            await VerifyAsync(files, arguments, context.Output, cancellationToken);
            return;
        }
        string path = TransferFile.PathOf(arguments[0]);
        bool isPiped = path == "-" || ExportTarget.IsStandardOutput(path);
        if (isPiped && context.Output is TerminalOutput)
            throw new ShellException("BadArgument", "a backup is not text; name a file, or redirect the output");
        context.Audited = new(Name, AuditedAction.AllKeys);
        try
        {
            await TransferReport.RunAsync(context, "backup", "backed up", async progress =>
            {
                BackupFile? since =
                    arguments.Option("since") is { } word ? await OpenSinceAsync(files, word, path) : null;
                return await WriteAsync(context, isPiped ? null : path, since, files.Key, progress, cancellationToken);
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
            (long rows, long deletions) = await file.VerifyAsync(cancellationToken);
            if (output.Json is { } json)
            {
                json.Flag("ok", true).Number("format", (long)file.Head.FormatVersion).Text("id", $"{file.Head.Id:N}")
                    .Time("taken", file.Head.Moment).Number("rows", rows).Number("deletions", deletions)
                    .Text("since", file.Head.Since?.ToString("N")).Text("store", file.Head.Store?.ToString("N"));
                return;
            }
            string changes = file.Head.Since is { } since ? $" deletions={deletions} since={since:N}" : "";
            output.Line($"OK format={file.Head.FormatVersion} {file.Name} rows={rows}{changes}"
                + (file.Head.Store is { } store ? $" store={store:N}" : ""));
        }
        catch (IOException failure)
        {
            throw new ShellException("FileFailed", $"{arguments[0].Quoted} cannot be read: {failure.Message}");
        }
    }

    private static async Task WarnOfPlainKeysAsync(ShellContext context, CancellationToken token)
    {
        bool hasPlainKeys = await context.RequireClient()
            .ScanAsync(KeyRange.Prefix(ReservedKeyTable.LoginKeys.ToArray()), default, token)
            .AnyAsync(row => ReservedKeyTable.IsPlainLoginKey(row.Key.Span, row.Value.Span), token);
        if (!hasPlainKeys) return;
        await context.Options.Log.WriteLineAsync("Warning: the backup leaves out the keys of Data Protection, because "
            + "they are in plain text. A restore then ends all logins, and cannot decrypt what the keys protect. To "
            + "back them up, give the silos OrleansRaft:Secret.");
    }

    private static async Task<BackupFile> OpenSinceAsync(BackupFiles files, Word since, string target)
    {
        List<BackupFile> chain = await files.OpenChainAsync([TransferFile.PathOf(since)]);
        Guid? replaced = await files.IdOfAsync(target);
        if (chain.Exists(file => file.Head.Id == replaced))
            throw new ShellException("BadArgument",
                $"the new backup would build on '{target}', "
                + "so it cannot overwrite that file; name another file");
        return chain.Count < BackupFormat.MaxChainLength
            ? chain[0]
            : throw new ShellException("BadArgument", $"{since.Quoted} ends a chain of {chain.Count} backups, which is "
                + "the limit; name an earlier one, or take a full backup");
    }

    /// <param name="path">The file to write, or null to write to the shell's output.</param>
    private static async Task<long> WriteAsync(ShellContext context, string? path, BackupFile? since, BackupKey? key,
        IProgressSink progress, CancellationToken token)
    {
        KvClient client = context.RequireClient();
        for (int attempt = 1; ; attempt++)
        {
            await using ExportTarget? target = path is null ? null : await ExportTarget.OpenAsync(path, token);
            await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
            using var writer = new BackupWriter(key, bytes =>
            {
                if (target is not null) return target.Stream.WriteAsync(bytes, token);
                context.Output.Raw(bytes.Span);
                return context.Output.FlushAsync();
            });
            try
            {
                BackupContent content = await ChooseAsync(client, image, since, token);
                if (attempt == 1) await WarnOfPlainKeysAsync(context, token);
                long? bytes = await content.FindBytesAsync(image, token);
                long count = await writer.WriteAsync(content.Head, content.Rows,
                    rows => progress.Report((double)writer.KeyValueBytes / bytes, $"{rows} rows"));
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

    private static async Task<BackupContent> ChooseAsync(
        KvClient client, ClusterImage image, BackupFile? since, CancellationToken token)
    {
        BackupContent all = await BackupContent.OfAsync(client, image, token);
        if (since is null) return all;
        return since.Head.Image is { } id && await image.FindChangesAsync(id, token) is { AreAllKnown: true } changes
            ? all.Since(since, changes, token)
            : all.ComparedWith(since, token);
    }
}
