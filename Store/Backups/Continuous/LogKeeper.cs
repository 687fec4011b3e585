using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// The work on a log that goes on beside the shipping: checks, merges, and full backups of the store. None of it delays a
/// segment. Its methods must not overlap.
/// </summary>
internal sealed class LogKeeper : IAsyncDisposable
{
    private const string FullWork = "backup";

    /// <summary>After so many failed checks in a row, a restore would probably fail too.</summary>
    private const int MostFailedChecks = 3;

    private readonly SegmentLog _log;
    private readonly LogSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILogEvents _events;
    private readonly LogChecker _checker;
    private readonly LogMerger _merger;
    private readonly SpanWatch _span;
    private readonly CancellationTokenSource _ending = new();
    private readonly Lock _lock = new();
    private Task _checking = Task.CompletedTask, _mergingChanges = Task.CompletedTask, _mergingFull = Task.CompletedTask;
    private Task _takingFull = Task.CompletedTask;
    private CancellationTokenSource _checks = new();
    private int _failedChecks;
    private long? _roundAt;
    private long _fullEndedAt;
    private LogStatus _status;

    // Saves a search of the index in each second. Every round of checks resets it.
    private volatile bool _hasVerifiedFull;

    /// <param name="status">What the last silo knew.</param>
    public LogKeeper(SegmentLog log, LogSettings settings, TimeProvider time, ILogEvents events, LogStatus status)
    {
        (_log, _settings, _time, _events, _status) = (log, settings, time, events, status);
        _checker = new LogChecker(log, settings, time, status.Excluded, Warn);
        (_merger, _span) = (new LogMerger(log, settings, time), new SpanWatch(log, settings));
    }

    public LogStatus Status
    {
        get
        {
            (bool isWhole, bool isVerified) = (_log.Index.IsWhole, HasVerifiedFull());
            lock (_lock)
            {
                return _status with
                {
                    AwaitsFull = !(isWhole && isVerified),
                    Break = isWhole ? null : _status.Break,
                    Verified = _log.Verified,
                };
            }
        }
    }

    /// <summary>Whether the latest cut builds only on full backups that nobody has read back yet.</summary>
    public bool AwaitsVerification => _log.Index.IsWhole && !HasVerifiedFull();

    /// <summary>Why the last full backup of the store has failed; null if it has not.</summary>
    public Exception? FullFailure { get; private set; }

    /// <summary>Whether no full backup of the store is under way, and none has failed just now.</summary>
    public bool MayTakeFull => _takingFull.IsCompleted && (FullFailure is null || _time.GetElapsedTime(_fullEndedAt) >= _settings.KeeperPause);

    /// <summary>Begins the work that is due and not still under way.</summary>
    public void Continue()
    {
        if (!_time.IsDue(_roundAt, _settings.KeeperPause)) return;
        _roundAt = _time.GetTimestamp();
        if (_checking.IsCompleted)
        {
            // Only what was read back is merged.
            if (_checker.Checked is { } upTo)
            {
                if (_mergingChanges.IsCompleted) _mergingChanges = TryAsync(token => _merger.MergeChangesAsync(upTo, token), _ending.Token);
                if (_mergingFull.IsCompleted) _mergingFull = TryAsync(token => _merger.MergeFullAsync(upTo, token), _ending.Token);
            }
            _checking = TryAsync(CheckAsync, _checks.Token);
        }
    }

    /// <summary>Checks the way to the last cut. No cluster serves meanwhile, so it interrupts a regular check.</summary>
    public async Task CheckNowAsync(Func<ValueTask> onProgress, CancellationToken token)
    {
        _checks.Cancel();
        await _checking;
        _checks.Dispose();
        _checks = new();
        await _checker.CheckLatestAsync(onProgress, token);
    }

    /// <summary>Begins to write all rows of a cut, which it then disposes.</summary>
    /// <param name="anchorAsync">
    /// Anchors the store's folder. It runs before the backup is read back, so a volume that is unmounted meanwhile
    /// either fails the backup or is reported as missing. If the anchoring fails, the backup fails too.
    /// </param>
    public void TakeFull(ShippedCut shipped, Func<CancellationToken, Task> anchorAsync) =>
        _takingFull = TakeFullAsync(shipped, anchorAsync, _ending.Token);

    public async ValueTask DisposeAsync()
    {
        _ending.Cancel();
        _checks.Cancel();
        await Tasks.AwaitAllAsync([_checking, _mergingChanges, _mergingFull, _takingFull]);
        _ending.Dispose();
        _checks.Dispose();
    }

    private bool HasVerifiedFull()
    {
        (LogIndex index, long full) = (_log.Index, _log.Verified.Full);
        return _hasVerifiedFull = index.IsWhole && (_hasVerifiedFull
            || _settings.Faults.Has(FaultPoint.UnverifiedFileTrusted)
            || (index.EndingAt(full) is [.., { Kind: LogFileKind.Full }]
                && index.FindWay(index.Tip, full) is not null));
    }

    private async Task CheckAsync(CancellationToken token)
    {
        _hasVerifiedFull = false;
        try
        {
            string? warning = _status.Warning;
            await _checker.CheckAsync(token);
            (LogStatus described, string? finding) = await _span.DescribeAsync(_status, _checker.Checked, token);
            // The checker's own warning names the file.
            if (finding is not null && _status.Warning == warning) Warn(finding);
            else if (finding is not null) _events.Warn(finding);
            described = described with { Excluded = _checker.Excluded };
            lock (_lock)
            {
                // The first full backup may have ended meanwhile.
                if (described is { First: null, Break: null }) described = described with { First = _status.First, EveryCutFrom = _status.EveryCutFrom };
                (_status, _failedChecks) = (described with { Warning = _status.Warning }, 0);
            }
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            lock (_lock) _status = ++_failedChecks < MostFailedChecks ? _status : _status with { CheckFailure = failure.Message };
            throw;
        }
    }

    private async Task TakeFullAsync(
        ShippedCut shipped, Func<CancellationToken, Task> anchorAsync, CancellationToken token)
    {
        await using ClusterCut cut = shipped.Cut;
        try
        {
            var pace = new WorkPace(_time, token);
            long total = cut.Groups.Sum(group => group.Summary.Changes.KeyValueBytes);
            await _log.AddVerifiedAsync(LogFileKind.Full, shipped.Head.Log!.Position, LogMerger.Merged(shipped.Head),
                SegmentShipper.Filter(cut.Image.ReadAsync(token)), done =>
                {
                    _events.NoteProgress(FullWork, done, Math.Max(1, total));
                    return pace.RestIfDueAsync();
                }, token, onStored: () => anchorAsync(token));
            lock (_lock)
            {
                DateTimeOffset? everyCut = _status.Break is null ? _status.EveryCutFrom : null;
                _status = _status with { First = _status.First ?? shipped.Head.Moment, EveryCutFrom = everyCut ?? shipped.Head.Moment };
            }
            _events.Inform($"Wrote and verified a full backup in {_log}");
            FullFailure = null;
        }
#pragma warning disable CA1031 // The shipper reports the failure, and takes another full backup.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            (FullFailure, _fullEndedAt) = (failure, _time.GetTimestamp());
            if (!token.IsCancellationRequested) Warn($"a full backup has failed: {failure.Message}");
        }
        finally
        {
            _events.NoteProgress(FullWork, 0, 0);
        }
    }

    private async Task TryAsync(Func<CancellationToken, Task> work, CancellationToken token)
    {
        try
        {
            await work(token);
        }
#pragma warning disable CA1031 // The next round does the work of one that has failed.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (!token.IsCancellationRequested) Warn($"checking, merging or removing files has failed: {failure.Message}");
        }
    }

    private void Warn(string what)
    {
        lock (_lock)
        {
            if (_status.Warning?.EndsWith(what, StringComparison.Ordinal) == true) return;
            _status = _status with { Warning = $"{_time.GetUtcNow().UtcDateTime:s}Z: {what}" };
        }
        _events.Warn(what);
    }
}
