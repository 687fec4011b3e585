using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Keeps a standby equal to the last cut of a log, and promotes it. One silo at a time should run it, but several do no harm:
/// each step changes the <see cref="StandbyRecord"/> only if it is as this silo has read it. Calls must not overlap.
/// </summary>
/// <param name="client">Must reach the store although the silo has closed it.</param>
/// <param name="restore">Decides how the first backup is loaded.</param>
internal sealed class LogFollower(
    KvClient client, IBackupPlace place, Func<BackupKey?> readKey, StartRestore restore, ILogEvents events, FaultPoints faults = default)
    : IAsyncDisposable
{
    private const string LacksLastWrites = "the first cluster is demoted, but a file in the chain of its last writes is missing or damaged; "
        + "wait until it has taken a full backup and `status` says complete, or promote again to lose those writes";

    /// <summary>A first cluster that is busy takes a position every second.</summary>
    private const int MaxClaims = 30;

    private static readonly TimeSpan CaughtUpPeriod = TimeSpan.FromSeconds(1);

    /// <summary>How often a standby whose log stands still looks for a store that has taken the place of the one it follows.</summary>
    private static readonly TimeSpan OtherStorePeriod = TimeSpan.FromMinutes(10);

    private StandbyRecord _record = null!;
    private ReadOnlyMemory<byte>? _stored;
    private LogCursor? _cursor;
    private SegmentLoader? _loader;
    private long _savedAt, _advancedAt = client.Time.GetTimestamp();
    private string? _otherStore;
    private Guid? _loggedWish;

    /// <inheritdoc cref="StoreOrigin.Seeds"/>
    public string Seeds { get; init; } = "";

    /// <summary>Whether the last step has failed.</summary>
    public bool HasFailed { get; private set; }

    private TimeProvider Time => client.Time;

    /// <summary>Applies the next file, or serves a wish for the promotion. A failure goes into the record.</summary>
    /// <returns>Whether more work is waiting.</returns>
    /// <exception cref="KeyValueException">The record cannot be read or written.</exception>
    public async Task<bool> StepAsync(CancellationToken token)
    {
        (StandbyRecord? record, ReadOnlyMemory<byte>? stored) = await BackupRecords.Standby.ReadAsync(client, token);
        if (record is not { IsPromoted: false }) return false;
        if (record.BaseVersion != _loader?.BaseVersion) await DisposeAsync();
        (_record, _stored, HasFailed) = (record, stored, false);
        BackupWish? asked = (await BackupRecords.Promotion.ReadAsync(client, token)).Record;
        Guid? wish = asked?.Id;
        try
        {
            if (wish != record.Served) await PromoteAsync(asked, token);
            else if (record.Moment is null) await LoadFirstAsync(token);
            else return await FollowAsync(token);
            return true;
        }
        catch (Exception failure) when (failure is BackupException or IOException or UnauthorizedAccessException
            or UpgradeNeededException or StoreFullException or ArgumentException or AdministrationRefusedException)
        {
            HasFailed = true;
            // Only a refusal answers a wish. After any other failure the log may already end with the promotion.
            bool refusesWish = wish != record.Served && failure is BackupException { Code: "Refused" or "Unsupported" };
            StandbyRecord failed = refusesWish
                ? _record with { Served = wish, Refusal = failure.Message }
                : _record with { Problem = failure.Message };
            if (failed != _record) await SaveAsync(failed, token);
            return false;
        }
    }

    /// <summary>Makes the next load begin with a new base version, because an earlier one may still arrive.</summary>
    public async ValueTask DisposeAsync()
    {
        SegmentLoader? ended = _loader;
        _loader = null;
        if (ended is not null) await ended.DisposeAsync();
    }

    private LogCursor Cursor => _cursor ??= new LogCursor(new SegmentLog(place, _record.Folder!, readKey), Time);

    private FollowedStore Followed => field ??= new FollowedStore(client, place, _record.Folder!, events.Warn);

    private long Position => LogFile.PositionIn(_record.Cut!.Value)!.Value;

    private async Task SaveAsync(StandbyRecord record, CancellationToken token, Func<StoreTransaction, StoreTransaction>? add = null)
    {
        StoreTransaction write = BackupRecords.Standby.Require(BackupRecords.Standby.Put(new StoreTransaction(client), record), _stored);
        if (!(await (add?.Invoke(write) ?? write).CommitAsync(token)).Committed)
            throw new UnavailableException("Another silo has continued the standby's work.");
        (_record, _stored, _savedAt) = (record, BackupRecords.Standby.Encode(record), Time.GetTimestamp());
    }

    /// <returns>Whether a file was applied.</returns>
    private async Task<bool> FollowAsync(CancellationToken token)
    {
        DateTimeOffset? caughtUpBefore = _record.CaughtUp;
        await RequireOneHistoryAsync(isFinal: false, token);
        bool hasApplied = await TryApplyNextAsync(token);
        if (!hasApplied) await NoteCaughtUpAsync(token);

        bool isCurrent = _record.CaughtUp != caughtUpBefore && _record.Problem is null;
        if (isCurrent) await Followed.ReportAsync(token);
        return hasApplied;
    }

    private async Task RequireOneHistoryAsync(bool isFinal, CancellationToken token)
    {
        if (!faults.Has(FaultPoint.StandbyIgnoresLineage) && await Followed.FindRivalAsync(isFinal, token) is { } rival)
            throw new BackupException("Refused", rival);
    }

    private async Task LoadFirstAsync(CancellationToken token)
    {
        (string folder, BackupFile? cut) = _record.Cut is null
            ? await ChooseAsync(token)
            : (_record.Folder!, _record.Target is null ? await Cursor.TryOpenCutAsync(Position, token) : null);
        if (cut is null)
        {
            // The chosen cut has gone since the load began. A later full backup replaces the rows that were loaded.
            BackupFile full = await Cursor.OpenFullAsync(_record.Target ?? Position, token);
            await SaveAsync(_record with { Target = full.Head.Log!.Position }, token);
            await ApplyAsync(full, token);
            return;
        }
        var loading = new ClusterRestore(client, cut) { Filler = await restore.MakeFillerAsync(token) };
        try
        {
            cut.ReportTo((done, all) => events.NoteProgress(RestoreProgress.Checking, done, all));
            if (_record.Cut is null)
            {
                long baseVersion = await loading.PrepareAsync(token);
                await SaveAsync(_record with { Folder = folder, Place = place.Describe(folder), Cut = cut.Head.Id, BaseVersion = baseVersion, Problem = null }, token);
            }
            long rows = await loading.FillAsync(_record.BaseVersion, (done, all) =>
            {
                EndCheck();
                events.NoteProgress(RestoreProgress.Loading, done, Math.Max(1, all));
            }, token);
            await SaveAsync(_record with { Moment = cut.Head.Moment, IsComplete = cut.Head.Log!.IsSealed, Problem = null }, token);
            events.Inform($"The standby has loaded {rows} rows, and now follows {_record.Place}");
        }
        finally
        {
            EndCheck();
            events.NoteProgress(RestoreProgress.Loading, 0, 0);
        }

        void EndCheck()
        {
            cut.ReportTo(null);
            events.NoteProgress(RestoreProgress.Checking, 0, 0);
        }
    }

    private async Task<(string Folder, BackupFile Cut)> ChooseAsync(CancellationToken token) =>
        await FindLatestAsync(token) switch
        {
            { Backup.Head.Log.Successor: not null } => throw new BackupException("FileNotFound",
                $"a standby was promoted, and has no full backup in '{place.Describe("")}' yet"),
            { Backup.Head.Log: not null } found => found,
            _ => throw new BackupException("FileNotFound",
                $"'{place.Describe("")}' holds no continuous backup; set Backup:Continuous in the cluster to follow"),
        };

    // The source is not disposed, because the place is the caller's.
    private Task<(string Folder, BackupFile Backup)?> FindLatestAsync(CancellationToken token) =>
        new BackupSource(place, readKey()).ChooseLatestAsync(Time.GetUtcNow(), token);

    private async Task NoteCaughtUpAsync(CancellationToken token)
    {
        if (Time.GetElapsedTime(_advancedAt) >= OtherStorePeriod)
        {
            _advancedAt = Time.GetTimestamp();
            try
            {
                _otherStore = await FindLatestAsync(token) is { } latest && (latest.Folder != _record.Folder || latest.Backup.Head.Log is null)
                    ? $"'{latest.Backup.Path}' is newer than the archive that this standby follows; to follow it, begin with empty data directories"
                    : null;
            }
            catch (BackupException unreadable) when (unreadable.Code == "FileFailed")
            {
                // The folder of another store does not keep this standby from following its own.
                events.Warn(unreadable.Message);
            }
        }
        if (_record.CaughtUp is null || _record.Problem != _otherStore || Time.GetElapsedTime(_savedAt) >= CaughtUpPeriod)
            await SaveAsync(_record with { CaughtUp = Time.GetUtcNow(), Problem = _otherStore }, token);
    }

    /// <returns>False if the standby holds the last cut.</returns>
    private async Task<bool> TryApplyNextAsync(CancellationToken token)
    {
        BackupFile? file = await Cursor.FindNextAsync(_record.Cut!.Value, _record.Moment!.Value, token);
        if (file is null)
        {
            bool isHalfApplied = _record.Target is not null;
            return isHalfApplied ? throw Cursor.Hole(Position) : false;
        }

        // This standby's own promotion counts only as the very next file. A merged file must be applied first.
        LogStamp stamp = file.Head.Log!;
        bool isOtherPromotion = stamp.Successor is not null && stamp.Successor != _record.Store;
        bool isOwnPromotion = stamp.Successor == _record.Store && stamp.Position == Position + 1;
        if (isOtherPromotion || isOwnPromotion) await EndAsync(file.Head, token);
        else await ApplyAsync(file, token);
        return true;
    }

    private async Task ApplyAsync(BackupFile file, CancellationToken token)
    {
        LogStamp stamp = file.Head.Log!;
        await BeginLoadsAsync(file.Head.HighestVersion, token);
        await SaveAsync(_record with { Target = Math.Max(_record.Target ?? 0, stamp.Position) }, token);
        try
        {
            await _loader!.LoadAsync(file);
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
        (_advancedAt, _otherStore) = (Time.GetTimestamp(), null);
        await SaveAsync(_record with
        {
            Cut = file.Head.Id,
            Moment = file.Head.Moment,
            IsComplete = stamp.IsSealed,
            Target = _record.Target > stamp.Position ? _record.Target : null,
            CaughtUp = await Cursor.IsLastAsync(stamp.Position, token) ? Time.GetUtcNow() : _record.CaughtUp,
            Problem = null,
        }, token);
    }

    private async Task BeginLoadsAsync(long highestVersion, CancellationToken token)
    {
        if (_loader?.BaseVersion >= highestVersion) return;
        await DisposeAsync();
        await SaveAsync(_record with { BaseVersion = SegmentLoader.NextBaseVersion(_record.BaseVersion, highestVersion, Time.GetUtcNow()) }, token);
        var loader = new SegmentLoader(client, _record.BaseVersion, token);
        try
        {
            await loader.BeginAsync();
        }
        catch
        {
            await loader.DisposeAsync();
            throw;
        }
        _loader = loader;
    }

    /// <summary>Takes the log's next position. From then on, the first cluster cannot extend it.</summary>
    private async Task PromoteAsync(BackupWish? wish, CancellationToken token)
    {
        if (_loggedWish != wish?.Id) events.Inform($"The promotion was requested by {wish?.Caller ?? "an unknown caller"}");
        _loggedWish = wish?.Id;
        if (_record.Moment is null && !(faults.Has(FaultPoint.PromotedBeforeLoad) && _record.Cut is not null))
            throw new BackupException("Refused", StandbyControl.NotLoaded);
        _record = _record with { Moment = _record.Moment ?? Time.GetUtcNow() };
        if (wish is not { ChoosesHistory: true }) await RequireOneHistoryAsync(isFinal: true, token);
        await Cursor.Log.RequireConditionalWritesAsync(inParts: false, token);
        for (int claims = 0; ; claims++)
        {
            await ApplyAllAsync(token);
            if (_record.IsPromoted) return;

            BackupHead last = await Cursor.ReadLastAsync(token);
            if (last.Log!.Successor is not null) await EndAsync(last, token);
            if (_record.IsPromoted) return;

            if (claims == MaxClaims)
            {
                throw new BackupException("Refused",
                    "the first cluster keeps extending the archive; demote it or stop it, and try again");
            }
            // The first promotion is refused. If the operator asks again, that accepts the loss.
            bool lacksLastWrites = last.Log.IsSealed && !_record.IsComplete;
            bool wasWarned = _record.Refusal == LacksLastWrites;
            if (lacksLastWrites && !wasWarned) throw new BackupException("Refused", LacksLastWrites);

            // The next round finds either this claim, or the segment that has taken its position.
            await TryClaimAfterAsync(last, token);
        }
    }

    /// <summary>Applies the files up to the log's end, or up to its first hole.</summary>
    private async Task ApplyAllAsync(CancellationToken token)
    {
        Cursor.AllowListing();
        await Cursor.Log.ListFromAsync(Position, token);
        try
        {
            while (!_record.IsPromoted && await TryApplyNextAsync(token)) continue;
        }
        catch (BackupException hole) when (hole.Code == LogCursor.HoleCode && _record.Target is null)
        {
            // The files after a hole are of no use. The standby serves the cut that it has.
        }
    }

    private async Task TryClaimAfterAsync(BackupHead last, CancellationToken token)
    {
        long position = last.Log!.Position;
        BackupHead next = SegmentShipper.NextHead(client, last, position + 1, last.Moment, TimeSpan.Zero);
        BackupHead claim = next with { Log = next.Log! with { Successor = _record.Store } };
        await Cursor.Log.TryAddAsync(
            LogFileKind.Second, position, claim, AsyncEnumerable.Empty<BackupRow>(), onWritten: null, token);
    }

    /// <summary>Makes the standby serve, because the log ends with its promotion.</summary>
    private async Task EndAsync(BackupHead claim, CancellationToken token)
    {
        if (claim.Log!.Successor != _record.Store)
            throw new BackupException("Refused", "another standby was promoted; to follow it, begin with empty data directories");
        if (_record.Target is not null) throw Cursor.Hole(Position);
        await Cursor.Log.AddMarkerAsync(_record.Store, token);
        await BackupRecords.Lineage.WriteAsync(client, new() { Origin = await Followed.RecordAsync(claim, Seeds, token) }, token);
        await DisposeAsync();
        await BeginLoadsAsync(claim.HighestVersion, token);
        await DisposeAsync();
        if (!faults.Has(FaultPoint.PromotionFreesLocks))
            await RestoreEnd.Record(new StoreTransaction(client)).CommitAsync(token);
        // No load has the last base version, so it is the standby's end version.
        var ended = new RestoreRecord(_record.Cut, RestoredVersions.BaseVersionOf(_record.BaseVersion), HasEnded: true);
        await SaveAsync(_record with { IsPromoted = true, Problem = null, Refusal = null }, token, write => BackupRecords.Schedule.Put(
            BackupRecords.Restore.Put(write, ended), new ScheduleRecord(_record.Store)));
        events.Inform($"The standby is promoted, and serves the store as of {_record.Moment!.Value.UtcDateTime:s}Z");
    }
}
