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

    /// <summary>Opening a database takes about this many file descriptors.</summary>
    private const int FilesToOpen = 24;

    private static readonly TimeSpan StallPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private volatile Activity? _activity;

    /// <summary>What the present write waits for; null if there is none. Each progress makes a new object.</summary>
    public Activity? Present => _activity;

    /// <param name="flushes">Whether the batch is durable on return.</param>
    public void Write(RocksBatch batch, bool flushes)
    {
        try
        {
            _activity = new("a write to its rows");
            for (string? status; (status = TryWrite(batch, flushes)) is not null;)
            {
                if (RocksStatus.IsStall(status)) WaitOutStall(batch);
                // The batch may be in RocksDB's log, and reopening would apply it. So it must not fail.
                else if (RocksStatus.IsQuota(status) || RocksStatus.LacksFiles(status) || BusyFiles.IsNamedIn(status)) Reopen(status);
                else throw RocksStatus.ToException(status, database.Directory);
            }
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

    private string? TryWrite(RocksBatch batch, bool flushes)
    {
        using Database.Call call = database.Enter();
        nint options = Native.rocksdb_writeoptions_create(), error = 0;
        Native.rocksdb_writeoptions_set_sync(options, flushes ? (byte)1 : (byte)0);
        Native.rocksdb_writeoptions_set_no_slowdown(options, 1);
        Native.rocksdb_write(database.Handle, options, batch, ref error);
        Native.rocksdb_writeoptions_destroy(options);
        return Native.Take(error);
    }

    /// <summary>Returns when the write should be tried again.</summary>
    private void WaitOutStall(RocksBatch batch)
    {
        _ = Native.rocksdb_writebatch_data(batch, out nuint bytes);
        long began = Stopwatch.GetTimestamp(), checkedAt = began;
        while (true)
        {
            Thread.Sleep(StallPause);
            using Database.Call call = database.Enter();
            bool isStopped = database.Property("is-write-stopped") > 0;
            long rate = database.Property("actual-delayed-write-rate");
            // RocksDB charges a refused write to its rate too, so earlier attempts would never succeed.
            if (!isStopped && (rate == 0 || Stopwatch.GetElapsedTime(began).TotalSeconds >= 2.0 * bytes / rate)) return;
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
            new DirectoryInfo(database.Directory).EnumerateFiles("*.sst").Sum(file => file.Exists ? file.Length : 0),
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
