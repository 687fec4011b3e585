using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// One silo's part in the continuous backup of a store. The silo that the <see cref="ScheduleRecord"/> names ships, and renews
/// that record whenever it makes progress. Another takes over if the record stands still. That only saves work: two
/// shippers at once do no harm. Calls must not overlap.
/// </summary>
/// <param name="client">Must reach the store although the silo has closed it.</param>
internal sealed class ContinuousBackup(
    KvClient client, IBackupPlace place, Func<BackupKey?> readKey, LogSettings settings, string silo, ILogEvents events,
    string seeds = "") : IAsyncDisposable
{
    /// <summary>A new shipper would begin the full backup that the log lacks again, so a short stall must not cause that.</summary>
    private const int PatienceForFull = 12;

    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(500);

    private readonly IdleClaim _idle = new(settings, client.Time);
    private ShippingTurn? _turn;
    private (DateTimeOffset? Attempted, long Since)? _seen;
    private bool _hasFailed;
    private long _renewedAt;

    /// <summary>The record as it was last read or written.</summary>
    public ScheduleRecord? Record { get; private set; }

    /// <summary>Set once this silo knows that the store must not serve.</summary>
    public RetirementRecord? Retirement { get; private set; }

    public OwnFolder Folder { get; } = new(client, place, readKey, seeds, settings.Faults);

    /// <summary>Whether grains may still save their states, so that a demoted store is not sealed yet.</summary>
    public bool HasGrains { get; set; }

    /// <summary>Whether a stop waits for the next cuts, which then do not wait for their time.</summary>
    public bool IsUrgent { get; set; }

    /// <summary>A number that changes with every write to this silo's replicas.</summary>
    public Func<long> CountActivity { get; init; } = () => 0;

    private TimeProvider Time => client.Time;

    /// <summary>For a silo that starts: asks the store and the destination whether the store is retired.</summary>
    public async Task LookForRetirementAsync(CancellationToken token)
    {
        await ReadAsync(Consistency.Linearizable, token);
        if (Retirement is null && Record is { Log: not null }
            && await SegmentShipper.IsReplacedAsync(new SegmentLog(place, StoredBackup.FolderOf(Record.Store), readKey), token))
            await RetireAsync(token);
    }

    /// <summary>Does what is due; call it about once a second. A failure to ship goes into the record.</summary>
    /// <exception cref="KeyValueException">The record cannot be read or written.</exception>
    public async Task StepAsync(CancellationToken token)
    {
        // A stale read wakes no idle group.
        await ReadAsync(Consistency.Stale, token);
        if (_turn is null && !await TryTakeOverAsync(token)) return;
        // The calls come a little sooner or later than each second.
        bool isEarly = Retirement is null && !_hasFailed && !IsUrgent
            && _turn!.BeganAt is { } last && Time.GetElapsedTime(last) < settings.Every - Jitter;
        Func<ScheduleRecord, ScheduleRecord>? outcome;
        try
        {
            // A promotion must be noticed soon, however rare the cuts are.
            if (isEarly) await _turn!.Shipper.CatchUpAsync(() => default, token);
            if (isEarly && _turn!.Shipper is { IsReplaced: false, IsForeign: false }) return;
            outcome = await ShipAsync(_turn!, token);
            _hasFailed = false;
            if (outcome is not null && _idle.TrySkipRenewal(Record!, outcome(Record!))) return;
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            // This is no progress, so another silo will try. It may reach the destination.
            outcome = record => record with { Failure = BackupFailure.Of(failure, (record.Failure?.Attempts ?? 0) + 1) };
            _hasFailed = true;
        }
        if (outcome is null || !await TryChangeAsync(outcome, token)) await DisposeAsync();
    }

    /// <summary>Ends this silo's shipping.</summary>
    public async ValueTask DisposeAsync()
    {
        ShippingTurn? ended = _turn;
        (_turn, _seen) = (null, null);
        if (ended is not null) await ended.Keeper.DisposeAsync();
    }

    private async Task ReadAsync(Consistency consistency, CancellationToken token)
    {
        if (Retirement is not { IsReplaced: true })
            Retirement = (await BackupRecords.Retirement.ReadAsync(client, consistency, token)).Record ?? Retirement;
        if (_turn is null) Record = (await BackupRecords.Schedule.ReadAsync(client, consistency, token)).Record;
        else if (Record!.IsIdle && (await BackupRecords.Schedule.ReadAsync(client, consistency, token)).Record is not { IsIdle: true }) _idle.Wake();
    }

    private Task RetireAsync(CancellationToken token) =>
        BackupRecords.Retirement.WriteAsync(client, Retirement = new RetirementRecord(IsReplaced: true), token);

    private async Task<bool> TryTakeOverAsync(CancellationToken token)
    {
        // A stop waits for the next cuts, so the shipper must record them.
        if (IsUrgent && Record is { IsIdle: true })
        {
            Record = await BackupRecords.Schedule.ChangeAsync(client,
                idle => idle is { IsIdle: true } ? Renewed(idle) with { Log = idle.Log! with { IsIdle = false } } : idle ?? Record, token);
        }
        if (_seen is not { } seen || seen.Attempted != Record?.Attempted) _seen = seen = (Record?.Attempted, Time.GetTimestamp());
        // A silo that has just failed lets the others try first.
        TimeSpan patience = (IsUrgent ? settings.TakeOverAfter / 2 : settings.Every + settings.TakeOverAfter) * (_hasFailed ? 2 : 1)
            * (Record is { Log.AwaitsFull: true, Failure: null } ? PatienceForFull : 1);
        bool isFree = Record?.Log is null || Record.Writer == silo;
        TimeSpan late = Time.GetElapsedTime(seen.Since);
        if (Record is { IsIdle: true }) late = _idle.NoteEntries(CountActivity(), late);
        if (!isFree && (late < patience || settings.Faults.Has(FaultPoint.ShipperNeverReplaced))) return false;

        (ScheduleRecord? record, ReadOnlyMemory<byte>? stored) = await BackupRecords.Schedule.ReadAsync(client, token);
        if (record?.Attempted != seen.Attempted) return false;
        record ??= new ScheduleRecord(BackupRecords.NewId(client));
        string folder = StoredBackup.FolderOf(record.Store);
        LogStatus status = record.Log is { } known && record.Place == place.Describe(folder) ? known with { IsIdle = false } : new();
        record = record with { Writer = silo, Place = place.Describe(folder), Attempted = Time.GetUtcNow(), Log = status, Chains = null };
        if (!await BackupRecords.Schedule.TryWriteAsync(client, stored, record, token)) return false;
        var log = new SegmentLog(place, folder, readKey)
        {
            MaxRequestBytes = settings.MaxRequestBytes,
            Verified = status.Verified ?? VerifiedFiles.None,
        };
        (Record, _turn) = (record, new ShippingTurn(record.Store, log,
            new SegmentShipper(client, log, record.Store, Folder, settings, events), new LogKeeper(log, settings, Time, events, record.Log)));
        _idle.Wake();
        events.Inform($"This silo ships the store's changes to {log}");
        return true;
    }

    /// <returns>What the outcome changes in the record; null if this turn no longer knows the log.</returns>
    private async Task<Func<ScheduleRecord, ScheduleRecord>?> ShipAsync(ShippingTurn turn, CancellationToken token)
    {
        long began = _renewedAt = Time.GetTimestamp();
        // Reading is progress only at first. A silo that can read but not write must lose its turn.
        Func<ValueTask> onRead = turn.BeganAt is null ? () => RenewIfDueAsync(token) : () => default;
        turn.BeganAt = began;
        // Once a backup is there, a missing place is a volume that is not mounted.
        if (!turn.IsPrepared && Record!.Good is null) await PrepareAsync(turn, mayCreate: true, token);
        bool isMissing = await IsFolderMissingAsync(turn.Store, token);
        if (isMissing != (turn.IsMissing ??= isMissing)) return null;
        if (!turn.Shipper.IsReplaced) await turn.Shipper.CatchUpAsync(onRead, token);
        if (turn.Shipper is { IsForeign: true, IsReplaced: false })
        {
            await Folder.BranchAsync(turn.Store, token);
            return null;
        }
        if (turn.Shipper.IsReplaced && !turn.HasRetired) await RetireAsync(token);
        turn.HasRetired = turn.Shipper.IsReplaced;
        if (Retirement is { } retired && (retired.IsReplaced || !HasGrains)) await turn.Shipper.SealAsync(token);
        if (Retirement is { IsReplaced: true }) return record => Renewed(record) with { Failure = null };

        Guid? wish = (await BackupRecords.Wish.ReadAsync(client, Consistency.Stale, token)).Record?.Id;
        bool takesFull = turn.Keeper.MayTakeFull && (!turn.Log.Index.IsWhole || (wish ?? Record!.Served) != Record!.Served);
        if (await turn.Shipper.ShipAsync(takesFull, () => RenewIfDueAsync(token), token) is not { } shipped) return record => record;
        TimeSpan took = Time.GetElapsedTime(began);
        if (shipped.IsForFull && turn.Keeper.MayTakeFull)
            turn.Keeper.TakeFull(shipped, ending => AnchorAsync(turn.Store, ending));
        else await shipped.Cut.DisposeAsync();
        // Preparing would abort the upload of a silo that is only slow, so it waits until this silo has shown that it is faster.
        if (!turn.IsPrepared && !shipped.IsForFull && turn.Keeper.MayTakeFull) await PrepareAsync(turn, mayCreate: false, token);
        // A planned switch relies on the word that the log is complete. That check would interrupt a verification.
        if (turn.Shipper.IsComplete && !Record!.Log!.IsComplete && !turn.Keeper.AwaitsVerification)
            await turn.Keeper.CheckNowAsync(() => RenewIfDueAsync(token), token);
        turn.Keeper.Continue();

        if (IsUrgent || Retirement is not null) _idle.Wake();
        LogStatus status = turn.Keeper.Status with { IsIdle = _idle.NoteCut(shipped) };
        return record => Renewed(record) with
        {
            Log = status with { IsComplete = turn.Shipper.IsComplete && !status.AwaitsFull && !isMissing },
            Served = shipped.IsForFull ? wish ?? record.Served : record.Served,
            Good = status.AwaitsFull || isMissing ? record.Good
                : new GoodBackup(shipped.Head.Id, shipped.Cut.Moment, false, shipped.Rows, shipped.Bytes, took),
            Failure = status.AwaitsFull && turn.Keeper.FullFailure is { } failure
                ? BackupFailure.Of(failure, (record.Failure?.Attempts ?? 0) + 1)
                : null,
        };
    }

    /// <summary>Looks for the folder, and anchors it. A store that was replaced leaves its folder alone.</summary>
    private Task<bool> IsFolderMissingAsync(Guid store, CancellationToken token) =>
        Retirement is { IsReplaced: true } ? Task.FromResult(false) : Folder.IsMissingAsync(store, token);

    /// <summary>
    /// Anchors the folder of a full backup, unless the store got another identity or destination while that backup
    /// was written.
    /// </summary>
    private async Task AnchorAsync(Guid store, CancellationToken token)
    {
        ScheduleRecord? current = (await BackupRecords.Schedule.ReadAsync(client, token)).Record;
        if (current?.Place == place.Describe(StoredBackup.FolderOf(store))) await IsFolderMissingAsync(store, token);
    }

    private async Task PrepareAsync(ShippingTurn turn, bool mayCreate, CancellationToken token)
    {
        await place.PrepareAsync(turn.Log.Folder, mayCreate, token);
        turn.IsPrepared = true;
    }

    private ScheduleRecord Renewed(ScheduleRecord record) => record with { Attempted = Time.GetUtcNow() };

    /// <summary>Shows that a long segment makes progress. If another silo has taken over, the faster one gets the position.</summary>
    private async ValueTask RenewIfDueAsync(CancellationToken token)
    {
        if (Time.GetElapsedTime(_renewedAt) < settings.Every) return;
        await TryChangeAsync(Renewed, token);
        _renewedAt = Time.GetTimestamp();
    }

    /// <returns>False if the record names another silo.</returns>
    private async Task<bool> TryChangeAsync(Func<ScheduleRecord, ScheduleRecord> change, CancellationToken token)
    {
        while (true)
        {
            (Record, ReadOnlyMemory<byte>? stored) = await BackupRecords.Schedule.ReadAsync(client, token);
            if (Record is not { Log: not null } || Record.Writer != silo || Record.Store != _turn!.Store) return false;
            ScheduleRecord changed = change(Record);
            if (!await BackupRecords.Schedule.TryWriteAsync(client, stored, changed, token)) continue;
            Record = changed;
            return true;
        }
    }

    /// <summary>The time in which this silo ships.</summary>
    private sealed record ShippingTurn(Guid Store, SegmentLog Log, SegmentShipper Shipper, LogKeeper Keeper)
    {
        /// <summary>When the last cut began.</summary>
        public long? BeganAt { get; set; }

        public bool IsPrepared { get; set; }

        public bool? IsMissing { get; set; }

        public bool HasRetired { get; set; }
    }
}
