using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Decodes the group's merge state.</content>
internal sealed partial class GroupStateDecoder
{
    private uint _partsLeft;
    private readonly List<byte[]> _parts = [];

    /// <summary>Creates a decoder for the content that the source of a merge sends.</summary>
    internal GroupStateDecoder(StoreLimits limits, FaultPoints faults)
        : this(limits) => Faults = faults;

    private Part AfterIncoming => _sessionsLeft > 0 ? Part.Session : Part.Family;

    private MergeState ReadMerges(ref FieldReader reader)
    {
        var last = new MergeId(reader.ReadUInt64());
        var outcome = (MergeOutcome)reader.ReadByte(max: (byte)MergeOutcome.Abandoned);
        reader.Require((last.Value == 0) == (outcome == MergeOutcome.None));
        FrozenMerge? frozen =
            reader.ReadBool() ? new(new MergeId(reader.ReadUInt64()), new GroupId(reader.ReadUInt32())) : null;
        IncomingMerge? incoming = reader.ReadBool() ? ReadIncomingHead(ref reader) : null;
        reader.Require(frozen is null || (frozen.Merge > last && frozen.Target.Value > 0 && incoming is null));
        reader.Require(incoming is null || incoming.Merge > last);
        return reader.IsSound
            ? new MergeState(last, outcome, frozen, incoming)
            : throw Malformed("its merge state is cut short or invalid");
    }

    private IncomingMerge ReadIncomingHead(ref FieldReader reader)
    {
        var merge = new MergeId(reader.ReadUInt64());
        GroupDescriptor source = reader.ReadDescriptor();
        uint total = reader.ReadUInt32(), checksum = reader.ReadUInt32();
        _partsLeft = reader.ReadUInt32();
        reader.Require(source.IsUnknown && source.Group != GroupId.Meta);
        reader.Require(total <= MergeContent.MaxBytes && _partsLeft > 0 && _partsLeft <= total);
        return new IncomingMerge(merge, source, total, checksum, []);
    }

    private bool TryReadIncoming(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        var reader = new ByteReader(bytes);
        if (!reader.TryUInt32(out uint length)) return false;
        MergeState merges = _state!.State.Merges;
        IncomingMerge incoming = merges.Incoming!;
        long soFar = _parts.Sum(part => (long)part.Length);
        if (length is 0 or > MergeContent.MaxChunkBytes || length > incoming.TotalBytes - soFar)
            throw Malformed($"a part of its merge state has an invalid length of {length} bytes");
        if (!reader.TryBytes(length, out ReadOnlySpan<byte> part)) return false;
        _parts.Add(part.ToArray());
        _partsLeft--;
        count = SnapshotFormat.PartBytes + (int)length;
        if (_partsLeft > 0) return true;
        _state.Add(merges with
        {
            Incoming = new IncomingMerge(incoming.Merge, incoming.Source, incoming.TotalBytes, incoming.Checksum,
                [.. _parts]),
        });
        _part = AfterIncoming;
        return true;
    }
}
