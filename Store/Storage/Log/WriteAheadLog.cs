using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Writes a journal's batches to a log on a disk, with one write and one flush per batch. The log is a sequence of
/// segment files; see <see cref="LogFormat"/> for their format.
/// </summary>
internal sealed partial class WriteAheadLog : IBatchWriter
{
    private readonly IDisk _disk;
    private readonly NodeStorageOptions _options;
    private readonly ActivityGate _gate;
    private readonly SegmentSupply _supply;
    private readonly LogBuffer _batch;
    private readonly StoreId _store;

    // Only the journal's turn uses these.
    private readonly Dictionary<GroupId, GroupLog> _groups;
    private readonly List<LogSegment> _segments;
    private readonly List<LogSegment> _released = [];
    private LogSegment? _formationSegment;
    private byte[]? _formation;
    private ulong _nextSequence;
    private long _liveBytes;
    private bool _hasRequests;
    private bool _isFull;

    // Written by the turn, read from any thread.
    private long _publishedLogBytes;
    private long _publishedLiveBytes;

    public WriteAheadLog(
        IDisk disk, StoreId store, NodeStorageOptions options, RecoveredLog recovered, ActivityGate gate)
    {
        _disk = disk;
        _options = options;
        _gate = gate;
        _supply = new SegmentSupply(disk, store, options.SegmentBytes, gate);
        if (recovered.Prepared is not null) _supply.Adopt(recovered.Prepared);
        _store = store;
        _batch = new LogBuffer(LogFormat.Seed(store));
        _batch.Follow(recovered.LastPage);
        _groups = new(recovered.Groups);
        _segments = recovered.Segments;
        _nextSequence = recovered.NextSequence;
        _liveBytes = _groups.Values.Sum(group => group.LiveBytes);
        if (recovered.Formation is not null) TakeFormation(recovered.Formation, recovered.FormationSegment!);
        PublishSizes();
    }

    public string Description => _disk.Description;

    public long MaxWriteBytes => 1 << 30;

    public bool HasWork => WantsRemoval;

    /// <summary>Size of the log's files. May be read from any thread.</summary>
    public long LogBytes => Interlocked.Read(ref _publishedLogBytes) + _supply.DeletingBytes;

    /// <summary>The number of the last durable batch. May be read from any thread.</summary>
    public ulong Written => Volatile.Read(ref _nextSequence) - 1;

    /// <summary>Bytes of the log that a restart would need. May be read from any thread.</summary>
    public long LiveBytes => Interlocked.Read(ref _publishedLiveBytes);

    private LogSegment Head => _segments[^1];

    public long BytesOf(PersistRequest write) =>
        (write.HardState is null && write.Snapshot is null ? 0 : LogFormat.MetaBytes)
            + LogFormat.EntriesBytes(write.Entries.Span);

    public void Begin()
    {
        if (_supply.Failure is { } failure) throw failure;
        _batch.Begin();
        _hasRequests = false;
        _isFull = false;
    }

    /// <summary>
    /// Checks whether a request fits in the batch. A batch never spans two segments. An empty segment accepts a single
    /// request of any size.
    /// </summary>
    public bool TryMakeRoom(in JournalRequest request)
    {
        long bytes = request.Kind switch
        {
            JournalRequestKind.Persist => BytesOf(request.Persist!),
            JournalRequestKind.Formation => LogFormat.FormationBytes(request.Formation),
            JournalRequestKind.Drain => 0,
            _ => LogFormat.MetaBytes,
        };
        long size = LogFormat.Align((int)(_batch.LengthBytes + bytes));
        bool isFresh = _batch.IsEmpty && Head.EndBytes == LogFormat.SegmentHeaderBytes;
        _isFull = size > Math.Min(Head.RoomBytes, _options.MaxBatchBytes) && !isFresh
            && !(_batch.IsEmpty && size <= Head.RoomBytes);
        _hasRequests |= !_isFull;
        return !_isFull;
    }

    public JournalGroup GroupOf(GroupId group) => FindOrAdd(group);

    public void WriteFormation(byte[] formation)
    {
        _batch.WriteFormation(formation);
        TakeFormation(formation, Head);
    }

    public void WriteMeta(GroupId group, in GroupMeta meta, bool forgetsEntries = false)
    {
        SnapshotEffect effect = forgetsEntries
            ? meta.Snapshot is null ? SnapshotEffect.Removes : SnapshotEffect.Replaces
            : meta.Snapshot is null ? SnapshotEffect.None : SnapshotEffect.Covers;
        GroupLog log = FindOrAdd(group);
        long before = log.LiveBytes;
        _batch.WriteMeta(group, meta, effect);
        log.SetMeta(meta, forgetsEntries, Head);
        _liveBytes += log.LiveBytes - before;
    }

    public void WriteEntries(GroupId group, ReadOnlySpan<LogEntry> entries)
    {
        GroupLog log = FindOrAdd(group);
        long before = log.LiveBytes;
        _batch.WriteEntries(RecordKind.Entries, group, entries);
        log.Append(entries, Head);
        _liveBytes += log.LiveBytes - before;
    }

    /// <summary>Writes the batch, or, where the segment has no room for it, begins the next segment.</summary>
    public ValueTask WriteAsync(Stall stall)
    {
        if (Head.RoomBytes >= LogFormat.BatchHeaderBytes) CarryOldest();
        bool releases = ReleaseUnpinned();
        if (!_batch.IsEmpty || releases) return WriteAsync(isSeal: false);
        return !_hasRequests && (_isFull || WantsRemoval) ? RollAsync() : ValueTask.CompletedTask;
    }

    public void TidyUp()
    {
        if (Head.EndBytes == LogFormat.SegmentHeaderBytes) return; // New segment: tidy up after its first batch.
        foreach (LogSegment segment in _released)
        {
            _options.Logger.SegmentReleased(segment.Path);
            _supply.Release(segment, mayKeep: HasRoomForSpare(segment.LengthBytes));
        }
        _released.Clear();
        if (Head.EndBytes > Head.LengthBytes / 2) _supply.PrepareAhead(Head.Id + 1);
        while (!HasRoomForSpare(0) && _supply.DropSpare())
        {
        }
        PublishSizes();
    }

    /// <summary>Waits for the segments that are being made or deleted.</summary>
    public Task SettleAsync() => _supply.SettleAsync();

    /// <summary>Closes all files. Call it when nothing is under way any more.</summary>
    public async ValueTask CloseFilesAsync()
    {
        foreach (LogSegment segment in _segments) await segment.File.DisposeAsync();
        foreach (LogSegment segment in _released) await segment.File.DisposeAsync();
        await _supply.CloseFilesAsync();
    }

    private async ValueTask WriteAsync(bool isSeal)
    {
        long offset = Head.EndBytes - _batch.LeadBytes;
        ReadOnlyMemory<byte> pages = _batch.Seal(
            new BatchHeader(Head.Id, _nextSequence, _segments[0].Id, isSeal), Head.LengthBytes - offset);
        bool isMeasured = LogMetrics.AreOn;
        long start = isMeasured ? _options.Time.GetTimestamp() : 0;
        if (_options.Faults.Has(FaultPoint.LogNotFlushed)) await Head.File.WriteAsync(offset, pages);
        else await Head.File.WriteAndFlushAsync(offset, pages);
        if (isMeasured) LogMetrics.Flushed(_options.Time.GetElapsedTime(start), pages.Length);
        _nextSequence++;
        Head.EndBytes += _batch.LengthBytes;
        _supply.NoteBatch(_batch.LengthBytes);
        _batch.Written();
        Head.LengthBytes = Math.Max(Head.LengthBytes, Head.EndBytes);
    }

    /// <summary>
    /// Seals the current segment and switches to the next. The seal is durable before any batch is written to the next
    /// segment.
    /// </summary>
    private async ValueTask RollAsync()
    {
        await _supply.ReadyAsync(Head.Id + 1);
        if (_gate.IsClosed) return;
        _batch.Begin();
        await WriteAsync(isSeal: true);
        _segments.Add(_supply.Take());
        _batch.Follow(LogFormat.SegmentHeader(Head.Id, _store));
        PublishSizes();
    }

    private GroupLog FindOrAdd(GroupId group)
    {
        if (!_groups.TryGetValue(group, out GroupLog? log)) _groups[group] = log = new GroupLog(group);
        return log;
    }

    private void TakeFormation(byte[] formation, LogSegment segment)
    {
        if (_formationSegment is not null)
        {
            _formationSegment.Pins--;
            _liveBytes -= LogFormat.FormationBytes(_formation);
        }
        _liveBytes += LogFormat.FormationBytes(formation);
        _formation = formation;
        _formationSegment = segment;
        segment.Pins++;
    }

    private void PublishSizes()
    {
        long bytes = FileBytes;
        foreach (LogSegment segment in _released) bytes += segment.LengthBytes;
        Interlocked.Exchange(ref _publishedLogBytes, bytes);
        Interlocked.Exchange(ref _publishedLiveBytes, _liveBytes);
    }
}
