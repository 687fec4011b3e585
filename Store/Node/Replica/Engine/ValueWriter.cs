using System.Buffers;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// One change of a space's value files. It appends values, counts garbage, and then commits a new table. Use it within
/// the lease's work, and add on a worker. Calls must not overlap. Disposing discards a change that is not committed.
/// </summary>
internal sealed class ValueWriter : IDisposable
{
    private const int BufferBytes = 256 << 10;

    /// <summary>A space's data fills about so many files, so that the collector can choose among them.</summary>
    private const int FilesPerSpace = 16;

    /// <summary>After a value that did not shrink, so many are stored without an attempt to compress them.</summary>
    private const int SkippedCompressions = 15;

    private readonly EngineAccess _access;
    private readonly RowSpace _space;
    private readonly IValueFiles _files;
    private readonly long _dataBytes;
    private readonly List<ValueFileUse> _uses;
    private readonly List<ulong> _created = [];
    private readonly List<ulong> _unflushed = [];
    private byte[] _buffer = [];
    private int _buffered;
    private int _uncompressed;

    // Whether the last of the files may grow.
    private bool _isOpen;
    private Stage _stage;

    /// <param name="dataBytes">The size of all the space's rows after this change.</param>
    public ValueWriter(EngineAccess access, RowSpace space, long dataBytes)
    {
        (_access, _space, _files, _dataBytes) = (access, space, access.Engine.Values, dataBytes);
        _uses = [.. space.Values.Table.Files];
        _isOpen = space.Values.MayAppend;
    }

    private enum Stage
    {
        Adding,
        BatchSent,
        Committed,
    }

    /// <inheritdoc cref="ValueTable.HasShrunk"/>
    public bool HasShrunk { get; init; }

    private long MaxFileBytes =>
        Math.Clamp(_dataBytes / FilesPerSpace, _access.Engine.FileBytes.Least, _access.Engine.FileBytes.Most);

    /// <summary>Whether a value belongs in a file. An earlier release could not follow its pointer.</summary>
    public bool Takes(int valueBytes, FeatureLevel level) =>
        valueBytes >= _files.LargeValueBytes && level.Number >= FeatureLevel.ValueFiles;

    /// <summary>Adds a value, and returns the row that points to it.</summary>
    public StoredRow Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        int valueAt = ValueFormat.HeadBytes + key.Length;
        Span<byte> room = Reserve(valueAt + value.Length);
        int compressedBytes = TryCompress(value, room[valueAt..]);
        if (compressedBytes == 0) value.CopyTo(room[valueAt..]);
        Span<byte> record = compressedBytes == 0 ? room : room[..(valueAt + compressedBytes)];
        ValueFormat.Seal(record, family, key, header.Version, isCompressed: compressedBytes > 0);
        return new StoredRow(header, value.Length, Advance(record.Length, key.Length + value.Length));
    }

    /// <summary>Adds a record of another file as it is.</summary>
    public ValuePointer AddCopy(ReadOnlySpan<byte> record, int rowBytes)
    {
        record.CopyTo(Reserve(record.Length));
        return Advance(record.Length, rowBytes);
    }

    /// <summary>Counts a row that no longer points to its value.</summary>
    public void CountGarbage(ValuePointer pointer, int rowBytes)
    {
        for (int i = 0; i < _uses.Count; i++)
        {
            ValueFileUse use = _uses[i];
            if (use.File == pointer.File) _uses[i] = use with { GarbageBytes = use.GarbageBytes + rowBytes };
        }
    }

    /// <summary>Takes a file out of the table. Call it before any value is added.</summary>
    public void Drop(ulong file)
    {
        if (_uses[^1].File == file) _isOpen = false;
        _uses.RemoveAll(use => use.File == file);
    }

    /// <summary>Flushes the files that are full, so that a long copy does not leave all its bytes to the end.</summary>
    public async Task FlushFullFilesAsync()
    {
        while (_unflushed.Count > 1) await FlushFirstAsync();
    }

    /// <summary>Makes the values durable, and then writes a batch that has their pointers, with the new table.</summary>
    public async Task CommitAsync(IEngineBatch batch, SpaceLease lease, bool isDurable)
    {
        await FlushAsync();
        ValueTable table = NewTable();
        byte[] key = EngineFormat.ValueTableKey(_space.Id);
        if (_uses.Count > 0) batch.Put(key, table.Encode());
        else if (_space.Values.Table.Files.Length > 0) batch.Delete(key);
        lease.Require();
        _stage = Stage.BatchSent;
        await _access.WriteAsync(batch, isDurable);
        Commit(table);
    }

    /// <summary>Ends the change of a new space, whose first checkpoint stores the table.</summary>
    public async Task CommitWithoutTableAsync()
    {
        await FlushAsync();
        Commit(NewTable());
    }

    public void Dispose()
    {
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        if (_stage == Stage.Committed || _created.Count == 0) return;
        if (_stage == Stage.BatchSent) _space.Values.AddDoubtful(_created);
        else _space.Values.Retire(_created);
        _created.Clear();
        _access.Values.Notice(_space);
    }

    private ValueTable NewTable() =>
        new ValueTable([.. _uses], _dataBytes, HasShrunk || _space.Values.Table.HasShrunk).Settled();

    private void Commit(ValueTable table)
    {
        _stage = Stage.Committed;
        bool hadFiles = _space.Values.Table.Files.Length > 0;
        _space.Values.Commit(table);
        _space.Values.MayAppend = _isOpen;
        if (hadFiles) _access.Values.Notice(_space);
    }

    /// <returns>The compressed length; 0 unless that saves an eighth.</returns>
    private int TryCompress(ReadOnlySpan<byte> value, Span<byte> room)
    {
        if (_uncompressed > 0)
        {
            _uncompressed--;
            return 0;
        }
        int length = _files.Compress(value, room[..(value.Length - (value.Length / 8))]);
        if (length == 0) _uncompressed = SkippedCompressions;
        return length;
    }

    /// <summary>Finds room for a record in the buffer, at the end of a file that may grow.</summary>
    private Span<byte> Reserve(int bytes)
    {
        if (!_isOpen || _uses[^1].WorkBytes >= MaxFileBytes) BeginFile();
        if (_unflushed is not [.., var last] || last != _uses[^1].File) _unflushed.Add(_uses[^1].File);
        // The file may grow again only after this change is committed.
        _space.Values.MayAppend = false;
        return ReserveInBuffer(bytes);
    }

    private Span<byte> ReserveInBuffer(int bytes)
    {
        if (_buffered + bytes > _buffer.Length) WriteBuffer();
        if (bytes > _buffer.Length)
        {
            if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(bytes, BufferBytes));
        }
        return _buffer.AsSpan(_buffered, bytes);
    }

    private ValuePointer Advance(int bytes, int rowBytes)
    {
        ValueFileUse use = _uses[^1];
        _uses[^1] = use with { LengthBytes = use.LengthBytes + bytes, RowBytes = use.RowBytes + rowBytes };
        _buffered += bytes;
        return new ValuePointer(use.File, use.LengthBytes, bytes);
    }

    private void BeginFile()
    {
        WriteBuffer();
        ulong file = _access.Values.NewFile();
        _space.Values.RecordNewFile(file);
        _created.Add(file);
        _uses.Add(new ValueFileUse(file, 0, 0, 0));
        _isOpen = true;
        ValueFormat.FileHeader.CopyTo(ReserveInBuffer(ValueFormat.FileHeader.Length));
        Advance(ValueFormat.FileHeader.Length, rowBytes: 0);
    }

    private void WriteBuffer()
    {
        if (_buffered == 0) return;
        _files.Append(_uses[^1].File, _uses[^1].LengthBytes - _buffered, _buffer.AsSpan(0, _buffered));
        _buffered = 0;
    }

    private async Task FlushAsync()
    {
        if (_unflushed.Count == 0) return;
        await _access.Engine.RunAsync(EndPage, isUrgent: false);
        while (_unflushed.Count > 0) await FlushFirstAsync();
    }

    private async Task FlushFirstAsync()
    {
        if (!_access.Faults.Has(FaultPoint.PointerBeforeValue)) await _files.FlushAsync(_unflushed[0]);
        _unflushed.RemoveAt(0);
    }

    /// <summary>Fills the last page, so that a later append cannot tear the values in it.</summary>
    private bool EndPage()
    {
        long shortest = _uses[^1].LengthBytes + ValueFormat.HeadBytes;
        int pageBytes = _files.PageBytes;
        int bytes = ValueFormat.HeadBytes + (int)((pageBytes - (shortest % pageBytes)) % pageBytes);
        ValueFormat.Pad(ReserveInBuffer(bytes));
        Advance(bytes, rowBytes: 0);
        WriteBuffer();
        return true;
    }
}
