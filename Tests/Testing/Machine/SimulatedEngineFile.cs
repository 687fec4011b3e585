using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>The file of a <see cref="SimulatedEngine"/>: records, each with its length and checksum.</summary>
/// <remarks>
/// Ingesting flushes this one file, but must not make earlier batches durable. So opening drops the batches after the
/// last durable one if a file was ingested since.
/// </remarks>
internal sealed class SimulatedEngineFile(IDisk disk, IDiskFile file)
{
    private readonly HashSet<string> _deletedInVain = [];
    private IDiskFile _file = file;
    private long _length;

    // Whether the next record must come after one that says that the engine was opened here.
    private bool _isJustOpened;

    /// <summary>The result of all batches.</summary>
    public OrderedMap Data { get; } = new();

    public long LengthBytes => _length;

    public static async Task<SimulatedEngineFile> OpenAsync(IDisk disk)
    {
        bool exists = (await disk.ListAsync("")).Contains(DiskEngine.Folder);
        IDiskFile file = await disk.OpenAsync(DiskEngine.Folder, create: !exists);
        byte[] content = new byte[await file.GetLengthAsync()];
        await file.ReadAsync(0, content);
        var opened = new SimulatedEngineFile(disk, file);
        opened.Replay(content);
        // Batches behind a torn one must not come back when it is overwritten.
        await file.WriteAndFlushAsync(opened._length, new byte[content.Length - opened._length]);
        await disk.FlushDirectoryAsync("");
        return opened;
    }

    public async Task AppendAsync(SimulatedBatch batch, EngineRecord kind)
    {
        byte[] record = [.. _isJustOpened ? Seal([], EngineRecord.Opening) : [], .. Seal(batch.Bytes, kind)];
        await _file.WriteAsync(_length, record);
        if (kind != EngineRecord.Batch) await _file.FlushAsync();
        (_length, _isJustOpened) = (_length + record.Length, false);
        SimulatedBatch.Apply(batch.Bytes, Data, range => Invariant.Require(_deletedInVain.Add(range),
            "an empty range is deleted again and again, which slows every cursor"));
    }

    /// <summary>Rewrites the file if most of it is outdated and the disk has room.</summary>
    public async Task CompactAsync()
    {
        if (_length < (2 * Data.KeyValueBytes) + (16 << 10)) return;
        using var all = new SimulatedBatch();
        OrderedMapCursor cursor = Data.Cursor();
        for (bool found = cursor.SeekFirst(); found; found = cursor.MoveNext()) all.Put(cursor.Key, cursor.Value);
        byte[] record = Seal(all.Bytes, EngineRecord.DurableBatch);
        IDiskFile compacted = await disk.OpenAsync(DiskEngine.TemporaryFolder, create: true);
        try
        {
            await compacted.WriteAndFlushAsync(0, record);
        }
        catch (DiskException full) when (full.Failure == DiskFailure.Full)
        {
            return;
        }
        await disk.RenameAsync(DiskEngine.TemporaryFolder, DiskEngine.Folder);
        await disk.FlushDirectoryAsync("");
        (_file, _length) = (await disk.OpenAsync(DiskEngine.Folder, create: false), record.Length);
    }

    private static byte[] Seal(ReadOnlySpan<byte> batch, EngineRecord kind)
    {
        byte[] content = [(byte)kind, .. batch];
        var record = new ByteBuffer();
        record.UInt32((uint)content.Length);
        record.UInt32(Crc32C.Compute(content));
        record.Bytes(content);
        return record.ToArray();
    }

    private void Replay(ReadOnlySpan<byte> content)
    {
        List<(EngineRecord Kind, byte[] Batch)> waiting = [];
        var reader = new ByteReader(content);
        while (reader.TryUInt32(out uint length) && length > 0 && reader.TryUInt32(out uint checksum)
            && reader.TryBytes(length, out ReadOnlySpan<byte> record) && Crc32C.Compute(record) == checksum)
        {
            var kind = (EngineRecord)record[0];
            waiting.Add((kind, record[1..].ToArray()));
            if (kind is EngineRecord.DurableBatch or EngineRecord.Opening) Apply(mayLose: kind == EngineRecord.Opening);
            _length = content.Length - reader.Rest.Length;
        }
        _isJustOpened = waiting.Count > 0;
        Apply(mayLose: true);

        void Apply(bool mayLose)
        {
            bool loses = mayLose && waiting.Exists(record => record.Kind == EngineRecord.File);
            foreach ((EngineRecord kind, byte[] batch) in waiting)
                if (!loses || kind == EngineRecord.File) SimulatedBatch.Apply(batch, Data);
            waiting.Clear();
        }
    }
}

internal enum EngineRecord : byte
{
    Batch,
    DurableBatch,
    File,
    Opening,
}

/// <summary>A batch of a <see cref="SimulatedEngine"/>.</summary>
internal sealed class SimulatedBatch : IEngineBatch
{
    private const byte Puts = 1, Deletes = 2, DeletesRange = 3;

    private readonly ByteBuffer _changes = new();

    public ReadOnlySpan<byte> Bytes => _changes.Written;

    /// <param name="inVain">Is told of each range deletion that has no effect.</param>
    public static void Apply(ReadOnlySpan<byte> batch, OrderedMap data, Action<string>? inVain = null)
    {
        var reader = new ByteReader(batch);
        while (reader.TryByte(out byte kind) && reader.TryBlock(out ReadOnlySpan<byte> key)
            && reader.TryBlock(out ReadOnlySpan<byte> second))
        {
            int before = data.Count;
            if (kind == Puts) data.Set(key, second);
            else if (kind == Deletes) data.Remove(key);
            while (kind == DeletesRange && data.Cursor() is var cursor && cursor.SeekAtOrAfter(key)
                && second.SequenceCompareTo(cursor.Key) > 0)
                data.Remove(cursor.Key);
            if (kind == DeletesRange && data.Count == before)
                inVain?.Invoke($"{Convert.ToHexString(key)}-{Convert.ToHexString(second)}");
        }
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(Puts, key, value);

    public void Delete(ReadOnlySpan<byte> key) => Add(Deletes, key, []);

    public void DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        Invariant.Require(start.SequenceCompareTo(end) < 0, "cannot delete an empty range");
        Add(DeletesRange, start, end);
    }

    public void Dispose()
    {
    }

    private void Add(byte kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> second)
    {
        _changes.Byte(kind);
        _changes.Block(key);
        _changes.Block(second);
    }
}
