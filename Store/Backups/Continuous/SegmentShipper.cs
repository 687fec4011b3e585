using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Takes a cut, and writes its changes as the next segment of the log. Any number of silos may do that at once, because only
/// one can take a position. Calls must not overlap.
/// </summary>
internal sealed class SegmentShipper(
    KvClient client, SegmentLog log, Guid store, OwnFolder folder, LogSettings settings, ILogEvents events)
{
    /// <summary>
    /// Replicas track the keys of rows that are not shipped too, such as those of the grain directory, until a segment is written.
    /// </summary>
    private const int MostUnshippedRows = 10_000;

    private ClusterCutter? _cutter;

    // The head of the last segment; null if there is none, or it cannot be read.
    private BackupHead? _tip;
    private long _tipSince;

    // Its position. The index may already know of a later segment from another writer.
    private long _position;
    private Guid? _restoredFrom;
    private bool _isSealed, _hasProbed;

    /// <summary>Whether a standby has taken the next position. Nothing is shipped then.</summary>
    public bool IsReplaced { get; private set; }

    /// <summary>Whether a copy of the store has written the last segment. Nothing may build on it.</summary>
    public bool IsForeign { get; private set; }

    /// <summary>Whether the destination has the last writes of a sealed store.</summary>
    public bool IsComplete => _tip is { Log.IsSealed: true };

    /// <summary>Whether a log ends with a promotion. The marker follows that segment, and is missing for a moment.</summary>
    public static async Task<bool> IsReplacedAsync(SegmentLog log, CancellationToken token)
    {
        if (await log.FindMarkerAsync(token)) return true;
        await log.ListRecentAsync(token);
        return await TryReadAsync(log, log.Index.Tip, token) is { Log.Successor: not null };
    }

    /// <summary>Finds out whether another writer has extended the log. It also shows that the destination answers.</summary>
    /// <param name="onProgress">Is called between the steps.</param>
    public async Task CatchUpAsync(Func<ValueTask> onProgress, CancellationToken token)
    {
        // The marker comes first, because a standby that runs as another user writes a last segment that this silo cannot read.
        IsReplaced |= await log.FindMarkerAsync(token);
        if (_cutter is not null && (IsReplaced || (log.Index.Tip == _position && await log.FindSegmentAsync(_position + 1, token) is null)))
            return;
        _cutter = null;
        if (!IsReplaced)
        {
            await onProgress();
            await log.ListRecentAsync(token);
            _position = log.Index.Tip;
            _tip = await TryReadAsync(log, _position, token);
            IsReplaced = _tip is { Log.Successor: not null };
        }
        if (!IsReplaced)
        {
            await onProgress();
            IsForeign |= _position >= 0 && await folder.IsForeignAsync(_tip, _position, token);
            if (!_hasProbed) await log.RequireConditionalWritesAsync(inParts: !settings.Faults.Has(FaultPoint.PartsNotProbed), token);
            _hasProbed = true;
            _restoredFrom = (await BackupRecords.Restore.ReadAsync(client, token)).Record?.Backup;
        }
        (_cutter, _tipSince) = (new ClusterCutter(client, _tip?.Log!.Marks ?? [], settings.Faults), client.Time.GetTimestamp());
    }

    /// <summary>Makes all groups refuse writes. The next cut shows whether they do.</summary>
    public async Task SealAsync(CancellationToken token)
    {
        if (_isSealed) return;
        await _cutter!.SealAsync(token);
        if (!IsReplaced) return;
        await using ClusterCut cut = await _cutter.CutAsync(marksAll: true, token);
        _isSealed = cut.IsSealed;
    }

    /// <summary>Ships one cut. Call <see cref="CatchUpAsync"/> first.</summary>
    /// <param name="forFull">Whether a full backup is to be made of the cut.</param>
    /// <param name="onProgress">Is called after each block of a segment.</param>
    /// <returns>Null if another writer has taken the position. The caller disposes the result.</returns>
    public async Task<ShippedCut?> ShipAsync(bool forFull, Func<ValueTask> onProgress, CancellationToken token)
    {
        forFull |= _tip is null;
        ClusterCut cut = await _cutter!.CutAsync(marksAll: forFull, token);
        ShippedCut? shipped = null;
        try
        {
            _isSealed = cut.IsSealed;
            if (forFull) await cut.KeepAsync(client, token);
            // A full backup makes the changes needless if the log is broken anyway.
            BackupHead? parent = forFull && _tip?.Log!.Marks is null ? null : _tip;
            return shipped = await WriteAsync(cut, parent, forFull, onProgress, token);
        }
        catch (SegmentTooLargeException large)
        {
            // A segment that builds on no cut breaks the log, so a full backup follows.
            events.Warn($"{large.Message}, and the server of {log} ignores If-None-Match for uploads in parts; "
                + "a full backup replaces them");
            return shipped = await WriteAsync(cut, parent: null, forFull, onProgress, token);
        }
        finally
        {
            if (shipped is null) await cut.DisposeAsync();
        }
    }

    /// <summary>The rows that a restore copies. Those of running processes change all the time, and would never be used.</summary>
    public static IAsyncEnumerable<BackupRow> Filter(IAsyncEnumerable<BackupRow> rows) =>
        BackupContent.Filter(rows).Where(row => row.Family != ColumnFamily.Default || ReservedKeyTable.IsRestored(row.Key.Span));

    /// <summary>The head of the segment after another one.</summary>
    /// <param name="parent">Null if the segment builds on no cut.</param>
    public static BackupHead NextHead(KvClient client, BackupHead? parent, long position, DateTimeOffset moment, TimeSpan passed)
    {
        // The clocks of two silos differ a little.
        bool hasJumped = parent?.Moment - moment > BackupTimeline.Tolerance;
        if (!hasJumped && moment <= parent?.Moment) moment = parent.Moment.AddMilliseconds(1);
        return new BackupHead(LogFile.NewId(position, client.NextRandom()), moment, parent?.HighestVersion ?? 0, parent?.Id ?? Guid.Empty, null)
        {
            Store = parent?.Store,
            RestoredFrom = parent?.RestoredFrom,
            Sections = [new BackupSection(default, 0)],
            Log = new LogStamp(
                position, (parent?.Log!.AgeMilliseconds ?? 0) + (long)passed.TotalMilliseconds, (parent?.Log!.Era ?? 0) + (hasJumped ? 1 : 0)),
        };
    }

    private static async Task<BackupHead?> TryReadAsync(SegmentLog log, long position, CancellationToken token)
    {
        try
        {
            return log.Index.EndingAt(position) is [var file, ..] ? (await log.OpenAsync(file, token)).Head : null;
        }
        catch (BackupException)
        {
            // The key has changed, or the file is damaged. A new full backup is the cure for both.
            return null;
        }
    }

    private static async IAsyncEnumerable<BackupRow> RestOf(IAsyncEnumerator<BackupRow> rows, bool hasRow)
    {
        for (; hasRow; hasRow = await rows.MoveNextAsync()) yield return rows.Current;
    }

    private async Task<ShippedCut?> WriteAsync(
        ClusterCut cut, BackupHead? parent, bool forFull, Func<ValueTask> onProgress, CancellationToken token)
    {
        long read = 0, position = _position + 1;
        await using IAsyncEnumerator<BackupRow> rows = Filter(parent is null
            ? AsyncEnumerable.Empty<BackupRow>()
            : cut.ReadChangesAsync(token).Where(_ => ++read > 0)).GetAsyncEnumerator(token);
        bool hasRow = await rows.MoveNextAsync();
        if (parent is not null && !hasRow && !forFull && read < MostUnshippedRows && cut.IsSealed == IsComplete
            && cut.Sections.All(section => section.PassedMilliseconds is not null))
        {
            _cutter!.Accept(cut, isWritten: false);
            await events.NoteShippedAsync(_tip!, cut);
            return new ShippedCut(cut, _tip!, Rows: 0, Bytes: 0, IsForFull: false);
        }
        BackupHead head = NextHead(client, _tip, position, cut.Moment, client.Time.GetElapsedTime(_tipSince));
        head = head with
        {
            HighestVersion = Math.Max(head.HighestVersion, cut.HighestVersion),
            Since = parent?.Id ?? Guid.Empty,
            Store = store,
            RestoredFrom = _restoredFrom,
            Sections = parent is null ? head.Sections : cut.Sections,
            Log = head.Log! with { Marks = cut.Marks, IsSealed = cut.IsSealed },
        };
        head = await folder.SignAsync(head, token);
        if (await log.TryAddAsync(LogFileKind.Second, position - 1, head, RestOf(rows, hasRow), _ => onProgress(), token) is not { } added)
            return null;
        log.Index.Add(added.File);
        if (parent is null) log.Index.Exclude(added.File);
        else log.Index.Admit(added.File);
        (_tip, _position, _tipSince) = (head, position, client.Time.GetTimestamp());
        _cutter!.Accept(cut, isWritten: true);
        await events.NoteShippedAsync(head, cut);
        return new ShippedCut(cut, head, added.Rows, added.File.File.Length, forFull);
    }
}

/// <summary>A cut whose changes the destination has.</summary>
/// <param name="Head">That of its segment, or of an earlier one with the same rows.</param>
internal sealed record ShippedCut(ClusterCut Cut, BackupHead Head, long Rows, long Bytes, bool IsForFull);
