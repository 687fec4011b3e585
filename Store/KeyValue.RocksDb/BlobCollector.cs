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

    private readonly BlobPlanner _planner = new();

    /// <inheritdoc cref="BlobPlanner.NoteDeletions"/>
    public void NoteDeletions() => _planner.NoteDeletions();

    /// <summary>Runs one round if it is due. Call it within a call of the database.</summary>
    /// <inheritdoc cref="BlobPlanner.Plan" path="/param"/>
    public void CollectIfDue(bool isQuiet)
    {
        if (_planner.Plan(Measure(), isQuiet) is not { } roundBytes) return;
        nint options = Native.rocksdb_compactoptions_create();
        double share = ShareOfFiles(roundBytes);
        Native.rocksdb_compactoptions_set_allow_write_stall(options, 1);
        Native.rocksdb_compactoptions_set_bottommost_level_compaction(options, RewritesLastLevel);
        Native.rocksdb_compactoptions_set_blob_garbage_collection_policy(options, Collects);
        Native.rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(options, share);
        // This reports no failure. The next write does, if there was one.
        Native.rocksdb_compact_range_opt(database.Handle, options, start: null, 0, end: null, 0);
        Native.rocksdb_compactoptions_destroy(options);
        _planner.NoteRound(Measure());
    }

    private BlobSpace Measure()
    {
        long blobBytes = database.Property("live-blob-file-size");
        if (blobBytes == 0) return default;
        long freeBytes = FileShortage.Run(() => FreeSpace.Of(database.Directory)?.FreeBytes) ?? long.MaxValue;
        return new BlobSpace(database.Property("live-sst-files-size"), blobBytes,
            database.Property("live-blob-file-garbage-size"), freeBytes);
    }

    /// <summary>RocksDB counts the files, whatever their sizes.</summary>
    private double ShareOfFiles(long roundBytes)
    {
        if (roundBytes == 0) return 0;
        long[] sizes = FileShortage.Run(() => database.FileSizes("*.blob").ToArray());
        int files = 0;
        for (long bytes = 0; files < sizes.Length && bytes < roundBytes; files++) bytes += sizes[files];
        // RocksDB rounds the number of files down.
        return Math.Min(1, (files + 0.5) / Math.Max(1, database.Property("num-blob-files")));
    }
}
