using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

internal sealed class BackupsCommand : ShellCommand
{
    public override string Name => "backups";

    public override string Usage => "backups [PLACE]";

    public override string Summary => "Lists the cluster's scheduled backups, or all in a folder or bucket.";

    public override string Details => """
        backup store= place= last= age_seconds= kind= rows= bytes= writer=      and failures= problem= after a failure
        That line ends with not_removed= if the place refuses to remove outdated backups.
        chain first= last= files= bytes=      a full backup and the backups of changes that build on it
        With PLACE, a folder or s3://BUCKET/PREFIX, the kv tool needs no cluster, and prints a line for each file:
        file taken= kind=full|changes bytes= restorable=yes|no path=
        """;

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Count == 1)
        {
            await ListAsync(arguments[0], context.Output, cancellationToken);
            return;
        }
        ScheduleRecord? record = (await BackupRecords.Schedule.ReadAsync(context.Store, cancellationToken)).Record;
        if (context.Output.Json is { } json)
        {
            Describe(json, record, context.Options.TimeProvider.GetUtcNow());
            json.List("chains", record?.Chains ?? [], chain => json.Time("first", chain.First).Time("last", chain.Last)
                .Number("files", chain.Files).Number("bytes", chain.Bytes));
            return;
        }
        if (record is not null) context.Output.Line(Describe(record, context.Options.TimeProvider.GetUtcNow()));
        foreach (ChainSummary chain in record?.Chains ?? [])
            context.Output.Line(
                $"chain first={Time(chain.First)} last={Time(chain.Last)} files={chain.Files} bytes={chain.Bytes}");
        context.Output.Line($"({record?.Chains?.Sum(chain => chain.Files) ?? 0} backups)");
    }

    public static string Describe(ScheduleRecord record, DateTimeOffset now) =>
        $"backup store={record.Store:N} place={Fields.Of(record.Place)} " + (record.Good is not { } good
            ? "last= age_seconds= kind= rows= bytes="
            : $"last={Time(good.Moment)} age_seconds={Math.Max(0, (long)(now - good.Moment).TotalSeconds)} "
                + $"kind={Kind(good.IsFull)} rows={good.Rows} bytes={good.Bytes}")
        + $" writer={Fields.Of(record.Writer)}" + (record.Failure is not { } failure
            ? ""
            : $" failures={failure.Attempts} problem={Fields.Of(failure.Message)}")
        + (record.NotRemoved is { } refused ? $" not_removed={refused.Files}" : "");

    /// <summary>Adds the property <c>backup</c>, which is null without scheduled backups.</summary>
    public static void Describe(JsonResult json, ScheduleRecord? record, DateTimeOffset now)
    {
        if (record is null)
        {
            json.Null("backup");
            return;
        }
        GoodBackup? good = record.Good;
        json.BeginObject("backup").Text("store", $"{record.Store:N}").Text("place", record.Place)
            .Time("last", good?.Moment)
            .Number("ageSeconds", good is null ? null : Math.Max(0, (long)(now - good.Moment).TotalSeconds))
            .Text("kind", good is null ? null : Kind(good.IsFull)).Number("rows", good?.Rows)
            .Number("bytes", good?.Bytes).Text("writer", record.Writer)
            .Number("failures", record.Failure?.Attempts ?? 0).Text("problem", record.Failure?.Message);
        if (record.NotRemoved is { } refused) json.Number("notRemoved", refused.Files);
        json.End();
    }

    public static async Task ListAsync(Word word, ShellOutput output, CancellationToken cancellationToken)
    {
        using IBackupPlace place = BackupPlace.Open(TransferFile.PathOf(word));
        BackupCatalog catalog;
        try
        {
            catalog = new BackupCatalog(await place.ListAsync("", isDeep: true, cancellationToken));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ShellException("FileFailed", $"{word.Quoted} cannot be read: {failure.Message}");
        }
        if (output.Json is { } json)
        {
            json.List("files", catalog.All, backup => json.Time("taken", backup.Moment)
                .Text("kind", Kind(backup.Since is null)).Number("bytes", backup.File.Length)
                .Flag("restorable", catalog.IsWhole(backup)).Text("path", place.Describe(backup.File.Name)));
            return;
        }
        foreach (StoredBackup backup in catalog.All)
        {
            output.Line(
                $"file taken={Time(backup.Moment)} kind={Kind(backup.Since is null)} bytes={backup.File.Length} "
                + $"restorable={(catalog.IsWhole(backup) ? "yes" : "no")} "
                + $"path={Fields.Of(place.Describe(backup.File.Name))}");
        }
        output.Line($"({catalog.All.Count} backups)");
    }

    private static string Time(DateTimeOffset moment) => $"{moment.UtcDateTime:s}Z";

    private static string Kind(bool isFull) => isFull ? "full" : "changes";
}
