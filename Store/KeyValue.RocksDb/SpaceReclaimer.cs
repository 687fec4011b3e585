using System.Diagnostics;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Compacts the ranges whose data was deleted. A busy database does that by itself in time, but one that is idle, or
/// too full for writes, would keep the space for ever. It also runs the <see cref="BlobCollector"/>. Thread-safe.
/// </summary>
internal sealed class SpaceReclaimer(Database database)
{
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);

    /// <summary>Garbage that was tolerated is judged again so often, because other programs may fill the disk.</summary>
    private static readonly TimeSpan GarbagePeriod = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Workers _worker = new("raft-rows-space", mostThreads: 1);
    private readonly BlobCollector _blobs = new(database);
    private readonly ReclaimNotes _notes = new(database.Directory);
    private readonly List<(byte[] Start, byte[] End, long AskedAt)> _ranges = [];
    private long _writtenAt;
    private long _workedAt;
    private (long All, long Garbage) _blobBytes;
    private bool _isWorking;

    private bool IsQuiet => Stopwatch.GetElapsedTime(Volatile.Read(ref _writtenAt)) >= QuietTime;

    public void NoteWrite() => Volatile.Write(ref _writtenAt, Stopwatch.GetTimestamp());

    /// <summary>Takes up the ranges that still waited when the database was last closed.</summary>
    public void Resume()
    {
        lock (_lock) _ranges.AddRange(_notes.ReadAll().Select(range => (range.Start, range.End, Stopwatch.GetTimestamp())));
    }

    /// <summary>Asks for a range's compaction; false if a restart would forget that. It may wait for the disk.</summary>
    public bool Add(byte[] start, byte[] end)
    {
        (start, end) = ReclaimNotes.Widen(start, end);
        // The batch that deletes the range may come next.
        NoteWrite();
        lock (_lock)
        {
            if (IsWaiting(start, end)) return true;
            _ranges.Add((start, end, Stopwatch.GetTimestamp()));
            return _notes.TrySet(start, end, isWaiting: true);
        }
    }

    /// <summary>Call it within a call of the database.</summary>
    public void Tick()
    {
        (long All, long Garbage) blobs =
            (database.Property("live-blob-file-size"), database.Property("live-blob-file-garbage-size"));
        lock (_lock)
        {
            bool areBlobsDue = blobs != _blobBytes
                || (blobs.Garbage > 0 && Stopwatch.GetElapsedTime(_workedAt) >= GarbagePeriod);
            if (_isWorking || (_ranges.Count == 0 && !areBlobsDue)) return;
            (_isWorking, _blobBytes, _workedAt) = (true, blobs, Stopwatch.GetTimestamp());
        }
        _ = _worker.RunAsync(ReclaimDue);
    }

    /// <summary>Lets the worker's thread end.</summary>
    public void Release() => _worker.Release();

    private bool ReclaimDue()
    {
        try
        {
            while (TakeDue() is (byte[] start, byte[] end)) Compact(start, end);
            using Database.Call call = database.Enter();
            _blobs.CollectIfDue(IsQuiet);
            return true;
        }
        // The engine has closed, or its folder cannot be read, which fails its next write too.
        catch (Exception failure) when (failure is FencedException or IOException or UnauthorizedAccessException)
        {
            return false;
        }
        finally
        {
            lock (_lock) _isWorking = false;
        }
    }

    private void Compact(byte[] start, byte[] end)
    {
        using Database.Call call = database.Enter();
        // This reports no failure. The next write does, if there was one.
        Native.rocksdb_compact_range(database.Handle, start, (nuint)start.Length, end, (nuint)end.Length);
        // This throws if closing has ended the compaction early.
        using Database.Call finished = database.Enter();
        _blobs.NoteDeletions();
        lock (_lock) _notes.TrySet(start, end, IsWaiting(start, end));
    }

    private bool IsWaiting(byte[] start, byte[] end) =>
        _ranges.Exists(range => range.Start.SequenceEqual(start) && range.End.SequenceEqual(end));

    private (byte[] Start, byte[] End)? TakeDue()
    {
        lock (_lock)
        {
            if (_ranges.Count == 0) return null;
            (byte[] start, byte[] end, long askedAt) = _ranges[0];
            if (!IsQuiet && Stopwatch.GetElapsedTime(askedAt) < LongestWait) return null;
            _ranges.RemoveAt(0);
            return (start, end);
        }
    }
}
