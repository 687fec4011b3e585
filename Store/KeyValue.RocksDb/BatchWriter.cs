using System.Diagnostics;
using Microsoft.Win32.SafeHandles;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Writes batches, and waits for stalls and shortages to end. One thread writes; any may read the progress.
/// </summary>
/// <remarks>
/// A write never waits inside RocksDB. If the disk filled up during such a wait, the write and RocksDB's recovery would
/// wait for each other for ever.
/// </remarks>
internal sealed class BatchWriter(Database database)
{
    /// <summary>RocksDB begins no compaction for which it sees no room.</summary>
    private const long CompactionRoomBytes = 512 << 20;

    /// <summary>Large values get a blob file of their own from this size on, instead of being written twice.</summary>
    private const long MinBlobFileBytes = 1 << 20;

    /// <summary>Opening a database takes about this many file descriptors.</summary>
    private const int FilesToOpen = 24;

    private static readonly TimeSpan StallPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private volatile Activity? _activity;

    /// <summary>What the present write waits for; null if there is none. Each progress makes a new object.</summary>
    public Activity? Present => _activity;

    /// <param name="isDurable">Whether the batch is durable on return.</param>
    public void Write(RocksBatch batch, bool isDurable)
    {
        try
        {
            _activity = new("a write to its rows");
            bool skipsLog = isDurable && MaySkipLog(batch);
            Apply(batch, isDurable && !skipsLog, skipsLog);
            if (skipsLog && !TryFlushBuffers()) LogApplied(batch);
        }
        finally
        {
            _activity = null;
        }
    }

    public void Ingest(RocksFile file)
    {
        try
        {
            _activity = new("a write to its rows");
            BusyFiles.OfThisSystem.Run(() => file.IngestInto(database));
        }
        finally
        {
            _activity = null;
        }
    }

    /// <summary>
    /// A large batch soon becomes a sorted file in any case. If that file is written at once, RocksDB's log need not hold the batch too.
    /// On a disk that is almost full it uses the log, because only then can it fail without effect.
    /// </summary>
    private bool MaySkipLog(RocksBatch batch)
    {
        try
        {
            bool isLarge = batch.BlobBytes >= MinBlobFileBytes
                || batch.Bytes >= DatabaseOptions.OneBufferBytes(database.WriteBufferBytes) / 2;
            return isLarge && FreeSpace.Of(database.Directory)?.FreeBytes > CompactionRoomBytes + batch.Bytes;
        }
        // The log is always safe, and the write reports a disk that has failed.
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void Apply(RocksBatch batch, bool syncsLog, bool skipsLog)
    {
        for (string? status; (status = TryWrite(batch, syncsLog, skipsLog)) is not null;)
        {
            if (RocksStatus.IsStall(status)) WaitOutStall(batch);
            // The batch may be in RocksDB's log, and reopening would apply it. So it must not fail.
            else if (RocksStatus.IsQuota(status) || RocksStatus.LacksFiles(status) || BusyFiles.IsNamedIn(status)) Reopen(status);
            else throw RocksStatus.ToException(status, database.Directory);
        }
    }

    /// <summary>Makes all batches durable in sorted files. After a failure that lasts, the next write tells its cause.</summary>
    private bool TryFlushBuffers()
    {
        _activity = new("a write to its rows");
        using Database.Call call = database.Enter();
        nint options = Native.rocksdb_flushoptions_create(), error = 0;
        // It would otherwise wait for compactions first.
        Native.rocksdb_flushoptions_set_allow_write_stall(options, 1);
        Native.rocksdb_flush(database.Handle, options, ref error);
        Native.rocksdb_flushoptions_destroy(options);
        return Native.Take(error) is null;
    }

    /// <summary>Repeats a batch through the log. Readers already see it, so a full disk must not make it fail.</summary>
    /// <remarks>
    /// Puts and deletes can be repeated. A reopening drops the batch until then, but the changes in memory still hide its keys.
    /// </remarks>
    private void LogApplied(RocksBatch batch)
    {
        var shortage = new Activity("room on its disk") { IsForSpace = true };
        while (true)
        {
            try
            {
                Apply(batch, syncsLog: true, skipsLog: false);
                return;
            }
            catch (DiskException failure) when (failure.Failure == DiskFailure.Full)
            {
                _activity = shortage;
                Thread.Sleep(CheckPeriod / 4);
            }
        }
    }

    private string? TryWrite(RocksBatch batch, bool syncsLog, bool skipsLog)
    {
        using Database.Call call = database.Enter();
        nint options = Native.rocksdb_writeoptions_create(), error = 0;
        Native.rocksdb_writeoptions_set_sync(options, syncsLog ? (byte)1 : (byte)0);
        Native.rocksdb_writeoptions_disable_WAL(options, skipsLog ? 1 : 0);
        Native.rocksdb_writeoptions_set_no_slowdown(options, 1);
        Native.rocksdb_write(database.Handle, options, batch, ref error);
        Native.rocksdb_writeoptions_destroy(options);
        return Native.Take(error);
    }

    /// <summary>Returns when the write should be tried again.</summary>
    private void WaitOutStall(RocksBatch batch)
    {
        long began = Stopwatch.GetTimestamp(), checkedAt = began;
        while (true)
        {
            Thread.Sleep(StallPause);
            using Database.Call call = database.Enter();
            bool isStopped = database.Property("is-write-stopped") > 0;
            long rate = database.Property("actual-delayed-write-rate");
            // RocksDB charges a refused write to its rate too, so earlier attempts would never succeed.
            if (!isStopped && (rate == 0 || Stopwatch.GetElapsedTime(began).TotalSeconds >= 2.0 * batch.Bytes / rate)) return;
            if (Stopwatch.GetElapsedTime(checkedAt) < CheckPeriod) continue;
            checkedAt = Stopwatch.GetTimestamp();
            CheckProgress(isStopped);
            // Only a write tells whether a flush has failed meanwhile.
            if (isStopped) return;
        }
    }

    /// <summary>A stall is no hang while RocksDB's files change, or while it waits for space.</summary>
    private void CheckProgress(bool isStopped)
    {
        (long fileBytes, long? freeBytes) = FileShortage.Run(() => (
            database.FileSizes("*.sst").Sum() + database.FileSizes("*.blob").Sum(),
            FreeSpace.Of(database.Directory)?.FreeBytes));
        if (!isStopped || _activity?.FileBytes != fileBytes)
            _activity = new("RocksDB to compact its files") { FileBytes = fileBytes };
        else if (freeBytes < CompactionRoomBytes)
            throw new DiskException(DiskFailure.Full, database.Directory,
                $"The rows in {database.Directory} take no writes until the disk has room to compact them.");
    }

    /// <summary>
    /// RocksDB takes no more writes after these errors, but still serves reads. So it stays open until the shortage has
    /// ended.
    /// </summary>
    private void Reopen(string status)
    {
        bool isQuota = RocksStatus.IsQuota(status);
        var shortage = new Activity(isQuota ? "room in its disk quota"
            : RocksStatus.LacksFiles(status) ? "file descriptors" : "another program to close its files") { IsForSpace = isQuota };
        for (int round = 0; ; round++)
        {
            Thread.Sleep(CheckPeriod / 4);
            // This throws once the engine is closing.
            database.Enter().Dispose();
            // Looking for room takes room from the node's log, so it is done seldom.
            if (isQuota && round % 8 != 0) continue;
            bool hasEnded = isQuota ? HasRoom() : !RocksStatus.LacksFiles(status) || HasFiles();
            // Each attempt counts as progress, because waiting for a backup or a transfer to end is no hang.
            _activity = hasEnded ? new Activity("RocksDB to be opened again") : shortage;
            if (hasEnded && TryReopen()) return;
        }
    }

    private bool TryReopen()
    {
        try
        {
            return database.TryReopen();
        }
        // Replacing damaged rows needs an open database. The next start finds the damage again.
        catch (CorruptionException damage)
        {
            throw new DiskException(DiskFailure.Io, database.Directory, damage.Message, damage);
        }
    }

    /// <summary>Opening the database flushes its write buffers. Only writing shows how much a quota has left.</summary>
    private bool HasRoom() => Succeeds(() =>
    {
        using SafeFileHandle file = File.OpenHandle(Path.Combine(database.Directory, "room"), FileMode.Create,
            FileAccess.Write, FileShare.None, FileOptions.DeleteOnClose);
        byte[] block = new byte[64 << 10];
        for (long at = 0; at < database.WriteBufferBytes; at += block.Length) RandomAccess.Write(file, block, at);
    });

    private bool HasFiles()
    {
        List<SafeFileHandle> files = [];
        bool has = Succeeds(() =>
        {
            while (files.Count < FilesToOpen) files.Add(File.OpenHandle(Path.Combine(database.Directory, "CURRENT")));
        });
        files.ForEach(file => file.Dispose());
        return has;
    }

    private static bool Succeeds(Action attempt)
    {
        try
        {
            attempt();
            return true;
        }
        // The caller keeps waiting, and the node's status says for what.
        catch (IOException)
        {
            return false;
        }
    }

    /// <param name="what">The object of "waits for".</param>
    internal sealed class Activity(string what)
    {
        public string What => what;

        public bool IsForSpace { get; init; }

        public long? FileBytes { get; init; }
    }
}
