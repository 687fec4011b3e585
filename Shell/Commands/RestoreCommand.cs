using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class RestoreCommand : ShellCommand
{
    public override string Name => "restore";

    public override string Usage => "restore FILE|- [FILE ...]";

    public override string Summary => "Fills a new, empty cluster from a backup, if all of the backup is sound.";

    public override string Details => """
        Rows keep their versions, column families and the time that they had left. - is standard input.
        A backup taken with --since needs the earlier ones: name them too, or keep them in the same folder.
        If a restore is interrupted, run it again.
        """;

    public override (int Min, int Max) ArgumentCount => (1, int.MaxValue);

    /// <param name="marker">The value of <see cref="ClusterRestore.MarkerKey"/>.</param>
    public static ShellException Unfinished(ReadOnlyMemory<byte> marker) => new("RestoreUnfinished",
        $"the cluster holds only a part of a backup ({ByteText.Escape(marker.Span)}); let its restore finish, or run "
        + "it again");

    public override Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken) =>
        TransferReport.RunAsync(context, "restore", "restored",
            progress => RestoreAsync(context, arguments, progress, cancellationToken));

    private static async Task<long> RestoreAsync(
        ShellContext context, CommandArguments arguments, IProgressSink progress, CancellationToken cancellationToken)
    {
        KvClient client = context.RequireClient();
        using var files = new BackupFiles(context.TakeInput, cancellationToken);
        List<BackupFile> chain = await files.OpenChainAsync(
            Enumerable.Range(0, arguments.Count).Select(i => TransferFile.PathOf(arguments[i])));
        var restore = new ClusterRestore(client, chain[0]);
        try
        {
            long rows = await restore.RunAsync(
                (done, total) => progress.Report((double)done / total, $"{done} rows"), cancellationToken);
            if (restore.MetNewerRows)
                await context.Options.Log.WriteLineAsync("Warning: some keys were written during the restore. They "
                    + "keep those values, so the cluster differs from the backup.");
            return rows;
        }
        catch (Exception failure) when (restore.HasBegun
            && failure is KeyValueException or ShellException or IOException or OperationCanceledException)
        {
            throw new ShellException("RestoreUnfinished", "the cluster may hold only a part of the backup; run the "
                + $"same restore again. The step that failed says: {failure.Message}");
        }
    }
}
