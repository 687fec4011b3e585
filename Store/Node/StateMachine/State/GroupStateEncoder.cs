using System.Buffers;
using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Writes a snapshot's content piece by piece, into buffers of any size; equal states give equal
/// bytes.</summary>
/// <remarks>Invariant: within a feature level these bytes never change, because replicas compare their digests.
/// </remarks>
internal sealed class GroupStateEncoder : IDisposable
{
    private readonly GroupStateSnapshot _snapshot;
    private readonly SnapshotFormat _format;
    private readonly Session[] _sessions;
    private readonly ByteBuffer _scratch = new();
    private readonly IEnumerator<bool> _items;

    /// <summary>
    /// The part of the current item that is still unwritten: its numeric fields, then up to two arrays that are copied
    /// straight to the output.
    /// </summary>
    private ReadOnlyMemory<byte> _numbers;
    private ReadOnlyMemory<byte> _first;
    private ReadOnlyMemory<byte> _second;

    public GroupStateEncoder(GroupStateSnapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        _snapshot = snapshot;
        _format = SnapshotFormat.For(snapshot.Level);
        _sessions = (Session[])snapshot.Sessions.Clone();
        Array.Sort(_sessions, (left, right) => left.Id.CompareTo(right.Id));
        _items = Items().GetEnumerator();
    }

    /// <summary>Writes the next bytes, filling the whole buffer unless the content ends.</summary>
    /// <returns>The number of bytes written; 0 at the end of the content.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    public int Fill(Span<byte> buffer)
    {
        int filled = 0;
        while (filled < buffer.Length)
        {
            filled += Take(ref _numbers, buffer[filled..]);
            filled += Take(ref _first, buffer[filled..]);
            filled += Take(ref _second, buffer[filled..]);
            if (filled < buffer.Length && !_items.MoveNext()) break;
        }
        return filled;
    }

    /// <summary>Like <see cref="Fill"/>, but the bytes are only added to a CRC-32C.</summary>
    internal int AddToChecksum(ref uint checksum, int mostBytes)
    {
        byte[] slice = ArrayPool<byte>.Shared.Rent(mostBytes);
        int filled = Fill(slice.AsSpan(0, mostBytes));
        checksum = Crc32C.Append(checksum, slice.AsSpan(0, filled));
        ArrayPool<byte>.Shared.Return(slice);
        return filled;
    }

    /// <summary>Ends the encoding early. Call it before the snapshot is disposed.</summary>
    public void Dispose() => _items.Dispose();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Take(ref ReadOnlyMemory<byte> from, Span<byte> target)
    {
        int count = Math.Min(from.Length, target.Length);
        if (count == 0) return 0;
        from.Span[..count].CopyTo(target);
        from = from[count..];
        return count;
    }

    /// <summary>Prepares one item per step; the values it yields mean nothing.</summary>
    private IEnumerable<bool> Items()
    {
        WriteHead();
        yield return true;
        foreach (byte[] part in _snapshot.Merges.Incoming?.Chunks ?? [])
        {
            WritePart(part);
            yield return true;
        }
        foreach (Session session in _sessions)
        {
            WriteSession(session);
            yield return true;
            foreach ((ulong sequence, Outcome outcome) in session.Kept())
            {
                WriteKept((uint)(sequence - session.First), outcome);
                yield return true;
            }
        }
        for (int family = 0; family < IRows.Families; family++)
        {
            WriteFamily(family);
            yield return true;
            using IRowCursor cursor = _snapshot.Rows.Cursor((ColumnFamily)family);
            for (bool found = cursor.SeekAtOrAfter([]); found; found = cursor.MoveNext())
            {
                WriteRow(cursor.Key, cursor.Value, cursor.Header);
                yield return true;
            }
        }
        _scratch.Clear();
        if (_format.HasVersions) WriteTransactions(_snapshot.Transactions);
        _scratch.UInt32(SnapshotFormat.EndMagic);
        _numbers = _scratch.WrittenMemory;
        yield return true;
    }

    private void WriteTransactions(TransactionsSnapshot transactions)
    {
        _scratch.UInt64((ulong)transactions.AbortCounter);
        _scratch.UInt32((uint)transactions.All.Length);
        foreach (OpenTransaction open in transactions.All)
        {
            _scratch.UInt32((uint)open.EncodedBytes);
            open.Write(_scratch);
        }
    }

    private void WriteHead()
    {
        _scratch.Clear();
        _scratch.UInt32(SnapshotFormat.Magic);
        _scratch.UInt32(_format.Version);
        _scratch.UInt32(0);
        _scratch.Block(_snapshot.Descriptor.Encode());
        _scratch.Block(_snapshot.Limits.Encode());
        _scratch.UInt64(_snapshot.LastApplied.Term.Value);
        _scratch.UInt64(_snapshot.LastApplied.Index.Value);
        _scratch.UInt64((ulong)_snapshot.GroupTimeMilliseconds);
        _scratch.UInt32(_snapshot.NextSession);
        _scratch.UInt32((uint)_sessions.Length);
        _scratch.UInt32((uint)_snapshot.Forgotten.Length);
        foreach ((GroupId group, uint newest) in _snapshot.Forgotten)
        {
            _scratch.UInt32(group.Value);
            _scratch.UInt32(newest);
        }
        WriteMerges(_snapshot.Merges);
        if (_format.HasVersions)
        {
            _scratch.Block(_snapshot.Level.Encode());
            _scratch.UInt64(_snapshot.LastVersion);
        }
        if (_snapshot.IsSealed) _scratch.Byte(SnapshotFormat.Sealed);
        _scratch.PatchUInt32(8, (uint)(_scratch.Length - SnapshotFormat.PreambleBytes));
        _numbers = _scratch.WrittenMemory;
    }

    private void WriteMerges(MergeState merges)
    {
        _scratch.UInt64(merges.Last.Value);
        _scratch.Byte((byte)merges.Outcome);
        _scratch.Byte(merges.Frozen is null ? (byte)0 : (byte)1);
        if (merges.Frozen is { } frozen)
        {
            _scratch.UInt64(frozen.Merge.Value);
            _scratch.UInt32(frozen.Target.Value);
        }
        _scratch.Byte(merges.Incoming is null ? (byte)0 : (byte)1);
        if (merges.Incoming is not { } incoming) return;
        _scratch.UInt64(incoming.Merge.Value);
        _scratch.Block(incoming.Source.Encode());
        _scratch.UInt32((uint)incoming.TotalBytes);
        _scratch.UInt32(incoming.Checksum);
        _scratch.UInt32((uint)incoming.Chunks.Length);
    }

    private void WritePart(byte[] part)
    {
        _scratch.Clear();
        _scratch.UInt32((uint)part.Length);
        _numbers = _scratch.WrittenMemory;
        _first = part;
    }

    private void WriteSession(Session session)
    {
        _scratch.Clear();
        _scratch.UInt64(session.Id);
        _scratch.UInt64((ulong)session.TimeoutMilliseconds);
        _scratch.UInt64((ulong)session.LastUsedMilliseconds);
        _scratch.UInt64(session.First);
        _scratch.UInt32(session.UsedBy.Value);
        _scratch.UInt32((uint)session.KeptCount);
        _numbers = _scratch.WrittenMemory;
    }

    private void WriteKept(uint offset, Outcome outcome)
    {
        _scratch.Clear();
        _scratch.UInt32(offset);
        _scratch.Byte((byte)outcome.Status);
        _scratch.Byte(outcome.Value is null ? (byte)0 : (byte)1);
        _scratch.UInt32((uint)(outcome.Value?.Length ?? 0));
        if (_format.HasVersions)
        {
            _scratch.UInt64((ulong)outcome.Version.Version);
            _scratch.UInt32((uint)outcome.Version.Detail);
        }
        _numbers = _scratch.WrittenMemory;
        _first = outcome.Value;
    }

    private void WriteFamily(int family)
    {
        _scratch.Clear();
        _scratch.Byte((byte)family);
        _scratch.UInt64((ulong)_snapshot.Rows.CountOf((ColumnFamily)family));
        _numbers = _scratch.WrittenMemory;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    private void WriteRow(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, RowHeader header)
    {
        _scratch.Clear();
        _scratch.UInt32((uint)key.Length);
        bool hasDeadline = header.DeadlineMilliseconds != 0;
        _scratch.UInt32((uint)value.Length | (hasDeadline ? SnapshotFormat.HasDeadline : 0));
        if (_format.HasVersions) _scratch.UInt64(header.Version);
        if (hasDeadline) _scratch.UInt64((ulong)header.DeadlineMilliseconds);
        _numbers = _scratch.WrittenMemory;
        _first = key;
        _second = value;
    }
}
