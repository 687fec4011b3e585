using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class RestoreCommand : ShellCommand
{
    public override string Name => "restore";

    public override string Usage =>
        "restore FILE|PLACE|- [FILE ...] [--at TIME] [--key-file FILE] [--prefix P [--yes]]";

    public override string Summary => "Fills a new, empty cluster from a backup, if all of the backup is sound.";

    public override string Details => """
        Rows keep their versions, column families and the time that they had left. - is standard input.
        A backup taken with --since needs the earlier ones: name them too, or keep them in the same folder.
        If a restore is interrupted, run it again. An application's silos restore their grains with RestoreFrom instead.
        PLACE is a destination, a folder or a bucket's URL. Of its backups the latest counts, or the last one up to --at.
        TIME is like 2026-03-01T14:30:00Z, '2026-03-01 23:30 +09' or '10m ago'. Without a zone it is UTC.
        --prefix brings only those keys back, into a running cluster and with new versions. It prints what it would
        overwrite, and writes only with --yes. Keys that the backup lacks stay.
        """;

    public override bool HasPathArguments => true;

    public override (int Min, int Max) ArgumentCount => (1, int.MaxValue);

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("at", TakesValue: true), OptionSpec.KeyFile, OptionSpec.Prefix, new("yes", TakesValue: false)];

    public override async Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        Word? prefix = arguments.Option("prefix");
        if (prefix is not null) PrefixRestore.RequireAllowed(prefix.Value);
        else if (arguments.Has("yes")) throw new ShellException("BadOption", "--yes belongs to --prefix");
        string[] paths = [.. Enumerable.Range(0, arguments.Count).Select(i => TransferFile.PathOf(arguments[i]))];
        using var backup = new NamedBackup(context, arguments, paths, cancellationToken);
        if (prefix is null)
        {
            BackupFile file = await NamedBackup.ReadAsync(backup.OpenAsync);
            context.Audited = new(Name, AuditedAction.AllKeys);
            await TransferReport.RunAsync(context, "restore", "restored",
                progress => RestoreAsync(context, file, progress, cancellationToken));
            return;
        }
        await RestorePrefixAsync(context, backup, prefix.Value, arguments.Has("yes"), cancellationToken);
    }

    /// <summary>Grains and reminders would take the rows that are still to come for absent.</summary>
    private static async Task RequireNoApplicationAsync(
        ShellContext context, BackupFile backup, CancellationToken token)
    {
        ClusterStatus status = await context.GetStatusAsync(token);
        string? application = status.Jobs.FirstOrDefault(job => job.Name == ChunkSweeper.JobName)?.Silo;
        if ((application is null && status.SilentSilos.Count == 0)
            || !await NamedBackup.ReadAsync(() => backup.ReadAsync(token).AnyAsync(IsOfProviders, token).AsTask()))
            return;
        throw new ShellException("Refused", application is null
            ? $"{status.SilentSilos[0]} does not answer, so it may run an application whose grains would use states "
                + "that are not restored yet; nothing was written. Try again when it answers or has left the cluster"
            : $"{application} runs an application, whose grains would use states that are not restored yet; nothing "
                + "was written. Stop all silos, and start them with empty data directories and with "
                + "OrleansRaft:RestoreFrom set to this backup");

        static bool IsOfProviders(BackupRow row) =>
            ReservedKeyTable.IsReserved(row.Key.Span) && ReservedKeyTable.IsRestored(row.Key.Span);
    }

    private static async Task RestorePrefixAsync(
        ShellContext context, NamedBackup backup, Word prefix, bool writes, CancellationToken token)
    {
        var restore = new PrefixRestore(context.Store, await NamedBackup.ReadAsync(backup.OpenAsync), prefix.Bytes);
        long total = await NamedBackup.ReadAsync(() => restore.ShowAsync(context.Output, token));
        if (!writes)
        {
            if (context.Output.Json is { } json) json.Flag("ok", false);
            else context.Output.Line("Nothing was written. Add --yes to write these rows.");
            return;
        }
        context.Audited = new("restore --prefix", prefix.Bytes.ToArray());
        await TransferReport.RunAsync(context, "restore", "restored",
            progress => restore.WriteAsync(done => progress.Report((double)done / total, $"{done} rows"), token));
    }

    private static async Task<long> RestoreAsync(
        ShellContext context, BackupFile backup, IProgressSink progress, CancellationToken cancellationToken)
    {
        var restore = new ClusterRestore(context.RequireClient(), backup)
        {
            CheckBegin = () => RequireNoApplicationAsync(context, backup, cancellationToken),
        };
        try
        {
            long rows = await restore.RunAsync(
                (done, total) => progress.Report((double)done / total, $"{done} rows"), cancellationToken);
            return !restore.MetNewerRows ? rows : throw new ShellException("RestoreDiffers", "the restore has ended, "
                + "but clients wrote some of the backup's keys meanwhile, and those keep the clients' values. To get "
                + "exactly the backup, stop the clients, and restore into a new cluster");
        }
        catch (Exception failure) when (restore.HasBegun
            && failure is KeyValueException or BackupException or IOException or OperationCanceledException)
        {
            throw new ShellException("RestoreUnfinished", "the cluster may hold only a part of the backup; run the "
                + $"same restore again. Instead of a relative time, give --at {backup.Head.Moment.UtcDateTime:o}. "
                + $"The step that failed says: {failure.Message}");
        }
    }
}
