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

    private readonly BackupSettings _settings;
    private readonly Meter _meter = new(StoreMetrics.Name);
    private readonly ObservedAge _good = new(TimeProvider.System);
    private volatile ScheduleRecord? _record;

    public BackupHealth(BackupSettings settings)
    {
        _settings = settings;
        if (settings.To is null) return;
        _meter.CreateObservableGauge("raft.backup_age_seconds", () => Age.TotalSeconds, "s",
            "The age of the last good scheduled backup, or of the silo while there is none.");
        _meter.CreateObservableGauge("raft.backup_failed_attempts", () => _record?.Failure is { } failure
            ? new Measurement<long>(failure.Attempts, new KeyValuePair<string, object?>("code", failure.Code))
            : new Measurement<long>(0), "{attempt}", "How many scheduled backups in a row have failed.");
    }

    /// <summary>The age of the last good backup, as a sentence.</summary>
    public string Summary => _settings.To is null ? "no backups are scheduled"
        : _record?.Good is null ? "there is no good backup yet"
        : $"the last good backup is {(long)Age.TotalSeconds} s old";

    public bool IsScheduled => _settings.To is not null;

    public string? Problem => _settings.To is null ? null
        : _record?.Failure is { } failure ? $"{Summary}, and the last attempt has failed: {failure.Message}"
        : Age > (2 * (_settings.Every + (_record?.Good?.Took ?? TimeSpan.Zero))) + Allowance
            ? $"{Summary}, although one is due every {(long)_settings.Every.TotalSeconds} s"
            : null;

    /// <summary>
    /// Counts from this silo's start while there is no good backup, so that an alert on it still fires.
    /// </summary>
    private TimeSpan Age => _good.Age;

    public ScheduleRecord? Note(ScheduleRecord? record)
    {
        _good.Note(record?.Good?.Moment, record?.Good?.Took ?? TimeSpan.Zero);
        return _record = record;
    }

    public void Dispose() => _meter.Dispose();
}
