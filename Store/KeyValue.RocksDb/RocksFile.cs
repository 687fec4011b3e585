using System.Runtime.CompilerServices;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// A sorted file in the database's folder. RocksDB ignores it until it is ingested, which moves it. It does not depend
/// on the open database.
/// </summary>
internal sealed class RocksFile : IEngineFile
{
    private const string Extension = ".unfinished";

    private readonly string _directory;
    private nint _writer;

    public RocksFile(Database database)
    {
        _directory = database.Directory;
        Location = Path.Combine(_directory, $"{Guid.NewGuid():N}{Extension}");
        using Database.Call call = database.Enter();
        nint options = DatabaseOptions.Create(_directory, database.Cache, database.WriteBufferBytes, creates: false);
        nint writing = Native.rocksdb_envoptions_create(), error = 0;
        Native.rocksdb_envoptions_set_bytes_per_sync(writing, DatabaseOptions.BytesPerSync);
        _writer = Native.rocksdb_sstfilewriter_create(writing, options);
        Native.rocksdb_envoptions_destroy(writing);
        Native.rocksdb_options_destroy(options);
        Native.rocksdb_sstfilewriter_open(_writer, Location, ref error);
        if (error != 0) Dispose();
        Check(error);
    }

    public string Location { get; }

    /// <summary>Deletes the files that a crash has left behind.</summary>
    public static void DeleteAllIn(string directory)
    {
        foreach (string path in Directory.GetFiles(directory, $"*{Extension}")) File.Delete(path);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ObjectDisposedException.ThrowIf(_writer == 0, this);
        nint error = 0;
        Native.rocksdb_sstfilewriter_put(_writer, key, (nuint)key.Length, value, (nuint)value.Length, ref error);
        Check(error);
    }

    public void Finish()
    {
        ObjectDisposedException.ThrowIf(_writer == 0, this);
        nint error = 0;
        Native.rocksdb_sstfilewriter_finish(_writer, ref error);
        Check(error);
    }

    /// <summary>Links the file into the database, and flushes it, its folder and the list of files.</summary>
    public void IngestInto(Database database)
    {
        using Database.Call call = database.Enter();
        nint options = Native.rocksdb_ingestexternalfileoptions_create(), error = 0;
        Native.rocksdb_ingestexternalfileoptions_set_move_files(options, 1);
        Native.rocksdb_ingest_external_file(database.Handle, [Location], 1, options, ref error);
        Native.rocksdb_ingestexternalfileoptions_destroy(options);
        Check(error);
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _writer, 0) is not 0 and var writer) Native.rocksdb_sstfilewriter_destroy(writer);
        try
        {
            File.Delete(Location);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The folder may have gone with its engine. If not, the next start deletes the file.
        }
    }

    /// <summary>A held file or a lack of file descriptors only ends this copy, which begins again later.</summary>
    private void Check(nint error)
    {
        if (Native.Take(error) is not { } status) return;
        if (BusyFiles.IsNamedIn(status)) throw RocksStatus.Busy(DiskFailure.InUse, status, _directory);
        IOException failure = RocksStatus.ToException(status, _directory);
        throw RocksStatus.LacksFiles(status) ? new DiskException(DiskFailure.InUse, _directory, failure.Message) : failure;
    }
}
