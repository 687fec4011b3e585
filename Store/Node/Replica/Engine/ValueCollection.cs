using System.Buffers;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// One round of returning the space of large values that were replaced. It copies the live values of some files, and
/// then stores their new pointers in one batch. Run it within the lease's work, so that no stored row changes meanwhile.
/// </summary>
/// <remarks>The table's counts only choose the files. Whether a value is live is decided by its row alone.</remarks>
internal sealed class ValueCollection(EngineAccess access, SpaceLease lease)
{
    private const int ChunkBytes = 256 << 10;

    private readonly SpaceValues _values = lease.Space.Values;
    private readonly ByteBuffer _key = new();
    private readonly ByteBuffer _stored = new();
    private readonly List<(ColumnFamily Family, byte[] Key, StoredRow Row)> _moved = [];

    public async Task RunAsync()
    {
        List<ValueFileUse> files = ChooseFiles();
        if (files.Count == 0) return;
        using var writer = new ValueWriter(access, lease.Space, _values.Table.DataBytes);
        using IEngineBatch batch = access.Engine.CreateBatch();
        foreach (ValueFileUse use in files) writer.Drop(use.File);
        foreach (ValueFileUse use in files)
        {
            lease.Require();
            await access.Engine.RunAsync(() => CopyLiveValues(use, writer, batch), isUrgent: false);
        }
        await writer.CommitAsync(batch, lease, isDurable: true);
        if (_moved.Count > 0) await access.Engine.RunAsync(CachePointers, isUrgent: false);
    }

    /// <summary>The group's next checkpoint waits for a round, so a round reads only about one large file.</summary>
    private List<ValueFileUse> ChooseFiles()
    {
        List<ValueFileUse> files = [];
        long bytes = 0;
        foreach (ValueFileUse use in access.Values.FindCollectable(lease.Space))
        {
            // Files without a live value go even if the disk has no room for copies.
            bool isOfOtherKind = files is [var first, ..] && first.NeedsCopy != use.NeedsCopy;
            if (bytes >= access.Engine.FileBytes.Most || isOfOtherKind) break;
            files.Add(use);
            bytes += use.WorkBytes;
        }
        return files;
    }

    private bool CopyLiveValues(ValueFileUse use, ValueWriter writer, IEngineBatch batch)
    {
        Span<byte> header = stackalloc byte[ValueFormat.FileHeader.Length];
        access.Engine.Values.Read(use.File, 0, header);
        ValueFormat.CheckFileHeader(header);
        int wantedBytes = ChunkBytes;
        for (long offset = header.Length; offset < use.LengthBytes;)
        {
            int length = (int)Math.Min(wantedBytes, use.LengthBytes - offset);
            byte[] chunk = ArrayPool<byte>.Shared.Rent(length);
            try
            {
                access.Engine.Values.Read(use.File, offset, chunk.AsSpan(0, length));
                offset += CopyWholeRecords(chunk.AsSpan(0, length), offset, out int nextRecordBytes);
                wantedBytes = Math.Max(ChunkBytes, nextRecordBytes);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(chunk);
            }
        }
        return true;

        // Returns how many bytes of the chunk it has dealt with.
        int CopyWholeRecords(ReadOnlySpan<byte> chunk, long chunkOffset, out int recordBytes)
        {
            int done = 0;
            recordBytes = 0;
            // At the start of a chunk, an incomplete head is the end of a damaged file.
            while (done == 0 || chunk.Length - done >= ValueFormat.HeadBytes)
            {
                recordBytes = ValueFormat.LengthOf(chunk[done..], use.LengthBytes - chunkOffset - done);
                if (recordBytes > chunk.Length - done) break;
                var place = new ValuePointer(use.File, chunkOffset + done, recordBytes);
                CopyIfLive(chunk.Slice(done, recordBytes), place, writer, batch);
                done += recordBytes;
            }
            return done;
        }
    }

    private void CopyIfLive(ReadOnlySpan<byte> bytes, ValuePointer place, ValueWriter writer, IEngineBatch batch)
    {
        ValueRecord record = ValueFormat.Read(bytes);
        if (record.Family is not { } family || access.Faults.Has(FaultPoint.LiveValueReclaimed)) return;
        if (FindRow(family, record, place) is not { } row || row.Pointer != place) return;
        StoredRow moved = row with { Pointer = writer.AddCopy(bytes, record.Key.Length + row.ValueBytes) };
        ReadOnlySpan<byte> key = EngineFormat.RowKey(_key, lease.Space.Id, family, record.Key);
        batch.Put(key, EngineFormat.PointerValue(_stored, moved));
        _moved.Add((family, record.Key.ToArray(), moved));
    }

    /// <summary>The stored row of a record's key; null if it has none that could point to the record.</summary>
    private StoredRow? FindRow(ColumnFamily family, in ValueRecord record, ValuePointer place)
    {
        if (_values.CacheOwner is { } owner
            && access.Cache.TryGetRow(owner + (int)family, record.Key, out StoredRow? cached))
        {
            if (cached?.Header.Version != record.Version) return null;
            // The cache may hold a pointer from before an earlier round.
            if (cached.Value.Pointer == place) return cached;
        }
        _stored.Clear();
        access.Engine.Latest.Get(EngineFormat.RowKey(_key, lease.Space.Id, family, record.Key), _stored);
        return _stored.Length == 0 ? null : EngineFormat.ReadStoredRow(_stored.Written, out _);
    }

    private bool CachePointers()
    {
        if (_values.CacheOwner is not { } owner) return false;
        foreach ((ColumnFamily family, byte[] key, StoredRow row) in _moved)
            access.Cache.Put(owner + (int)family, key, EngineFormat.PointerValue(_stored, row));
        return true;
    }
}
