using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>An open RocksDB as a node's engine.</summary>
/// <remarks>
/// Batches go through RocksDB's own log, which a durable batch flushes. After a crash RocksDB keeps the batches up to
/// the first one that is torn, which is the order that <see cref="IRowEngine.WriteAsync"/> promises. A large durable batch skips the
/// log. It is in a sorted file, with all earlier batches, before the next one is written.
/// </remarks>
internal sealed class RocksRowEngine : IRowEngine
{
    private const int MeasurementsPerTrim = 20;

    /// <summary>
    /// A disk answers many reads at once as quickly as one. But each read also computes, and too many would keep the
    /// processors from the heartbeats.
    /// </summary>
    private static readonly int Readers = Math.Min(2 * Environment.ProcessorCount, 16);

    private static readonly TimeSpan MeasurePeriod = TimeSpan.FromMilliseconds(500);

    private readonly Database _database;
    private readonly bool _flushes;
    private readonly Workers _readers = new("raft-rows-read", Readers);
    // One for each replica that a node sends or receives at a time.
    private readonly Workers _background = new("raft-rows-work", mostThreads: 4);
    private readonly Workers _writer = new("raft-rows-write", mostThreads: 1);

    // The other workers may all be in calls that only the closing ends.
    private readonly Workers _closer = new("raft-rows-close", mostThreads: 1);
    private readonly SpaceReclaimer _reclaimer;
    private readonly BatchWriter _batches;
    private readonly ValueFiles _values;
    private readonly WaitCounter _writeWait = new(MeasurePeriod);
    private readonly WaitCounter _readWait = new(MeasurePeriod);
    private readonly Timer _timer;
    private readonly Lock _lock = new();
    private volatile EngineStatus _status = new(0, 0, SlowsWrites: false, Failure: null);
    private Task? _closing;
    private long _cacheBytes;
    private long _backgroundErrors;
    private int _measurements;
    private bool _isMeasuring;

    /// <param name="flushes">If false, no batch is made durable.</param>
    public RocksRowEngine(Database database, bool flushes)
    {
        (_database, _flushes) = (database, flushes);
        _values = new ValueFiles(database, _background, flushes);
        Latest = new RocksReader(database, isSnapshot: false);
        _reclaimer = new SpaceReclaimer(database);
        _reclaimer.Resume();
        _batches = new BatchWriter(database);
        _timer = new Timer(_ => Tick(), null, TimeSpan.Zero, MeasurePeriod);
    }

    public IEngineReader Latest { get; }

    public IValueFiles Values => _values;

    public EngineStatus Status => _status;

    public (long Least, long Most) FileBytes => (1 << 20, DatabaseOptions.FileBytes);

    public IEngineReader Snapshot() => new RocksReader(_database, isSnapshot: true);

    public IEngineBatch CreateBatch() => new RocksBatch();

    public Task WriteAsync(IEngineBatch batch, bool isDurable) => _writer.RunAsync(() =>
    {
        try
        {
            Write((RocksBatch)batch, isDurable);
            return true;
        }
        // RocksDB takes writes again by itself when a full disk has room.
        catch (IOException failure) when (failure is not DiskException { Failure: DiskFailure.Full })
        {
            lock (_lock)
            {
                // Closing makes a waiting write fail.
                if (_closing is not null) throw _database.Closed();
                _status = _status with { Failure = _status.Failure ?? failure };
            }
            throw;
        }
    });

    public IEngineFile CreateFile() => new RocksFile(_database);

    /// <remarks>
    /// RocksDB stops its writers meanwhile, so this takes its turn among the batches. No write waits inside RocksDB then.
    /// The file's keys are in a new space, so no write buffer has to be flushed first.
    /// </remarks>
    public Task IngestAsync(IEngineFile file) => _writer.RunAsync(() =>
    {
        if (_status.Failure is { } earlier) throw earlier;
        try
        {
            _batches.Ingest((RocksFile)file);
        }
        catch (IOException) when (Volatile.Read(ref _closing) is not null)
        {
            throw _database.Closed();
        }
        _reclaimer.NoteWrite();
        return true;
    });

    public Task<T> RunAsync<T>(Func<T> work, bool isUrgent) => (isUrgent ? _readers : _background).RunAsync(work);

    public void Reclaim(byte[] start, byte[] end) => _ = _writer.RunAsync(() =>
    {
        using Database.Call call = _database.Enter();
        return _reclaimer.Add(start, end);
    });

    public void LimitCache(long bytes) => Volatile.Write(ref _cacheBytes, bytes);

    public ValueTask DisposeAsync()
    {
        _timer.Dispose();
        lock (_lock)
        {
            _database.BeginClosing();
            _closing ??= _closer.RunAsync(() =>
            {
                _database.Dispose();
                _values.CloseAll();
                return true;
            });
        }
        foreach (Workers workers in new[] { _readers, _background, _writer, _closer }) workers.Release();
        return new ValueTask(_closing);
    }

    private void Write(RocksBatch batch, bool isDurable)
    {
        _database.Enter().Dispose();
        if (_status.Failure is { } earlier) throw earlier;
        _batches.Write(batch, isDurable && _flushes);
        _reclaimer.NoteWrite();
        // On Unix, writes to an open file succeed even after it was deleted.
        if (isDurable && !File.Exists(Path.Combine(_database.Directory, "CURRENT")))
            throw EngineDamage.Found($"files in {_database.Directory} were deleted while the store ran");
    }

    private void Tick()
    {
        BatchWriter.Activity? write = _batches.Present;
        (TimeSpan writing, TimeSpan reading) = (_writeWait.Look(write), _readWait.Look(_readers.Oldest));
        // A read that hangs matters more than a write that waits for space.
        EngineWait? wait = reading > MeasurePeriod && (reading > writing || write is { IsForSpace: true })
            ? new EngineWait("a read of its rows", reading)
            : writing > MeasurePeriod ? new EngineWait(write!.What, writing) { IsForSpace = write.IsForSpace } : null;
        lock (_lock) _status = _status with { Wait = wait };
        // A database that hangs must not collect the pool's threads.
        if (!Interlocked.Exchange(ref _isMeasuring, true)) Measure();
    }

    private void Measure()
    {
        try
        {
            using Database.Call call = _database.Enter();
            if (Volatile.Read(ref _cacheBytes) is > 0 and var limit)
                Native.rocksdb_cache_set_capacity(_database.Cache, (nuint)limit);
            long buffers = Property("size-all-mem-tables");
            long memory = buffers + (long)Native.rocksdb_cache_get_usage(_database.Cache)
                + Property("estimate-table-readers-mem");
            // RocksDB's own log holds about as much as the write buffers.
            long values = _values.Bytes, disk = Property("live-sst-files-size") + buffers + values;
            bool slows = Property("is-write-stopped") + Property("actual-delayed-write-rate") > 0;
            long backlog = Property("estimate-pending-compaction-bytes");
            lock (_lock)
            {
                _status = new EngineStatus(disk, memory, slows, _status.Failure)
                {
                    ValueFileBytes = values,
                    BacklogBytes = backlog,
                    Wait = _status.Wait,
                };
            }

            long errors = Property("background-errors");
            if (Interlocked.Exchange(ref _backgroundErrors, errors) != errors) _ = AskForFailureAsync();
            _reclaimer.Tick();
            if (Interlocked.Increment(ref _measurements) % MeasurementsPerTrim == 0) NativeHeap.Trim();
        }
        catch (FencedException)
        {
            // The engine has closed, so nobody needs the figures.
        }
        finally
        {
            Volatile.Write(ref _isMeasuring, false);
        }
    }

    /// <summary>Only a write tells why a compaction has failed.</summary>
    private async Task AskForFailureAsync()
    {
        using var empty = new RocksBatch();
        await WriteAsync(empty, isDurable: false).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private long Property(string name) => _database.Property(name);
}
