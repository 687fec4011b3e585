namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>How RocksDB is tuned. What is not named here keeps its default, including all checksums.</summary>
internal static class DatabaseOptions
{
    public const int FileBytes = 32 << 20;

    /// <summary>Large bursts of writing would delay the flushes of the node's log.</summary>
    public const int BytesPerSync = 1 << 20;

    /// <summary>Values of this size go to blob files, so that compactions only move their pointers.</summary>
    public const int LargeValueBytes = 2048;

    private const int WriteBuffers = 3;

    /// <summary>The size of one write buffer, given that of all.</summary>
    public static long OneBufferBytes(long writeBufferBytes) => Math.Max(writeBufferBytes / WriteBuffers, 256 << 10);

    /// <summary>Makes options, which the caller destroys.</summary>
    /// <param name="cache">Holds blocks, blobs, indexes and filters, so that it bounds the memory for reading.</param>
    public static nint Create(string directory, nint cache, long writeBufferBytes, bool creates)
    {
        nint start = Native.rocksdb_options_create(), table = Native.rocksdb_block_based_options_create();
        Native.rocksdb_block_based_options_set_block_cache(table, cache);
        Native.rocksdb_options_set_block_based_table_factory(start, table);
        Native.rocksdb_block_based_options_destroy(table);
        Native.rocksdb_options_set_blob_cache(start, cache);

        nint options = Native.rocksdb_options_create(), error = 0;
        Native.rocksdb_get_options_from_string(start, Text(writeBufferBytes, creates), options, ref error);
        Native.rocksdb_options_destroy(start);
        if (error != 0) Native.rocksdb_options_destroy(options);
        Native.Check(error, directory);
        // Cursors must step over deleted keys until they are compacted, as at the head of a queue.
        Native.rocksdb_options_add_compact_on_deletion_collector_factory_del_ratio(options, 16_384, 8_192, 0.5);
        return options;
    }

    private static string Text(long writeBufferBytes, bool creates)
    {
        long buffer = OneBufferBytes(writeBufferBytes);
        FormattableString[] options =
        [
            $"create_if_missing={(creates ? "true" : "false")}",
            $"write_buffer_size={buffer};max_write_buffer_number={WriteBuffers}",
            // Most reads are of rows that have not changed lately.
            $"memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02",
            // While blocks do not shrink, as with encrypted values, only a sample of them is tried.
            $"compression=kLZ4Compression;compression_opts={{auto_skip=true}}",
            // A checkpoint makes a small file of one group, so few of these overlap. Each merge rewrites their ranges.
            $"level0_file_num_compaction_trigger=10",
            // No file leaves level 0 while old blob files are collected, and writes should not wait for that.
            $"level0_slowdown_writes_trigger=32;level0_stop_writes_trigger=48",
            // RocksDB's own collection stays off; see BlobCollector.
            $"enable_blob_files=true;min_blob_size={LargeValueBytes};blob_file_size={FileBytes}",
            $"blob_compression_type=kLZ4Compression",
            // Scans and collections read each blob file in order, so the system should read ahead for them.
            $"advise_random_on_open=false",
            $"target_file_size_base={FileBytes};max_bytes_for_level_base={Math.Max(4 * buffer, 64 << 20)}",
            // The disk guard reserves room for two merges of this size.
            $"max_compaction_bytes={256 << 20};max_background_jobs=3",
            $"max_open_files={OpenFileLimit.OfThisProcess()}",
            $"bytes_per_sync={BytesPerSync};wal_bytes_per_sync={BytesPerSync}",
            // The end of a long read would otherwise delete the files that it has kept, and hold up a replica's turn.
            $"avoid_unnecessary_blocking_io=true",
            // After one batch has skipped the log, closing would otherwise wait for a flush that nothing needs.
            $"avoid_flush_during_shutdown=true",
            // A small store would otherwise take a write buffer's worth of the disk at once.
            $"allow_fallocate=false",
            $"info_log_level=WARN_LEVEL;keep_log_file_num=2;max_log_file_size={1 << 20};stats_dump_period_sec=0",
            $"max_manifest_file_size={8 << 20}",
            // Indexes and filters come in small parts, so that a miss in the cache reads little.
            $"block_based_table_factory={{block_size=8192;filter_policy=bloomfilter:10;partition_filters=true",
            $"index_type=kTwoLevelIndexSearch;cache_index_and_filter_blocks=true;pin_top_level_index_and_filter=true}}",
        ];
        return string.Join(';', options.Select(FormattableString.Invariant));
    }
}
