using System.Buffers.Binary;
using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.Testing;

/// <summary>
/// The value files of a <see cref="SimulatedRowEngine"/>. A flush stores a whole file under a key of the engine's own
/// file, so a crash loses all that was not flushed.
/// </summary>
internal sealed class SimulatedValueFiles : IValueFiles
{
    /// <summary>The first byte of those keys, which no row has.</summary>
    public const byte Area = 2;

    private readonly SimulatedRowEngine _engine;
    private readonly SortedDictionary<ulong, List<byte>> _files = [];

    public SimulatedValueFiles(SimulatedRowEngine engine, OrderedMap data)
    {
        _engine = engine;
        OrderedMapCursor stored = data.Cursor();
        for (bool found = stored.SeekAtOrAfter([Area]); found; found = stored.MoveNext())
            _files[BinaryPrimitives.ReadUInt64BigEndian(stored.Key.AsSpan(1))] = [.. stored.Value];
    }

    /// <summary>So small that the rows of tests are of both kinds.</summary>
    public int LargeValueBytes => 8;

    public int PageBytes => 32;

    /// <summary>The size of all files.</summary>
    public long Bytes => _files.Values.Sum(file => (long)file.Count);

    /// <summary>How many bytes were read.</summary>
    public long ReadBytes { get; private set; }

    public IReadOnlyList<ulong> List() => [.. _files.Keys];

    public void Append(ulong file, long offset, ReadOnlySpan<byte> bytes)
    {
        _engine.RequireOpen();
        if (offset == 0) _files.Add(file, []);
        Invariant.Require(_files[file].Count == offset, "a value file grows only at its end");
        _files[file].AddRange(bytes);
    }

    public Task FlushAsync(ulong file)
    {
        var batch = new SimulatedBatch();
        batch.Put(KeyOf(file), [.. _files[file]]);
        return _engine.StoreValueFileAsync(batch, EngineRecord.File);
    }

    public void Read(ulong file, long offset, Span<byte> buffer)
    {
        _engine.RequireOpen();
        if (!_files.TryGetValue(file, out List<byte>? bytes) || bytes.Count < offset + buffer.Length)
            throw EngineDamage.Found($"the values in file {file} are missing");
        bytes.Slice((int)offset, buffer.Length).CopyTo(buffer);
        ReadBytes += buffer.Length;
    }

    public Task DeleteAsync(ulong file)
    {
        _engine.RequireOpen();
        _files.Remove(file);
        var batch = new SimulatedBatch();
        batch.Delete(KeyOf(file));
        return _engine.StoreValueFileAsync(batch, EngineRecord.Batch);
    }

    /// <summary>Only a value of one repeated byte shrinks, to half of its length.</summary>
    public int Compress(ReadOnlySpan<byte> value, Span<byte> buffer)
    {
        if (value.ContainsAnyExcept(value[0])) return 0;
        value[..(value.Length / 2)].CopyTo(buffer);
        return value.Length / 2;
    }

    public bool TryDecompress(ReadOnlySpan<byte> compressed, Span<byte> buffer)
    {
        buffer.Fill(compressed[0]);
        return compressed.Length == buffer.Length / 2;
    }

    /// <summary>Changes one bit of a stored value.</summary>
    public void Damage(ReadOnlySpan<byte> value)
    {
        foreach (List<byte> file in _files.Values)
        {
            int at = file.ToArray().AsSpan().IndexOf(value);
            if (at < 0) continue;
            file[at + value.Length - 1] ^= 1;
            return;
        }
        throw new InvalidOperationException("No file has that value.");
    }

    private static byte[] KeyOf(ulong file)
    {
        byte[] key = new byte[1 + sizeof(ulong)];
        key[0] = Area;
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(1), file);
        return key;
    }
}
