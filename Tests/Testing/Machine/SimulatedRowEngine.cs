using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>
/// An open <see cref="SimulatedEngine"/>. It is strict: a reader or cursor throws after its disposal, and a cursor
/// spoils the bytes that it handed out when it moves.
/// </summary>
internal sealed class SimulatedRowEngine : IRowEngine
{
    private readonly SimulatedEngine _kind;
    private readonly SimulatedEngineFile _file;
    private Task _lastWrite = Task.CompletedTask;
    private IOException? _failure;
    private bool _isClosed;

    public SimulatedRowEngine(SimulatedEngine kind, SimulatedEngineFile file)
    {
        (_kind, _file) = (kind, file);
        Latest = new Reader(this, snapshot: null);
    }

    public IEngineReader Latest { get; }

    public EngineStatus Status => new(_file.LengthBytes, MemoryBytes: 0, SlowsWrites: false, _failure) { Wait = Wait };

    /// <summary>What the engine says that it waits for.</summary>
    internal EngineWait? Wait { get; set; }

    /// <summary>How many snapshots and cursors are not disposed.</summary>
    public int OpenReaders { get; private set; }

    /// <summary>How often cursors have moved.</summary>
    public long CursorSteps { get; private set; }

    /// <summary>The bytes of all values that gets have returned.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>How many keys the engine holds.</summary>
    public int Count => _file.Data.Count;

    /// <summary>Reading a key that ends with these bytes fails, like a block with a wrong checksum.</summary>
    public byte[]? DamagedKey { get; set; }

    /// <summary>Stops all writes, as a merge of files does when it meets damage.</summary>
    public void FailWrites() => _failure = EngineDamage.Found("a simulated block has the wrong checksum");

    /// <summary>So small that the states of tests use both batches and files, and several of those.</summary>
    public (long Least, long Most) FileBytes => (600, 2000);

    /// <summary>So small that the rows of tests are of both kinds.</summary>
    public int LargeValueBytes => 8;

    public IEngineReader Snapshot()
    {
        RequireOpen();
        OpenReaders++;
        return new Reader(this, _file.Data.Snapshot());
    }

    public IEngineBatch CreateBatch(long expectedBytes = 0) => new SimulatedBatch();

    public Task WriteAsync(IEngineBatch batch, bool isDurable) =>
        AppendAsync((SimulatedBatch)batch, isDurable ? EngineRecord.DurableBatch : EngineRecord.Batch);

    public IEngineFile CreateFile() => new SortedFile();

    public async Task IngestAsync(IEngineFile file)
    {
        await AppendAsync(((SortedFile)file).Finished, EngineRecord.File);
        _kind.Files++;
    }

    private async Task AppendAsync(SimulatedBatch batch, EngineRecord kind)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (Task before, _lastWrite) = (_lastWrite, ended.Task);
        try
        {
            await before;
            RequireOpen();
            if (_failure is not null) throw _failure;
            await _file.CompactAsync();
            RequireOpen();
            await _file.AppendAsync(batch, kind);
            if (kind != EngineRecord.File) _kind.Batches++;
        }
        catch (DiskException failure) when (failure.Failure != DiskFailure.Full)
        {
            _failure = failure;
            throw;
        }
        finally
        {
            ended.SetResult();
        }
    }

    public async Task<T> RunAsync<T>(Func<T> work, bool isUrgent)
    {
        _kind.Requests++;
        await Task.Factory.StartNew(static () => { }, default, TaskCreationOptions.None, TaskScheduler.Current);
        if (_kind.Latency is { } latency) await latency();
        RequireOpen();
        return work();
    }

    public void Reclaim(byte[] start, byte[] end)
    {
    }

    public void LimitCache(long bytes)
    {
    }

    public ValueTask DisposeAsync()
    {
        _isClosed = true;
        return default;
    }

    private void RequireOpen()
    {
        if (_isClosed) throw new FencedException("The engine is closed.");
    }

    private void RequireSound(ReadOnlySpan<byte> key)
    {
        RequireOpen();
        if (DamagedKey is not null && key.EndsWith(DamagedKey))
            throw EngineDamage.Found("a simulated block has the wrong checksum");
    }

    private sealed class SortedFile : IEngineFile
    {
        private readonly SimulatedBatch _rows = new();
        private byte[] _lastKey = [];
        private bool _isFinished;
        private bool _isDisposed;

        public SimulatedBatch Finished =>
            _isFinished && !_isDisposed ? _rows : throw new InvalidOperationException("The file is unfinished or disposed.");

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            Invariant.Require(!_isFinished && !_isDisposed && key.SequenceCompareTo(_lastKey) > 0,
                "a file takes keys in ascending order, and only while it is open");
            _lastKey = key.ToArray();
            _rows.Put(key, value);
        }

        public void Finish()
        {
            Invariant.Require(_lastKey.Length > 0, "cannot finish a file without keys");
            _isFinished = true;
        }

        public void Dispose()
        {
            _isDisposed = true;
            _rows.Dispose();
        }
    }

    private sealed class Reader(SimulatedRowEngine engine, OrderedMapSnapshot? snapshot) : IEngineReader
    {
        private bool _isDisposed;

        public void Get(ReadOnlySpan<byte> key, ByteBuffer value)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            engine.RequireSound(key);
            byte[]? found;
            bool exists = snapshot is null ? engine._file.Data.TryGet(key, out found) : snapshot.TryGet(key, out found);
            if (!exists) return;
            value.Bytes(found);
            engine.ReadBytes += found!.Length;
        }

        /// <summary>A quarter of the missing keys pass the filters, as a real engine's few do.</summary>
        public bool IsKnownMissing(ReadOnlySpan<byte> key)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (engine._isClosed || !engine._kind.HasFilters || Crc32C.Compute(key) % 4 == 0) return false;
            if (engine.DamagedKey is { } damaged && key.EndsWith(damaged)) return false;
            return !(snapshot is null ? engine._file.Data.TryGet(key, out _) : snapshot.TryGet(key, out _));
        }

        public IEngineCursor Cursor(byte[] start, byte[] end)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            Invariant.Require(start.AsSpan().SequenceCompareTo(end) < 0, "cannot open a cursor over an empty range");
            engine.RequireOpen();
            engine.OpenReaders++;
            return new RangeCursor(engine, (snapshot ?? engine._file.Data.Snapshot()).Cursor(), start, end);
        }

        public void Dispose()
        {
            Invariant.Require(snapshot is not null && !_isDisposed, "only a snapshot is disposed, and only once");
            _isDisposed = true;
            engine.OpenReaders--;
        }
    }

    private sealed class RangeCursor(SimulatedRowEngine engine, OrderedMapCursor cursor, byte[] start, byte[] end)
        : IEngineCursor
    {
        private byte[] _key = [];
        private byte[] _value = [];
        private bool _isDisposed;

        public ReadOnlyMemory<byte> Key => _key;

        public ReadOnlyMemory<byte> Value => _value;

        public bool SeekAtOrAfter(ReadOnlySpan<byte> key) =>
            Land(cursor.SeekAtOrAfter(key.SequenceCompareTo(start) < 0 ? start : key));

        public bool SeekBefore(ReadOnlySpan<byte> key) =>
            Land(cursor.SeekBefore(key.SequenceCompareTo(end) > 0 ? end : key));

        public bool MoveNext() => Land(cursor.MoveNext());

        public bool MovePrevious() => Land(cursor.MovePrevious());

        public void Dispose()
        {
            if (!_isDisposed) engine.OpenReaders--;
            _isDisposed = true;
            Spoil();
        }

        private bool Land(bool found)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            engine.RequireOpen();
            engine.CursorSteps++;
            Spoil();
            if (!found || start.AsSpan().SequenceCompareTo(cursor.Key) > 0
                || end.AsSpan().SequenceCompareTo(cursor.Key) <= 0)
                return false;
            engine.RequireSound(cursor.Key);
            (_key, _value) = ([.. cursor.Key], [.. cursor.Value]);
            return true;
        }

        private void Spoil()
        {
            Array.Fill(_key, (byte)0xEE);
            Array.Fill(_value, (byte)0xEE);
        }
    }
}
