using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>What a store says of its backups, and of its part as a standby. <c>backups</c> and <c>status</c> print it.</summary>
internal sealed record BackupRoles(
    ScheduleRecord? Schedule, StandbyRecord? Standby, RetirementRecord? Retirement, string? Lineage = null)
{
    public static async Task<BackupRoles> ReadAsync(IKeyValueStore store, CancellationToken token) => new(
        (await BackupRecords.Schedule.ReadAsync(store, token)).Record,
        (await BackupRecords.Standby.ReadAsync(store, token)).Record is { IsPromoted: false } standby ? standby : null,
        (await BackupRecords.Retirement.ReadAsync(store, token)).Record,
        (await BackupRecords.Lineage.ReadAsync(store, token)).Record?.Problem);

    public IEnumerable<string> Describe(DateTimeOffset now)
    {
        if (Schedule is not null) yield return BackupsCommand.Describe(Schedule, now);
        if (Schedule?.Log is { } log)
        {
            yield return $"continuous first={Time(log.First)} every_cut_from={Time(log.EveryCutFrom)} last={Time(Schedule.LastMoment)} "
                + $"at_risk_seconds={Schedule.SecondsAtRisk(now)} files={log.Files} bytes={log.Bytes}"
                + (log.Warning is null ? "" : $" warning={Fields.Of(log.Warning)}");
        }
        if (Standby is not null)
        {
            yield return $"standby follows={Fields.Of(Standby.Place)} state={Standby.State} moment={Time(Standby.Moment)} "
                + $"behind_seconds={Standby.SecondsBehind(now)}" + (Standby.Problem is null ? "" : $" problem={Fields.Of(Standby.Problem)}");
        }
        if (Lineage is not null) yield return $"lineage problem={Fields.Of(Lineage)}";
        if (Retirement is not null) yield return $"retired state={Retirement.State}";
    }

    /// <summary>Adds the property <c>backup</c>, and those of the others that apply.</summary>
    public void AddTo(JsonResult json, DateTimeOffset now)
    {
        BackupsCommand.Describe(json, Schedule, now);
        if (Schedule?.Log is { } log)
        {
            json.BeginObject("continuous").Time("first", log.First).Time("everyCutFrom", log.EveryCutFrom).Time("last", Schedule.LastMoment)
                .Number("atRiskSeconds", Schedule.SecondsAtRisk(now)).Number("files", log.Files).Number("bytes", log.Bytes)
                .Text("warning", log.Warning).End();
        }
        if (Standby is not null)
        {
            json.BeginObject("standby").Text("follows", Standby.Place).Text("state", Standby.State).Time("moment", Standby.Moment)
                .Number("behindSeconds", Standby.SecondsBehind(now)).Text("problem", Standby.Problem).End();
        }
        if (Lineage is not null) json.BeginObject("lineage").Text("problem", Lineage).End();
        if (Retirement is not null) json.Text("retired", Retirement.State);
    }

    private static string Time(DateTimeOffset? moment) => BackupsCommand.Time(moment);
}
