using System.Globalization;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Prepares the next log segment before it is needed, and deletes released segments. The next segment is either a
/// recycled file or a new file, which is zero-filled or just preallocated. The journal's turn calls this class, and the
/// file operations run in the background.
/// </summary>
internal sealed class SegmentSupply(IDisk disk, StoreId store, int segmentBytes, ActivityGate gate)
{
    /// <summary>
    /// The maximum size of the first segment. It is small because a new store cannot start until that segment has been
    /// zero-filled and read back.
    /// </summary>
    private const int FirstMaxBytes = 1 << 20;

    /// <summary>
    /// The batch size from which zero-filling a segment no longer pays off. Flushing to space that was never written
    /// also updates file system metadata. Zero-filling avoids that update, but doubles the bytes written to the disk.
    /// </summary>
    private const int LargeBatchBytes = 128 << 10;

    // Bytes written in large batches minus bytes written in small ones, since the last segment was prepared.
    private long _largeBatchSurplus;

    private Task<LogSegment>? _prepared;

    // Whether the log is waiting for the prepared segment.
    private volatile bool _isAwaited;

    private readonly Stack<LogSegment> _spare = [];
    private Task _deleting = Task.CompletedTask;
    private long _deletingBytes;

    /// <summary>The total size of the spare files: released segments that are kept for reuse.</summary>
    public long SpareBytes => (long)_spare.Count * segmentBytes;

    /// <summary>
    /// The total size of the spare files and of the next segment, whether it is ready or still being prepared.
    /// </summary>
    public long AheadBytes => SpareBytes + _prepared switch
    {
        null => 0,
        { IsCompletedSuccessfully: true } => _prepared.Result.LengthBytes,
        _ => segmentBytes,
    };

    /// <summary>Size of the files that are being deleted.</summary>
    public long DeletingBytes => Interlocked.Read(ref _deletingBytes);

    /// <summary>The permanent failure of a background operation; null if there is none.</summary>
    public Exception? Failure =>
        (LacksRoom ? null : _prepared?.Exception?.InnerException) ?? _deleting.Exception?.InnerException;

    /// <summary>
    /// Whether preparing the next segment failed because the disk was full. This is not a permanent failure, because
    /// space may be freed before the log needs the segment, for example when an unfinished snapshot is abandoned.
    /// </summary>
    private bool LacksRoom => _prepared?.Exception?.InnerException is DiskException { Failure: DiskFailure.Full };

    /// <summary>Makes the first segment of a new store, with a first batch.</summary>
    public static async ValueTask CreateFirstAsync(IDisk disk, StoreId store, int segmentBytes)
    {
        int bytes = Math.Min(segmentBytes, FirstMaxBytes);
        var supply = new SegmentSupply(disk, store, bytes, new ActivityGate());
        LogSegment segment = await supply.MakeAsync(1, null, needsZeros: true);
        await using IDiskFile file = segment.File;
        var batch = new LogBuffer(LogFormat.Seed(store));
        batch.Follow(LogFormat.SegmentHeader(segment.Id, store));
        batch.Begin();
        await file.WriteAndFlushAsync(0,
            batch.Seal(new BatchHeader(segment.Id, 1, segment.Id, IsSeal: false), segment.LengthBytes));
    }

    /// <summary>Whether anything was written to a segment after it was made.</summary>
    public static async ValueTask<bool> IsInUseAsync(IDisk disk, ulong id)
    {
        string path = LogSegment.PathOf(id);
        IReadOnlyList<string> names = await disk.ListAsync(DataDirectory.LogDirectory);
        if (!names.Contains(Path.GetFileName(path))) return false;
        await using IDiskFile file = await disk.OpenAsync(path, create: false);
        byte[] content = new byte[await file.GetLengthAsync()];
        await file.ReadAsync(0, content);
        int used = LogFormat.SegmentHeaderBytes + LogFormat.BatchHeaderBytes;
        return content.Length > used && content.AsSpan(used).ContainsAnyExcept((byte)0);
    }

    /// <summary>Parses the id from a segment's file name. Returns false for any other name.</summary>
    public static bool TryParseName(string name, out ulong id)
    {
        id = 0;
        return name.EndsWith(".log", StringComparison.Ordinal)
            && ulong.TryParse(name.AsSpan(0, name.Length - 4), NumberStyles.None, CultureInfo.InvariantCulture, out id)
            && id > 0 && Path.GetFileName(LogSegment.PathOf(id)) == name;
    }

    /// <summary>Takes over a segment that was prepared before a restart.</summary>
    public void Adopt(LogSegment prepared) => _prepared = Task.FromResult(prepared);

    public void NoteBatch(int bytes) => _largeBatchSurplus += bytes >= LargeBatchBytes ? bytes : -bytes;

    public void PrepareAhead(ulong id)
    {
        if (_prepared is not null) return;
        _spare.TryPop(out LogSegment? spare);
        _prepared = PrepareAsync(id, spare, needsZeros: _largeBatchSurplus <= 0);
        _largeBatchSurplus = 0;
    }

    /// <summary>Completes when the segment with the given id is ready for use.</summary>
    public async ValueTask ReadyAsync(ulong id)
    {
        if (LacksRoom) _prepared = null;
        _isAwaited = true;
        PrepareAhead(id);
        LogSegment segment = await _prepared!;
        Invariant.Require(segment.Id == id, $"the log needs segment {id} next, but segment {segment.Id} was prepared");
    }

    /// <summary>Hands over the segment that <see cref="ReadyAsync"/> waited for.</summary>
    public LogSegment Take()
    {
        LogSegment segment = _prepared!.Result;
        _prepared = null;
        _isAwaited = false;
        return segment;
    }

    /// <summary>Deletes a segment that is no longer needed, or keeps it as a spare.</summary>
    /// <param name="mayKeep">
    /// Whether there is room to keep the file as a spare. Reusing a spare avoids zero-filling a new segment.
    /// </param>
    public void Release(LogSegment segment, bool mayKeep)
    {
        if (mayKeep && segment.LengthBytes == segmentBytes) _spare.Push(segment);
        else Delete(segment);
    }

    /// <summary>Deletes one spare kept by <see cref="Release"/>. Returns false if there is none.</summary>
    public bool DropSpare()
    {
        if (!_spare.TryPop(out LogSegment? spare)) return false;
        Delete(spare);
        return true;
    }

    /// <summary>Waits for deletions and preparations under way.</summary>
    public async Task SettleAsync()
    {
        await _deleting;
        try
        {
            if (_prepared is { } preparing) await preparing;
        }
        catch (DiskException) when (LacksRoom)
        {
            // A full disk does not matter yet: preparation is retried when the log needs the segment.
        }
    }

    /// <summary>Closes the prepared and spare files. Call it only after all background work has ended.</summary>
    public async ValueTask CloseFilesAsync()
    {
        if (_prepared is { IsCompletedSuccessfully: true }) await _prepared.Result.File.DisposeAsync();
        foreach (LogSegment spare in _spare) await spare.File.DisposeAsync();
    }

    private async Task<LogSegment> PrepareAsync(ulong id, LogSegment? spare, bool needsZeros)
    {
        gate.Enter();
        try
        {
            return await MakeAsync(id, spare, needsZeros);
        }
        finally
        {
            gate.Exit();
        }
    }

    private void Delete(LogSegment segment)
    {
        Interlocked.Add(ref _deletingBytes, segment.LengthBytes);
        _deleting = DeleteAsync(_deleting, segment);
    }

    private async Task DeleteAsync(Task before, LogSegment segment)
    {
        gate.Enter();
        try
        {
            await before;
            await segment.File.DisposeAsync();
            gate.ThrowIfClosed();
            await disk.DeleteAsync(segment.Path);
            Interlocked.Add(ref _deletingBytes, -segment.LengthBytes);
        }
        finally
        {
            gate.Exit();
        }
    }

    private async ValueTask<LogSegment> MakeAsync(ulong id, LogSegment? spare, bool needsZeros)
    {
        string path = LogSegment.PathOf(id);
        string temporary = path + DataDirectory.TemporarySuffix;
        if (spare is not null)
        {
            await spare.File.DisposeAsync();
            gate.ThrowIfClosed();
            await disk.RenameAsync(spare.Path, temporary);
            gate.ThrowIfClosed();
        }
        try
        {
            await using IDiskFile making = await disk.OpenAsync(temporary, create: spare is null);
            gate.ThrowIfClosed();
            bool hasLength = spare is not null || (!needsZeros && await making.TryAllocateAsync(segmentBytes));
            gate.ThrowIfClosed();
            if (!hasLength) await FillAsync(making);
            await making.WriteAndFlushAsync(0, LogFormat.SegmentHeader(id, store));
            gate.ThrowIfClosed();
        }
        catch (DiskException e) when (e.Failure == DiskFailure.Full)
        {
            // The unfinished file would take room that others need.
            await disk.DeleteAsync(temporary);
            throw;
        }
        await disk.RenameAsync(temporary, path);
        gate.ThrowIfClosed();
        await disk.FlushDirectoryAsync(DataDirectory.LogDirectory);
        gate.ThrowIfClosed();
        return new LogSegment(id, path, await disk.OpenAsync(path, create: false), segmentBytes);
    }

    /// <summary>Fills a new segment with zeros. The caller flushes the last part.</summary>
    private async ValueTask FillAsync(IDiskFile file)
    {
        byte[] zeros = new byte[Math.Min(segmentBytes, LargeFiles.FlushEveryBytes)];
        for (int offset = 0; offset < segmentBytes; offset += zeros.Length)
        {
            // Early flushes keep the disk free for the log. If the log is waiting for this segment, they only delay it.
            if (offset > 0 && !_isAwaited) await file.FlushAsync();
            gate.ThrowIfClosed();
            await file.WriteAsync(offset, zeros.AsMemory(0, Math.Min(zeros.Length, segmentBytes - offset)));
            gate.ThrowIfClosed();
        }
    }
}
