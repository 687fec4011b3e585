using System.Diagnostics.Metrics;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>What this silo last read of the store's backups, for probes and metrics. Thread-safe.</summary>
internal sealed class BackupHealth : IBackupWatch, IDisposable
{
    /// <summary>
    /// A backup may be this late, beyond twice its period and duration, before that counts as a problem.
    /// </summary>
    private static readonly TimeSpan Allowance = TimeSpan.FromMinutes(5);

    /// <summary>A continuous backup, or a standby, may be this far behind, beyond two periods.</summary>
    private static readonly TimeSpan MostBehind = TimeSpan.FromSeconds(30);

    private readonly BackupSettings _settings;
    private readonly Meter _meter = new(StoreTelemetry.Name);
    private readonly ObservedAge _good = new(TimeProvider.System);
    private readonly ObservedAge _caughtUp = new(TimeProvider.System);
    private readonly DateTimeOffset _started = TimeProvider.System.GetUtcNow();
    private volatile ScheduleRecord? _record;
    private volatile ServingState? _state;

    public BackupHealth(BackupSettings settings)
    {
        _settings = settings;
        if (settings.Follow is not null)
        {
            _meter.CreateObservableGauge("raft.standby_behind_seconds", () => IsStandby ? _caughtUp.Age.TotalSeconds : 0, "s",
                "The time since a standby last held all that its destination had.");
        }
        if (settings.To is null) return;
        if (settings.Continuous is not null)
        {
            _meter.CreateObservableGauge("raft.backup_at_risk_seconds", () => AtRisk.TotalSeconds, "s",
                "How many seconds of writes a loss of all disks would cost.");
        }
        _meter.CreateObservableGauge("raft.backup_age_seconds", () => Age.TotalSeconds, "s",
            "The age of the last good scheduled backup, or of the silo while there is none.");
        _meter.CreateObservableGauge("raft.backup_failed_attempts", () => _record?.Failure is { } failure
            ? new Measurement<long>(failure.Attempts, new KeyValuePair<string, object?>("code", failure.Code))
            : new Measurement<long>(0), "{attempt}", "How many scheduled backups in a row have failed.");
    }

    /// <summary>The age of the last good backup, as a sentence.</summary>
    public string Summary => IsStandby ? StandbySummary
        : _settings.To is null ? "no backups are scheduled"
        : _record is not { } record ? "this silo has not read the state of the backups yet"
        : record.Good is null ? "this cluster has made no good backup yet"
        : _settings.Continuous is not null ? $"{(long)AtRisk.TotalSeconds} s of writes are at risk"
        : $"the last good backup is {(long)Age.TotalSeconds} s old";

    public bool IsScheduled => _settings.To is not null;

    public KeyValue.IKeyValueStore? Store { get; set; }

    public string? Problem => IsStandby ? StandbyProblem
        : _state?.Retirement is { } retired ? retired.Reason
        : _settings.To is null ? null
        : _state?.LineageProblem is { } lineage ? lineage
        : _settings.Continuous is not null && _record is { Log.Problem: { } unrestorable } failing
            ? unrestorable + (failing.Failure is { } last ? $"; the last attempt has failed: {last.Message}" : "")
        : _settings.Continuous is { } log ? AtRisk > MostBehind + (2 * log.Every) ? $"{Summary}{Cause}" : null
        : _record?.Failure is { } failure ? $"{Summary}, and the last attempt has failed: {failure.Message}"
        : Age > (2 * (_settings.Every + (_record?.Good?.Took ?? TimeSpan.Zero))) + Allowance
            ? $"{Summary}, although one is due every {(long)_settings.Every.TotalSeconds} s"
            : null;

    /// <summary>
    /// Counts from this silo's start while there is no good backup, so that an alert on it still fires.
    /// </summary>
    private TimeSpan Age => _good.Age;

    private TimeSpan AtRisk => IsStandby || _record is { Log.IsComplete: true } ? TimeSpan.Zero
        : _record?.Log?.Break is { } broken && TimeProvider.System.GetUtcNow() - (broken.Last ?? _started) is var lost && lost > Age ? lost
        : Age;

    private string Cause => _record?.Failure is { } failure ? $": {failure.Message}"
        : _record is { Log.AwaitsFull: true } ? ", until a full backup is complete"
        : "";

    private StandbyRecord? Standby => _state?.Standby;

    private bool IsStandby => _settings.Follow is not null && Standby is not { IsPromoted: true };

    private string StandbySummary => Standby?.Moment is { } moment
        ? $"this standby holds the store as of {moment.UtcDateTime:s}Z, and is {(long)_caughtUp.Age.TotalSeconds} s behind its destination"
        : "this standby has not loaded its first backup yet";

    private string? StandbyProblem => Standby?.Problem is { } problem ? $"{StandbySummary}: {problem}"
        : Standby?.Moment is null || _caughtUp.Age > MostBehind ? StandbySummary
        : null;

    public void Note(ServingState state)
    {
        if (state.Standby is { } standby) _caughtUp.Note(standby.CaughtUp, TimeSpan.Zero);
        _state = state;
    }

    public ScheduleRecord? Note(ScheduleRecord? record)
    {
        _good.Note(record?.Good?.Moment, record?.Good?.Took ?? TimeSpan.Zero);
        return _record = record;
    }

    public void Dispose() => _meter.Dispose();
}
