using System.Reflection;
using System.Runtime.InteropServices;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>The calls of RocksDB's C API (<c>rocksdb/c.h</c>) that the engine uses.</summary>
/// <remarks>
/// The package's own binding is not used. It looks for the library in the current directory first, prefers a build
/// with another allocator where it finds one, and generates code for all 1,700 calls at each start.
/// </remarks>
internal static unsafe partial class Native
{
    private const string Library = "rocksdb";

    private static readonly Lazy<string?> Loading = new(Load);

    /// <summary>Loads the library. Says why that is impossible; null if it is loaded.</summary>
    public static string? WhyNotLoaded => Loading.Value;

    /// <summary>Frees the error that a call has returned, and throws it; does nothing if there is none.</summary>
    public static void Check(nint error, string directory)
    {
        if (Take(error) is { } status) throw RocksStatus.ToException(status, directory);
    }

    /// <summary>Frees the error that a call has returned, and gives its text; null if there is none.</summary>
    public static string? Take(nint error)
    {
        if (error == 0) return null;
        string status = Marshal.PtrToStringUTF8(error)!;
        rocksdb_free(error);
        return status;
    }

    [LibraryImport(Library)]
    public static partial void rocksdb_free(nint memory);

    [LibraryImport(Library)]
    public static partial nint rocksdb_options_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_options_destroy(nint options);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_get_options_from_string(nint start, string text, nint result, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_block_based_table_factory(nint options, nint table);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_add_compact_on_deletion_collector_factory_del_ratio(
        nint options, nuint window, nuint deletions, double ratio);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_blob_cache(nint options, nint cache);

    [LibraryImport(Library)]
    public static partial nint rocksdb_block_based_options_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_block_based_options_destroy(nint table);

    [LibraryImport(Library)]
    public static partial void rocksdb_block_based_options_set_block_cache(nint table, nint cache);

    [LibraryImport(Library)]
    public static partial nint rocksdb_cache_create_lru(nuint bytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_cache_destroy(nint cache);

    [LibraryImport(Library)]
    public static partial void rocksdb_cache_set_capacity(nint cache, nuint bytes);

    [LibraryImport(Library)]
    public static partial nuint rocksdb_cache_get_usage(nint cache);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint rocksdb_open(nint options, string path, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_close(nint database);

    [LibraryImport(Library)]
    public static partial void rocksdb_cancel_all_background_work(nint database, byte waits);

    [LibraryImport(Library)]
    public static partial void rocksdb_disable_manual_compaction(nint database);

    [LibraryImport(Library)]
    public static partial nint rocksdb_flushoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_flushoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_flushoptions_set_allow_write_stall(nint options, byte allows);

    [LibraryImport(Library)]
    public static partial void rocksdb_flush(nint database, nint options, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_compact_range(
        nint database, ReadOnlySpan<byte> start, nuint startLength, ReadOnlySpan<byte> end, nuint endLength);

    [LibraryImport(Library)]
    public static partial void rocksdb_compact_range_opt(
        nint database, nint options, byte* start, nuint startLength, byte* end, nuint endLength);

    [LibraryImport(Library)]
    public static partial nint rocksdb_compactoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_allow_write_stall(nint options, byte allows);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_bottommost_level_compaction(nint options, byte policy);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_blob_garbage_collection_policy(nint options, int policy);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(
        nint options, double share);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int rocksdb_property_int(nint database, string name, out ulong value);

    [LibraryImport(Library)]
    public static partial nint rocksdb_create_snapshot(nint database);

    [LibraryImport(Library)]
    public static partial void rocksdb_release_snapshot(nint database, nint snapshot);

    [LibraryImport(Library)]
    public static partial nint rocksdb_readoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_snapshot(nint options, nint snapshot);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_read_tier(nint options, int tier);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_fill_cache(nint options, byte fills);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_iterate_lower_bound(nint options, byte* key, nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_iterate_upper_bound(nint options, byte* key, nuint length);

    [LibraryImport(Library)]
    public static partial nint rocksdb_get_pinned(
        nint database, nint options, ReadOnlySpan<byte> key, nuint length, ref nint error);

    [LibraryImport(Library)]
    public static partial byte* rocksdb_pinnableslice_value(nint slice, out nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_pinnableslice_destroy(nint slice);

    [LibraryImport(Library)]
    public static partial nint rocksdb_create_iterator(nint database, nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_destroy(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_seek(nint iterator, ReadOnlySpan<byte> key, nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_seek_for_prev(nint iterator, ReadOnlySpan<byte> key, nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_next(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_prev(nint iterator);

    [LibraryImport(Library)]
    [SuppressGCTransition] // It only reads a field.
    public static partial byte rocksdb_iter_valid(nint iterator);

    [LibraryImport(Library)]
    [SuppressGCTransition] // It only reads a field.
    public static partial byte* rocksdb_iter_key(nint iterator, out nuint length);

    [LibraryImport(Library)]
    [SuppressGCTransition] // It only reads a field.
    public static partial byte* rocksdb_iter_value(nint iterator, out nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_get_error(nint iterator, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_writeoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_set_sync(nint options, byte flushes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_disable_WAL(nint options, int disables);

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_set_no_slowdown(nint options, byte refuses);

    [LibraryImport(Library)]
    public static partial nint rocksdb_writebatch_data(RocksBatch batch, out nuint length);

    [LibraryImport(Library)]
    public static partial nint rocksdb_writebatch_create_with_params(
        nuint reservedBytes, nuint maxBytes, nuint protectionBytesPerKey, nuint timestampBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_destroy(nint batch);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_put(
        RocksBatch batch, ReadOnlySpan<byte> key, nuint keyLength, ReadOnlySpan<byte> value, nuint valueLength);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_delete(RocksBatch batch, ReadOnlySpan<byte> key, nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_delete_range(
        RocksBatch batch, ReadOnlySpan<byte> start, nuint startLength, ReadOnlySpan<byte> end, nuint endLength);

    [LibraryImport(Library)]
    public static partial void rocksdb_write(nint database, nint options, RocksBatch batch, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_envoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_envoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_envoptions_set_bytes_per_sync(nint options, ulong bytes);

    [LibraryImport(Library)]
    public static partial nint rocksdb_sstfilewriter_create(nint writing, nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_sstfilewriter_destroy(nint writer);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_sstfilewriter_open(nint writer, string path, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_sstfilewriter_put(
        nint writer, ReadOnlySpan<byte> key, nuint keyLength, ReadOnlySpan<byte> value, nuint valueLength, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_sstfilewriter_finish(nint writer, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_ingestexternalfileoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_ingestexternalfileoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_ingestexternalfileoptions_set_move_files(nint options, byte moves);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_ingest_external_file(
        nint database, string[] paths, nuint count, nint options, ref nint error);

    private static string? Load()
    {
        // The build for musl lies beside the one for glibc, under a name of its own.
        Assembly assembly = typeof(Native).Assembly;
        bool isMusl = RuntimeInformation.RuntimeIdentifier.Contains("musl", StringComparison.Ordinal)
            || RuntimeInformation.RuntimeIdentifier.StartsWith("alpine", StringComparison.Ordinal);
        try
        {
            nint library = NativeLibrary.Load(isMusl ? $"{Library}-musl" : Library, assembly,
                DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories);
            NativeLibrary.SetDllImportResolver(assembly, (name, _, _) => name == Library ? library : 0);
            return null;
        }
        catch (Exception failure) when (failure is DllNotFoundException or BadImageFormatException)
        {
            return $"RocksDB's native library for {RuntimeInformation.RuntimeIdentifier} cannot be loaded "
                + $"({failure.Message.ReplaceLineEndings(" ").Trim()})."
                + (OperatingSystem.IsLinux() && !isMusl ? " It needs glibc 2.34 or later; 'ldd --version' shows yours." : "");
        }
    }
}
