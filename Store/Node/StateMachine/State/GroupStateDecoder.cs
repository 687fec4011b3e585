using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Builds a state from a snapshot's content, which may arrive in pieces of any size. It buffers at most one incomplete
/// item, and is unusable after it has thrown.
/// </summary>
internal sealed partial class GroupStateDecoder
{
    private readonly StoreLimits _limits;
    private readonly IRows _rows;
    private byte[] _buffer = new byte[4096];
    private int _length;
    private Part _part = Part.Head;
    private GroupState.Restoration? _state;
    private SnapshotFormat _format = SnapshotFormat.For(FeatureLevel.First);

    private uint _sessionsLeft;
    private ulong _lastSession;
    private Session? _session;
    private uint _keptLeft;
    private long _lastKept;

    private int _family = -1;
    private ulong _itemsLeft;
    private readonly ByteBuffer _lastKey = new();

    /// <param name="limits">This store's limits. A snapshot with different ones is refused.</param>
    public GroupStateDecoder(StoreLimits limits)
        : this(limits, new MemoryRows())
    {
    }

    /// <param name="rows">Receive the rows. The caller owns them until it has the complete state.</param>
    internal GroupStateDecoder(StoreLimits limits, IRows rows)
    {
        ArgumentNullException.ThrowIfNull(limits);
        _limits = limits;
        _rows = rows;
    }

    internal FaultPoints Faults { get; init; }

    /// <summary>If set, it gets the rows instead of the state.</summary>
    internal RowTaker? TakeRow { get; init; }

    /// <summary>The state's feature level. It is known before the first row.</summary>
    internal FeatureLevel Level => _state?.State.Level ?? FeatureLevel.First;

    /// <summary>The estimated heap use of what has been decoded so far.</summary>
    internal long MemoryBytes => _state?.State.MemoryBytes ?? 0;

    private enum Part
    {
        Head,
        Incoming,
        Session,
        Kept,
        Family,
        Row,
        AbortCounter,
        Transaction,
        End,
        Done,
    }

    /// <summary>Takes the next bytes.</summary>
    /// <exception cref="InvalidDataException">The content is malformed; the message says where.</exception>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public void Add(ReadOnlySpan<byte> bytes)
    {
        Reserve(_length + bytes.Length);
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length += bytes.Length;
        int read = 0;
        while (TryRead(_buffer.AsSpan(read, _length - read), out int count)) read += count;
        _length -= read;
        _buffer.AsSpan(read, _length).CopyTo(_buffer);
    }

    /// <summary>The state, once all content was added.</summary>
    /// <exception cref="InvalidDataException">The content is cut short.</exception>
    public GroupState Complete()
    {
        if (_state is null || (_part != Part.Done && !Faults.Has(FaultPoint.MergeDropsTail))) throw Malformed("it is cut short");
        return _state.State;
    }

    /// <summary>Reads one item if all of it is there.</summary>
    private bool TryRead(ReadOnlySpan<byte> bytes, out int count) => _part switch
    {
        Part.Head => TryReadHead(bytes, out count),
        Part.Incoming => TryReadIncoming(bytes, out count),
        Part.Session => TryReadSession(bytes, out count),
        Part.Kept => TryReadKept(bytes, out count),
        Part.Family => TryReadFamily(bytes, out count),
        Part.Row => TryReadRow(bytes, out count),
        Part.AbortCounter => TryReadAbortCounter(bytes, out count),
        Part.Transaction => TryReadTransaction(bytes, out count),
        Part.End => TryReadEnd(bytes, out count),
        _ => RefuseMore(bytes, out count),
    };

    private bool TryReadHead(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        if (bytes.Length < SnapshotFormat.PreambleBytes) return false;
        var reader = new ByteReader(bytes);
        if (!reader.TryUInt32(out uint magic) || magic != SnapshotFormat.Magic)
            throw Malformed("its start marker is wrong");
        reader.TryUInt32(out uint version);
        _format = SnapshotFormat.Of(version);
        reader.TryUInt32(out uint length);
        if (length > SnapshotFormat.MaxHeadBytes)
            throw Malformed($"its header has an invalid length of {length} bytes");
        if (!reader.TryBytes(length, out ReadOnlySpan<byte> head)) return false;
        ReadHead(head);
        count = SnapshotFormat.PreambleBytes + (int)length;
        return true;
    }

    private void ReadHead(ReadOnlySpan<byte> head)
    {
        var reader = new FieldReader(head);
        ReadOnlySpan<byte> descriptor = reader.ReadBytes(), limits = reader.ReadBytes();
        var last = new EntryId(new Term(reader.ReadUInt64()), new LogIndex(reader.ReadUInt64()));
        ulong time = reader.ReadUInt64();
        uint nextSession = reader.ReadUInt32();
        _sessionsLeft = reader.ReadUInt32();
        List<(GroupId Group, uint Newest)> forgotten = ReadForgotten(ref reader);
        MergeState merges = ReadMerges(ref reader);
        (FeatureLevel level, ulong lastVersion) = ReadLevel(ref reader);
        bool isSealed = _format.HasVersions && reader.Remaining > 0;
        if (isSealed) reader.Require(reader.ReadByte() == SnapshotFormat.Sealed);
        if (!reader.IsComplete) throw Malformed("its header has the wrong length");
        if (StoreLimits.Decode(limits) != _limits)
            throw Malformed("its limits differ from this cluster's");
        if (time > long.MaxValue || nextSession == 0 || _sessionsLeft > (uint)_limits.MaxSessions)
            throw Malformed("a number in its header is out of bounds");
        _state = new GroupState.Restoration(
            GroupDescriptor.Decode(descriptor), _limits, last, (long)time, nextSession, _rows, Faults);
        foreach ((GroupId group, uint newest) in forgotten) _state.Forget(group, newest);
        _state.SetLevel(level, lastVersion);
        if (isSealed) _state.Seal();
        _state.Add(merges);
        _part = _partsLeft > 0 ? Part.Incoming : AfterIncoming;
    }

    private (FeatureLevel Level, ulong LastVersion) ReadLevel(ref FieldReader reader)
    {
        if (!_format.HasVersions) return (FeatureLevel.First, 0);
        var level = FeatureLevel.Decode(reader.ReadBytes());
        ulong lastVersion = reader.ReadUInt64();
        if (level is null || lastVersion is 0 or > long.MaxValue)
            throw Malformed("its level or last version is cut short or invalid");
        return level.WhyUnknown is { } why
            ? throw new InvalidDataException($"The snapshot {why}")
            : (level, lastVersion);
    }

    private static List<(GroupId Group, uint Newest)> ReadForgotten(ref FieldReader reader)
    {
        var forgotten = new List<(GroupId Group, uint Newest)>();
        for (uint count = reader.ReadUInt32(); count > 0; count--)
        {
            uint group = reader.ReadUInt32(), newest = reader.ReadUInt32();
            if (newest == 0 || (forgotten.Count > 0 && group <= forgotten[^1].Group.Value))
                throw Malformed("its list of expired sessions is invalid");
            forgotten.Add((new GroupId(group), newest));
        }
        return forgotten;
    }

    private bool TryReadSession(ReadOnlySpan<byte> bytes, out int count)
    {
        count = SnapshotFormat.SessionBytes;
        if (bytes.Length < count) return false;
        var reader = new ByteReader(bytes);
        reader.TryUInt64(out ulong id);
        reader.TryUInt64(out ulong timeout);
        reader.TryUInt64(out ulong lastUsed);
        reader.TryUInt64(out ulong first);
        reader.TryUInt32(out uint usedBy);
        reader.TryUInt32(out _keptLeft);
        var session = new SessionId(id);
        // Sessions opened by other groups came here through a split or a merge.
        bool isAssigned = session.Number > 0
            && (session.Group != _state!.State.Descriptor.Group || session.Number < _state.NextSession);
        if (id <= _lastSession || !isAssigned || first == 0 || timeout == 0
            || timeout > (ulong)_limits.SessionTimeoutMilliseconds
            || lastUsed > (ulong)_state!.State.GroupTimeMilliseconds
            || _keptLeft > (uint)_limits.SessionWindow)
            throw Malformed($"session {id} has a number out of bounds");
        _session = new Session(id, (long)timeout, (long)lastUsed, _state.Stamp) { UsedBy = new GroupId(usedBy) };
        _session.Acknowledge(first);
        _lastSession = id;
        _lastKept = -1;
        _part = Part.Kept;
        EndKeptIfDone();
        return true;
    }

    private bool TryReadKept(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        if (bytes.Length < _format.KeptBytes) return false;
        var reader = new ByteReader(bytes);
        reader.TryUInt32(out uint offset);
        reader.TryByte(out byte status);
        reader.TryByte(out byte hasValue);
        reader.TryUInt32(out uint length);
        ulong version = 0;
        uint detail = 0;
        if (_format.HasVersions) _ = reader.TryUInt64(out version) & reader.TryUInt32(out detail);
        var outcome = new Outcome((AnswerStatus)status, Version: new FoundVersion((long)version, detail));
        bool isKnown = outcome.Status == AnswerStatus.Counted
            ? _state!.State.Level.Number >= FeatureLevel.Ranges && version <= long.MaxValue
            : version <= _state!.LastVersion
                && (_format.HasVersions || outcome.Status is not (AnswerStatus.Committed or AnswerStatus.Conflict));
        bool valid =
            isKnown && outcome.IsRecorded && offset > _lastKept && offset < (uint)_limits.SessionWindow && hasValue <= 1
            && (hasValue == 0 ? length == 0 : outcome.Status == AnswerStatus.Mismatch
                || (outcome.Status == AnswerStatus.Committed && length > 0 && length % WriteResults.ResultBytes == 0)
                || (outcome.Status == AnswerStatus.Conflict && length == WriteResults.BoundedBytes
                    && _state.State.Level.Number >= FeatureLevel.BoundedIncrements))
            && length <= (uint)_limits.MaxValueBytes
            && _session!.KeptBytes + length <= _limits.SessionAnswerBytes
            && offset <= ulong.MaxValue - _session.First && detail <= int.MaxValue;
        if (!valid) throw Malformed($"session {_lastSession} has an invalid recorded answer");
        if (!reader.TryBytes(length, out ReadOnlySpan<byte> value)) return false;
        if (hasValue == 1) outcome = outcome with { Value = value.ToArray() };
        _session!.Keep(_session.First + offset, outcome);
        _lastKept = offset;
        _keptLeft--;
        EndKeptIfDone();
        count = _format.KeptBytes + (int)length;
        return true;
    }

    private void EndKeptIfDone()
    {
        if (_keptLeft > 0) return;
        _state!.Add(_session!);
        _sessionsLeft--;
        _part = _sessionsLeft > 0 ? Part.Session : Part.Family;
    }

    private bool TryReadFamily(ReadOnlySpan<byte> bytes, out int count)
    {
        count = SnapshotFormat.FamilyBytes;
        if (bytes.Length < count) return false;
        var reader = new ByteReader(bytes);
        reader.TryByte(out byte family);
        reader.TryUInt64(out _itemsLeft);
        if (family != ++_family) throw Malformed($"column family {family} was found instead of {_family}");
        _lastKey.Clear();
        _part = Part.Row;
        EndFamilyIfDone();
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    private bool TryReadRow(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        if (bytes.Length < _format.RowBytes) return false;
        var reader = new ByteReader(bytes);
        reader.TryUInt32(out uint keyLength);
        reader.TryUInt32(out uint valueLength);
        ulong version = 0, deadline = 0;
        bool hasDeadline = _format.HasVersions && (valueLength & SnapshotFormat.HasDeadline) != 0;
        if (hasDeadline) valueLength ^= SnapshotFormat.HasDeadline;
        if (keyLength == 0 || keyLength > (uint)_limits.MaxKeyBytes || valueLength > (uint)_limits.MaxValueBytes)
            throw Malformed($"a row claims a key of {keyLength} and a value of {valueLength} bytes");
        if (_format.HasVersions) reader.TryUInt64(out version);
        if (hasDeadline && !reader.TryUInt64(out deadline)) return false;
        if (version > _state!.LastVersion || deadline >= long.MaxValue || (hasDeadline && deadline == 0))
            throw Malformed("a row has an impossible version or deadline");
        if (!reader.TryBytes(keyLength, out ReadOnlySpan<byte> key)) return false;
        if (!reader.TryBytes(valueLength, out ReadOnlySpan<byte> value)) return false;
        if (key.SequenceCompareTo(_lastKey.Written) <= 0)
            throw Malformed("its keys are not in order");
        if (!_state.State.Descriptor.Contains(key)) throw Malformed("it holds a key outside of its range");
        var header = new RowHeader(version, (long)deadline);
        if (TakeRow is { } take) take((ColumnFamily)_family, key, value, header);
        else _state.Add((ColumnFamily)_family, key, value, header);
        _lastKey.Clear();
        _lastKey.Bytes(key);
        _itemsLeft--;
        EndFamilyIfDone();
        count = bytes.Length - reader.Rest.Length;
        return true;
    }

    private void EndFamilyIfDone()
    {
        if (_itemsLeft > 0) return;
        _part = _family < (int)ColumnFamily.Write ? Part.Family : _format.HasVersions ? Part.AbortCounter : Part.End;
    }

    private bool TryReadEnd(ReadOnlySpan<byte> bytes, out int count)
    {
        count = SnapshotFormat.EndBytes;
        if (bytes.Length < count) return false;
        var reader = new ByteReader(bytes);
        if (!reader.TryUInt32(out uint magic) || magic != SnapshotFormat.EndMagic)
            throw Malformed("its end marker is wrong");
        _part = Part.Done;
        return true;
    }

    private static bool RefuseMore(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        return bytes.IsEmpty ? false : throw Malformed("bytes follow its end");
    }

    private void Reserve(int length)
    {
        if (length <= _buffer.Length) return;
        Array.Resize(ref _buffer, Math.Max(length, 2 * _buffer.Length));
    }

    private static InvalidDataException Malformed(string why) => new(
        $"The snapshot's content is malformed: {why}. Restore this replica from another one.");
}

internal delegate void RowTaker(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header);
