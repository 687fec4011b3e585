using System.Diagnostics;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Compacts the ranges whose data was deleted. A busy database does that by itself in time, but one that is idle, or
/// too full for writes, would keep the space for ever. Thread-safe.
/// </summary>
internal sealed class SpaceReclaimer(Database database)
{
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Workers _worker = new("raft-rows-space", mostThreads: 1);
    private readonly ReclaimNotes _notes = new(database.Directory);
    private readonly List<(byte[] Start, byte[] End, long AskedAt)> _ranges = [];
    private long _writtenAt;
    private bool _isWorking;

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

    public void Tick()
    {
        lock (_lock)
        {
            if (_isWorking || _ranges.Count == 0) return;
            _isWorking = true;
        }
        _ = _worker.RunAsync(CompactDue);
    }

    private bool CompactDue()
    {
        try
        {
            while (TakeDue() is (byte[] start, byte[] end))
            {
                using Database.Call call = database.Enter();
                // This reports no failure. The next write does, if there was one.
                Native.rocksdb_compact_range(database.Handle, start, (nuint)start.Length, end, (nuint)end.Length);
                // This throws if closing has ended the compaction early.
                using Database.Call finished = database.Enter();
                lock (_lock) _notes.TrySet(start, end, IsWaiting(start, end));
            }
            return true;
        }
        catch (FencedException)
        {
            return false;
        }
    }

    private bool IsWaiting(byte[] start, byte[] end) =>
        _ranges.Exists(range => range.Start.SequenceEqual(start) && range.End.SequenceEqual(end));

    private (byte[] Start, byte[] End)? TakeDue()
    {
        lock (_lock)
        {
            _isWorking = _ranges.Count > 0 && (Stopwatch.GetElapsedTime(Volatile.Read(ref _writtenAt)) >= QuietTime
                || Stopwatch.GetElapsedTime(_ranges[0].AskedAt) >= LongestWait);
            if (!_isWorking) return null;
            (byte[] start, byte[] end, _) = _ranges[0];
            _ranges.RemoveAt(0);
            return (start, end);
        }
    }
}
