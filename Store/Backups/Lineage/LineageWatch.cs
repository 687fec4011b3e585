using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Tells restores that the store runs, and looks for other timelines and for standbys. Every silo answers, so that
/// neither a long backup nor a dead silo makes the store seem lost. The two calls may overlap each other.
/// </summary>
internal sealed class LineageWatch(KvClient client, OwnFolder own, string silo, string seeds, FaultPoints faults)
{
    public static readonly TimeSpan AnswerPeriod = TimeSpan.FromSeconds(2);

    /// <summary>A new timeline changes the store's record, so this regular survey is only a fallback.</summary>
    public static readonly TimeSpan SurveyPeriod = TimeSpan.FromMinutes(1);

    /// <summary>The search for restores of earlier releases lists the whole destination.</summary>
    private static readonly TimeSpan SearchPeriod = TimeSpan.FromHours(1);

    private LineageFiles? _files;
    private (Guid Store, int Version, long At)? _surveyed;
    private GoodBackup? _searchesAfter;
    private string[]? _reports;
    private long? _reportedAt, _searchedAt;

    public async Task AnswerAsync(CancellationToken token)
    {
        if (await ReadScheduleAsync(token) is not { Store: var store }) return;
        if (_files?.Folder != StoredBackup.FolderOf(store)) _files = new LineageFiles(own.Place, store);
        LineageRecord seen = await _files.PollAsync(token);
        if (seen.Successor is { } successor && (successor.IsPromotion || faults.Has(FaultPoint.SuccessorRetiresStore)))
            await BackupRecords.Retirement.WriteAsync(client, new RetirementRecord(IsReplaced: true), token);
        else if (Answer(seen) != seen) await _files.ChangeAsync(Answer, token);

        static LineageRecord Answer(LineageRecord record) => record switch
        {
            { Successor.IsPromotion: false } =>
                record with { Successor = null, IsContested = true, IsAsked = false, Answers = record.Answers + 1 },
            { IsAsked: true } => record with { IsAsked = false, Answers = record.Answers + 1 },
            _ => record,
        };
    }

    /// <summary>The silo that writes the backups looks regularly, and every silo after a change of the record.</summary>
    public async Task SurveyAsync(CancellationToken token)
    {
        if (await ReadScheduleAsync(token) is not { Store: var store, Writer: not null } schedule) return;
        (bool writes, int version) = (schedule.Writer == silo, _files?.Version ?? 0);
        if (writes && schedule.Log is not null) await FindStandbyAsync(store, token);
        else (_reports, _reportedAt) = (null, null);
        if (writes && _searchesAfter is { } earlier && schedule.Good != earlier)
        {
            _searchesAfter = null;
            await SearchAsync(store, token);
        }
        bool isRegular = writes && client.Time.IsDue(_surveyed?.At, SurveyPeriod);
        if (!isRegular && (_surveyed?.Store, _surveyed?.Version) == (store, version)
            && (await BackupRecords.Lineage.ReadAsync(client, Consistency.Stale, token)).Record?.Problem is null) return;
        // While the address changes, the silos' destinations differ. That of the last backup counts.
        if (schedule.Place != own.Place.Describe(StoredBackup.FolderOf(store)) || await own.IsMissingAsync(store, token)
            || await own.TryBranchAsync(store, readsLog: schedule.Log is null, token)) return;
        string? contest = await FindContestAsync(store, isRegular, token);
        await LineageStatus.ChangeAsync(client, status => status with { Contest = contest }, token);
        _surveyed = (store, version, client.Time.GetTimestamp());
        if (!isRegular || schedule.Good is null) return;
        // The listing must not compete with a new shipper's first cut.
        if (schedule.Log is not null) _searchesAfter = schedule.Good;
        else await SearchAsync(store, token);
    }

    /// <summary>A find changes the store's record, so the next survey judges it.</summary>
    private async Task SearchAsync(Guid store, CancellationToken token)
    {
        if (!client.Time.IsDue(_searchedAt, SearchPeriod)) return;
        if (await UnrecordedRestores.RecordAsync(own, store, token) is { } origin)
            await LineageStatus.ChangeAsync(client, status => status with { Origin = status.Origin ?? origin }, token);
        _searchedAt = client.Time.GetTimestamp();
    }

    private async Task<ScheduleRecord?> ReadScheduleAsync(CancellationToken token) =>
        (await BackupRecords.Schedule.ReadAsync(client, Consistency.Stale, token)).Record;

    private async Task<string?> FindContestAsync(Guid store, bool renewsSeeds, CancellationToken token)
    {
        StoreFamily family = await StoreFamily.ReadAsync(own.Place, [store], token);
        if (family.Find(store) is not { IsReplacedByStandby: false } self) return null;
        if (await TryCloseAncestorsAsync(family, self, token)) family = await StoreFamily.ReadAsync(own.Place, [store], token);
        StoreFamily.Member[] rivals =
            Array.FindAll(family.Current, other => other.Store != store && !faults.Has(FaultPoint.RivalNotReported));
        foreach (StoreFamily.Member member in family.Members)
        {
            if (Change(member.Record) != member.Record) await new LineageFiles(own.Place, member.Store).ChangeAsync(Change, token);

            LineageRecord Change(LineageRecord record) => member.Store != store
                ? record.With(store) with { IsContested = record.IsContested || rivals.Contains(member) }
                : rivals.Aggregate(record, (known, rival) => known.With(rival.Store)) with
                {
                    IsContested = rivals is not [],
                    Origin = renewsSeeds && record.Origin is { Seeds: not null } origin
                        ? origin with { Seeds = StoreOrigin.Renew(origin.Seeds, seeds) }
                        : record.Origin,
                };
        }
        return rivals is [] ? null : $"the destination holds several timelines of this store: this cluster's in "
            + $"{StoreFamily.Describe(own.Place, [self])}, and another in {StoreFamily.Describe(own.Place, rivals)}; "
            + "stop the cluster that you do not want, and move its folder out of the destination. If no other cluster exists, "
            + "a recovery or older disks have set this one back; the other folder may then hold writes that it has lost";
    }

    /// <summary>A destination that was used before does not know yet of the successions that happened elsewhere.</summary>
    private async Task<bool> TryCloseAncestorsAsync(StoreFamily family, StoreFamily.Member self, CancellationToken token)
    {
        bool hasClosed = false;
        foreach (StoreFamily.Member member in family.Current)
        {
            int distance = Array.IndexOf(self.Line, member.Store);
            if (distance < 1 || distance > self.Record.Origin!.Replaces || Knows(member.Record)) continue;
            var files = new LineageFiles(own.Place, member.Store);
            var successor = new Succession(self.Store, IsPromotion: false, await files.FindEndAsync(null, token));
            await files.ChangeAsync(record => Knows(record) ? record : record.With(successor), token);
            hasClosed = true;

            bool Knows(LineageRecord record) => record.Relatives.Intersect(self.Line[..distance]).Any();
        }
        return hasClosed;
    }

    /// <summary>Only a report that has appeared since the last look counts, so no clocks are compared.</summary>
    private async Task FindStandbyAsync(Guid store, CancellationToken token)
    {
        string folder = StoredBackup.FolderOf(store) + FollowedStore.Reports;
        string[]? earlier = _reports;
        _reports = null;
        _reports = [.. (await own.Place.ListAsync(folder, isDeep: false, token)).Select(file => file.Name)];
        if (_reports.Except(faults.Has(FaultPoint.AnyStandbyCounts) ? [] : earlier ?? _reports).Any())
            _reportedAt = client.Time.GetTimestamp();
        if (_reports is []) _reports = earlier ?? [];
        bool isCurrent = _reportedAt is { } at && client.Time.GetElapsedTime(at) < 2 * FollowedStore.ReportPeriod;
        await LineageStatus.ChangeAsync(client, status => status with { HasStandby = isCurrent }, token);
    }
}
