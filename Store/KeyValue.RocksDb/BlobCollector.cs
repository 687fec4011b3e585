using System.Diagnostics;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Returns the space of large values that were replaced or deleted. A round compacts all sorted files, and has RocksDB
/// copy the live values out of the oldest blob files meanwhile. One thread uses it.
/// </summary>
/// <remarks>
/// RocksDB's own collection copies a fixed share of the blob files in every compaction, even if they hold no garbage.
/// Files of pointers are compacted so often that this would write far more than the callers do, and stall them.
/// </remarks>
internal sealed unsafe class BlobCollector(Database database)
{
    /// <summary>RocksDB's <c>BottommostLevelCompaction::kForceOptimized</c>: every old file is rewritten once.</summary>
    private const byte RewritesLastLevel = 3;

    /// <summary>RocksDB's <c>BlobGarbageCollectionPolicy::kForce</c>.</summary>
    private const int Collects = 0;

    /// <summary>A round that has met a disk quota has taken room that the node's log needs too.</summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMinutes(1);

    private readonly BlobPlanner _planner = new();
    private long? _failedAt;

    /// <summary>Runs one round if it is due. Call it within a call of the database.</summary>
    public void CollectIfDue()
    {
        if (_failedAt is { } failedAt && Stopwatch.GetElapsedTime(failedAt) < PauseAfterFailure) return;
        BlobSpace before = Measure();
        if (_planner.Plan(before) is not { } roundBytes) return;

        // A compaction reports no failure. The next write does, if there was one.
        long errors = database.Property("background-errors");
        Compact(ShareOfFiles(roundBytes));
        if (database.Property("background-errors") == errors)
        {
            _planner.NoteRound(before, Measure(), roundBytes);
            return;
        }
        _planner.NoteFailure();
        _failedAt = Stopwatch.GetTimestamp();
    }

    /// <param name="share">The share of the blob files whose live values are copied.</param>
    private void Compact(double share)
    {
        nint options = Native.rocksdb_compactoptions_create();
        Native.rocksdb_compactoptions_set_allow_write_stall(options, 1);
        Native.rocksdb_compactoptions_set_bottommost_level_compaction(options, RewritesLastLevel);
        Native.rocksdb_compactoptions_set_blob_garbage_collection_policy(options, Collects);
        Native.rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(options, share);
        Native.rocksdb_compact_range_opt(database.Handle, options, start: null, 0, end: null, 0);
        Native.rocksdb_compactoptions_destroy(options);
    }

    private BlobSpace Measure()
    {
        long blobBytes = database.Property("live-blob-file-size");
        if (blobBytes == 0) return default;
        long freeBytes = FileShortage.Run(() => FreeSpace.Of(database.Directory)?.FreeBytes) ?? long.MaxValue;
        long garbageBytes = database.Property("live-blob-file-garbage-size");
        return new BlobSpace(database.Property("live-sst-files-size"), blobBytes, garbageBytes, freeBytes)
        {
            HeldBytes = database.Property("total-blob-file-size") - blobBytes,
        };
    }

    /// <summary>RocksDB counts the files, whatever their sizes.</summary>
    private double ShareOfFiles(long roundBytes)
    {
        if (roundBytes == 0) return 0;
        int liveFiles = (int)database.Property("num-blob-files");
        // The folder also has the files that were collected before, while a cursor still keeps them.
        long[] sizes = FileShortage.Run(() => database.FileSizes("*.blob").TakeLast(liveFiles).ToArray());
        int files = 0;
        for (long bytes = 0; files < sizes.Length && bytes < roundBytes; files++) bytes += sizes[files];
        // RocksDB rounds the number of files down.
        return Math.Min(1, (files + 0.5) / Math.Max(1, liveFiles));
    }
}
