using System.Buffers.Binary;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>The batch that is being composed. The memory is reused: no allocation per batch, record or entry.</summary>
/// <remarks>
/// A batch is written as whole pages: it is preceded by the existing content of its first page, and padded with zeros.
/// Writing a partial page would force the operating system to read the rest of that page from disk unless it is cached,
/// and the pages of a recycled file are rarely cached.
/// </remarks>
internal sealed class LogBuffer(uint seed)
{
    private const int KeptBytes = 20 << 20;

    // The start of this array corresponds to the start of a page in the file.
    private byte[] _bytes = NewArray(64 << 10);
    private int _length;

    /// <summary>The number of already written bytes that precede the batch in its first page.</summary>
    public int LeadBytes { get; private set; }

    /// <summary>Whether the batch has no records.</summary>
    public bool IsEmpty => LengthBytes == LogFormat.BatchHeaderBytes;

    /// <summary>The batch's length so far, including its header.</summary>
    public int LengthBytes => _length - LeadBytes;

    /// <summary>Positions the next batch after the existing content of a file.</summary>
    /// <param name="written">The file's content: all of it, or a tail that starts at a page boundary.</param>
    public void Follow(ReadOnlySpan<byte> written)
    {
        LeadBytes = written.Length % LogFormat.PageBytes;
        written[^LeadBytes..].CopyTo(_bytes);
        _length = LeadBytes;
    }

    public void Begin()
    {
        if (_bytes.Length > KeptBytes)
        {
            byte[] smaller = NewArray(64 << 10);
            _bytes.AsSpan(0, LeadBytes).CopyTo(smaller);
            _bytes = smaller;
        }
        _length = LeadBytes + LogFormat.BatchHeaderBytes;
    }

    /// <summary>Fills in the batch header and pads the batch to its final length.</summary>
    /// <param name="fileBytes">
    /// The number of bytes from the start of the batch's first page to the end of the file. If the last page would
    /// extend past the end of the file, it is not padded to a full page.
    /// </param>
    /// <returns>
    /// The pages to write, which start <see cref="LeadBytes"/> bytes before the batch's offset in the file. Valid until
    /// the next <see cref="Follow"/> or <see cref="Begin"/>.
    /// </returns>
    public ReadOnlyMemory<byte> Seal(in BatchHeader header, long fileBytes)
    {
        int bodyLength = LengthBytes - LogFormat.BatchHeaderBytes;
        int end = LogFormat.Align(_length);
        int pages = (end + LogFormat.PageBytes - 1) / LogFormat.PageBytes * LogFormat.PageBytes;
        if (pages > fileBytes) pages = end;
        Reserve(pages - _length).Clear();
        _length = end;
        LogFormat.SealBatch(_bytes.AsSpan(LeadBytes), bodyLength, header, seed);
        return _bytes.AsMemory(0, pages);
    }

    /// <summary>Positions the next batch after the sealed one, which has now been written.</summary>
    public void Written() => Follow(_bytes.AsSpan(0, _length));

    public void WriteMeta(GroupId group, in GroupMeta meta, SnapshotEffect effect)
    {
        Span<byte> record = Reserve(LogFormat.MetaBytes);
        record[0] = (byte)RecordKind.Meta;
        BinaryPrimitives.WriteUInt32LittleEndian(record[1..], group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[5..], meta.Incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(record[13..], meta.Replica.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[21..], meta.Removed.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[29..], meta.HardState.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[37..], meta.HardState.VotedFor.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[45..], meta.HardState.Commit.Value);
        record[53] = (byte)effect;
        BinaryPrimitives.WriteUInt64LittleEndian(record[54..], meta.Snapshot?.Last.Index.Value ?? 0);
        BinaryPrimitives.WriteUInt64LittleEndian(record[62..], meta.Snapshot?.Last.Term.Value ?? 0);
        BinaryPrimitives.WriteInt64LittleEndian(record[70..], meta.Snapshot?.LengthBytes ?? 0);
        BinaryPrimitives.WriteUInt32LittleEndian(record[78..], meta.Snapshot?.Checksum ?? 0);
    }

    public void WriteEntries(RecordKind kind, GroupId group, ReadOnlySpan<LogEntry> entries)
    {
        Span<byte> header = Reserve(LogFormat.EntriesHeaderBytes);
        header[0] = (byte)kind;
        BinaryPrimitives.WriteUInt32LittleEndian(header[1..], group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[5..], entries[0].Index.Value);
        BinaryPrimitives.WriteInt32LittleEndian(header[13..], entries.Length);
        foreach (ref readonly LogEntry entry in entries)
        {
            Span<byte> record = Reserve(LogFormat.EntryBytes(entry));
            BinaryPrimitives.WriteUInt64LittleEndian(record, entry.Term.Value);
            record[8] = (byte)entry.Kind;
            BinaryPrimitives.WriteInt32LittleEndian(record[9..], entry.Payload.Length);
            entry.Payload.Span.CopyTo(record[LogFormat.EntryHeaderBytes..]);
        }
    }

    public void WriteFormation(ReadOnlySpan<byte> formation)
    {
        int noteBytes = FormationNote.SeparateBytes(formation);
        if (noteBytes > 0) WriteFormationRecord(formation[..noteBytes]);
        WriteFormationRecord(formation[noteBytes..]);
    }

    private void WriteFormationRecord(ReadOnlySpan<byte> formation)
    {
        Span<byte> record = Reserve(LogFormat.FormationHeaderBytes + formation.Length);
        record[0] = (byte)RecordKind.Formation;
        BinaryPrimitives.WriteInt32LittleEndian(record[1..], formation.Length);
        formation.CopyTo(record[LogFormat.FormationHeaderBytes..]);
    }

    // An array on the pinned heap never moves, so it need not be pinned for each write.
    private static byte[] NewArray(int length) => GC.AllocateUninitializedArray<byte>(length, pinned: true);

    private Span<byte> Reserve(int count)
    {
        int needed = checked(_length + count);
        if (needed > _bytes.Length)
        {
            // The margin keeps a batch that is only a little longer than the last from doubling the buffer.
            long wanted = Math.Max((needed * 9L / 8) + LogFormat.PageBytes, _bytes.Length * 2L);
            byte[] larger = NewArray((int)Math.Min(Array.MaxLength, wanted));
            _bytes.AsSpan(0, _length).CopyTo(larger);
            _bytes = larger;
        }
        Span<byte> reserved = _bytes.AsSpan(_length, count);
        _length = needed;
        return reserved;
    }
}
