using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// The work on a log that goes on beside the shipping: checks, merges, and full backups of the store. None of it delays a
/// segment. Its methods must not overlap.
/// </summary>
internal sealed class LogKeeper : IAsyncDisposable
{
    private const string FullWork = "backup";

    private readonly SegmentLog _log;
    private readonly LogSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILogEvents _events;
    private readonly LogChecker _checker;
    private readonly LogMerger _merger;
    private readonly CancellationTokenSource _ending = new();
    private readonly Lock _lock = new();
    private Task _checking = Task.CompletedTask, _mergingChanges = Task.CompletedTask, _mergingFull = Task.CompletedTask;
    private Task _takingFull = Task.CompletedTask;
    private long? _roundAt;
    private long _fullEndedAt;
    private LogStatus _status;

    /// <param name="status">What the last silo knew.</param>
    public LogKeeper(SegmentLog log, LogSettings settings, TimeProvider time, ILogEvents events, LogStatus status)
    {
        (_log, _settings, _time, _events, _status) = (log, settings, time, events, status);
        (_checker, _merger) = (new LogChecker(log, settings, time), new LogMerger(log, settings, time));
    }

    public LogStatus Status
    {
        get
        {
            lock (_lock) return _status with { AwaitsFull = !_log.Index.IsWhole };
        }
    }

    /// <summary>Why the last full backup of the store has failed; null if it has not.</summary>
    public Exception? FullFailure { get; private set; }

    /// <summary>Whether no full backup of the store is under way, and none has failed just now.</summary>
    public bool MayTakeFull => _takingFull.IsCompleted && (FullFailure is null || _time.GetElapsedTime(_fullEndedAt) >= _settings.KeeperPause);

    /// <summary>Begins the work that is due and not still under way.</summary>
    public void Continue()
    {
        if (_roundAt is { } last && _time.GetElapsedTime(last) < _settings.KeeperPause) return;
        _roundAt = _time.GetTimestamp();
        if (_checking.IsCompleted)
        {
            // Only what was read back is merged.
            if (_checker.Checked is { } upTo)
            {
                if (_mergingChanges.IsCompleted) _mergingChanges = TryAsync(token => _merger.MergeChangesAsync(upTo, token));
                if (_mergingFull.IsCompleted) _mergingFull = TryAsync(token => _merger.MergeFullAsync(upTo, token));
            }
            _checking = TryAsync(token => CheckAsync(lists: false, token));
        }
    }

    /// <summary>Lists the log, and reads back what has not been read back yet.</summary>
    public async Task CheckNowAsync(CancellationToken token)
    {
        await _checking;
        await CheckAsync(lists: true, token);
    }

    /// <summary>Begins to write all rows of a cut, which it then disposes.</summary>
    public void TakeFull(ShippedCut shipped) => _takingFull = TakeFullAsync(shipped, _ending.Token);

    public async ValueTask DisposeAsync()
    {
        _ending.Cancel();
        await Tasks.AwaitAllAsync([_checking, _mergingChanges, _mergingFull, _takingFull]);
        _ending.Dispose();
    }

    private async Task CheckAsync(bool lists, CancellationToken token)
    {
        if (await _checker.CheckAsync(lists, token) is { } finding) Warn(finding);
        LogStatus described = await _checker.DescribeAsync(new LogStatus(), token);
        lock (_lock) _status = described with { Warning = _status.Warning };
    }

    private async Task TakeFullAsync(ShippedCut shipped, CancellationToken token)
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
                }, token);
            lock (_lock)
                _status = _status with { First = _status.First ?? shipped.Head.Moment, EveryCutFrom = _status.EveryCutFrom ?? shipped.Head.Moment };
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

    private async Task TryAsync(Func<CancellationToken, Task> work)
    {
        try
        {
            await work(_ending.Token);
        }
#pragma warning disable CA1031 // The next round does the work of one that has failed.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (!_ending.IsCancellationRequested) Warn($"checking, merging or removing files has failed: {failure.Message}");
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
