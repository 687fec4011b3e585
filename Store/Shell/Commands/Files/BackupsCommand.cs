using System.Collections.Concurrent;
using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

internal sealed class BackupsCommand : ShellCommand
{
    public override string Name => "backups";

    public override string Usage => "backups [PLACE]";

    public override string Summary => "Lists the cluster's scheduled backups, or all in a folder or bucket.";

    public override string Details => """
        backup store= place= last= age_seconds= kind= rows= bytes= writer=      and failures= problem= after a failure
        That line ends with not_removed= if the destination refuses to remove outdated backups.
        chain first= last= files= bytes=      a full backup and the backups of changes that build on it
        continuous first= every_cut_from= last= at_risk_seconds= files= bytes=      and warning= after a hole
        standby follows= state=loading|following|complete moment= behind_seconds=      and problem= if it has one
        lineage problem=      if the destination holds another timeline, or has lost the folder
        retired state=demoted|replaced      if the cluster serves no more
        With PLACE, a destination's folder or URL, the kv tool needs no cluster, and prints a line for each file:
        file taken= kind=full|changes bytes= restorable=yes|no path=
        log first= last= files= bytes= restorable=yes|no path=      for the archive of a continuous backup
        unreadable path= problem=      for a folder that cannot be listed
        restorable=yes does not rule out damage inside a file, or an encrypted file that is cut short.
        """;

    public override bool HasPathArguments => true;

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Count == 1)
        {
            await ListAsync(arguments[0], context.Output, cancellationToken);
            return;
        }
        BackupRoles roles = await BackupRoles.ReadAsync(context.Store, cancellationToken);
        ScheduleRecord? record = roles.Schedule;
        if (context.Output.Json is { } json)
        {
            roles.AddTo(json, context.Options.TimeProvider.GetUtcNow());
            json.List("chains", record?.Chains ?? [], chain => json.Time("first", chain.First).Time("last", chain.Last)
                .Number("files", chain.Files).Number("bytes", chain.Bytes));
            return;
        }
        foreach (string line in roles.Describe(context.Options.TimeProvider.GetUtcNow())) context.Output.Line(line);
        foreach (ChainSummary chain in record?.Chains ?? [])
            context.Output.Line(
                $"chain first={Time(chain.First)} last={Time(chain.Last)} files={chain.Files} bytes={chain.Bytes}");
        context.Output.Line($"({record?.Chains?.Sum(chain => chain.Files) ?? (record?.Log?.First is null ? 0 : 1)} backups)");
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
        List<(string Folder, string Reason)> unreadable;
        List<LogSpan> logs = [];
        HashSet<PlacedFile> cutShort;
        try
        {
            (List<PlacedFile> files, unreadable) = await PlaceListing.ReadAsync(place, cancellationToken);
            if (files is [] && unreadable is [var only, ..]) throw new UnauthorizedAccessException(only.Reason);
            files = files.ConvertAll(file => file.IsThawed ? file with { IsArchived = false } : file);
            catalog = new BackupCatalog(files);
            cutShort = await FindCutShortAsync(place, catalog.All.Select(backup => backup.File), cancellationToken);
            foreach (SegmentLog log in SegmentLog.AllIn(place, files, key: null)) logs.Add(await LogSpan.OfAsync(log, cancellationToken));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ShellException("FileFailed", $"{word.Quoted} cannot be read: {failure.Message}");
        }
        if (output.Json is { } json)
        {
            json.List("files", catalog.All, backup => json.Time("taken", backup.Moment)
                .Text("kind", Kind(backup.Since is null)).Number("bytes", backup.File.Length)
                .Flag("restorable", IsWhole(backup)).Text("path", place.Describe(backup.File.Name)));
            if (logs is not [])
            {
                json.List("logs", logs, log => json.Time("first", log.First).Time("last", log.Last).Number("files", log.Files.Length)
                    .Number("bytes", log.Bytes).Flag("restorable", log.IsWhole).Text("path", log.Path));
            }
            if (unreadable is not [])
                json.List("unreadable", unreadable, one => json.Text("path", place.Describe(one.Folder)).Text("problem", one.Reason));
            return;
        }
        foreach (StoredBackup backup in catalog.All)
        {
            output.Line($"file taken={Time(backup.Moment)} kind={Kind(backup.Since is null)} bytes={backup.File.Length} "
                + $"restorable={(IsWhole(backup) ? "yes" : "no")} path={Fields.Of(place.Describe(backup.File.Name))}");
        }
        foreach (LogSpan log in logs)
        {
            output.Line($"log first={Time(log.First)} last={Time(log.Last)} files={log.Files.Length} bytes={log.Bytes} "
                + $"restorable={(log.IsWhole ? "yes" : "no")} path={Fields.Of(log.Path)}");
        }
        foreach ((string folder, string reason) in unreadable)
            output.Line($"unreadable path={Fields.Of(place.Describe(folder))} problem={Fields.Of(reason)}");
        output.Line($"({catalog.All.Count + logs.Count} backups)");

        bool IsWhole(StoredBackup last) => catalog.IsWhole(last) && !catalog.ChainOf(last).Any(link => cutShort.Contains(link.File));
    }

    public static string Time(DateTimeOffset? moment) => moment is null ? "" : $"{moment.Value.UtcDateTime:s}Z";

    private static string Kind(bool isFull) => isFull ? "full" : "changes";

    /// <summary>A file whose end cannot be read counts too.</summary>
    private static async Task<HashSet<PlacedFile>> FindCutShortAsync(IBackupPlace place, IEnumerable<PlacedFile> files, CancellationToken token)
    {
        var found = new ConcurrentBag<PlacedFile>();
        await Requests.ForEachAsync(files.Where(file => !file.IsArchived).ToArray(), CheckAsync);
        return [.. found];

        async Task CheckAsync(PlacedFile file)
        {
            try
            {
                if (await BackupFile.IsCutShortAsync(file.In(place), token)) found.Add(file);
            }
            catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
            {
                found.Add(file);
            }
            catch (IOException)
            {
                // An outdated file may have been removed since the listing.
                if (await place.FindAsync(file.Name, token) is not null) throw;
                found.Add(file);
            }
        }
    }

    /// <param name="IsWhole">Whether the last moment can be restored.</param>
    private sealed record LogSpan(string Path, DateTimeOffset? First, DateTimeOffset? Last, LogFile[] Files, bool IsWhole)
    {
        public long Bytes => Files.Sum(file => file.File.Length);

        public static async Task<LogSpan> OfAsync(SegmentLog log, CancellationToken token)
        {
            Array.ForEach(log.Index.Where(file => file.File.IsArchived), log.Index.Exclude);
            HashSet<LogFile> probed = [];
            while (log.Index.All(LogFileKind.Full).Concat(log.Index.FindWay(log.Index.Tip) ?? []).Where(probed.Add).ToArray() is [_, ..] next)
                await Requests.ForEachAsync(next, ProbeAsync);
            HashSet<PlacedFile> cutShort = await FindCutShortAsync(log.Place, probed.Select(file => file.File), token);
            // A restore goes around only the files that it cannot open.
            bool isWhole = log.Index.FindWay(log.Index.Tip) is { } way && !way.Exists(file => cutShort.Contains(file.File));
            Array.ForEach(log.Index.Where(file => cutShort.Contains(file.File)), log.Index.Exclude);
            List<long> restorable = log.Index.FindRestorable();
            return new(log.Place.Describe(log.Folder), await DateOfAsync(0), await DateOfAsync(^1), log.Index.All(), isWhole);

            async Task<DateTimeOffset?> DateOfAsync(Index number) =>
                restorable is [] ? null : await new LogTimeline(log, token).DateOfAsync(log.Index.EndingAt(restorable[number])[^1]);

            async Task ProbeAsync(LogFile file)
            {
                try
                {
                    await log.OpenAsync(file, token);
                    log.Index.Admit(file);
                }
                catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
                {
                    // This command has no key.
                    if (failure is not BackupException { Code: "BadKey" }) log.Index.Exclude(file);
                }
            }
        }
    }
}
