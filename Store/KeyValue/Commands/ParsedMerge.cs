using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A parsed step of a merge. The spans point into the encoded step.</summary>
internal ref struct ParsedMerge
{
    /// <summary>Never 0.</summary>
    public MergeId Id;

    /// <summary>Freeze: the target. Absorb: the source.</summary>
    public GroupId Other;

    /// <summary>Freeze and Absorb: the source's range version.</summary>
    public ulong RangeVersion;

    // Absorb: the source's range, a chunk of its content, and the length and checksum of the whole content.
    public ReadOnlySpan<byte> Start, End, Chunk;
    public long OffsetBytes, TotalBytes;
    public uint Checksum;

    /// <summary>Reads a step that is known to be well formed.</summary>
    public static ParsedMerge Of(ReadOnlySpan<byte> operation, StoreLimits limits)
    {
        var reader = new ByteReader(operation[1..]);
        ParsedMerge step = default;
        step.Read((OperationKind)operation[0], ref reader, limits);
        return step;
    }

    /// <summary>Reads the fields after the kind byte.</summary>
    public AnswerStatus Read(OperationKind kind, scoped ref ByteReader reader, StoreLimits limits)
    {
        if (!reader.TryVarint(out ulong merge) || merge == 0) return AnswerStatus.Malformed;
        Id = new MergeId(merge);
        if (kind is not (OperationKind.Freeze or OperationKind.Absorb)) return AnswerStatus.Ok;
        bool read = ParsedOperation.TryGroup(ref reader, out Other)
            && (kind == OperationKind.Freeze || (reader.TryBlock(out Start) && reader.TryBlock(out End)))
            && reader.TryVarint(out RangeVersion);
        if (!read) return AnswerStatus.Malformed;
        if (kind == OperationKind.Freeze) return AnswerStatus.Ok;
        if (Math.Max(Start.Length, End.Length) > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
        read = (End.IsEmpty || Start.SequenceCompareTo(End) < 0)
            && reader.TryPositive(out OffsetBytes) && reader.TryPositive(out TotalBytes) && reader.TryUInt32(out Checksum)
            && reader.TryBlock(out Chunk) && Chunk.Length is > 0 and <= MergeChunk.MaxDataBytes
            && TotalBytes <= MergeChunk.MaxTotalBytes && OffsetBytes <= TotalBytes - Chunk.Length;
        return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }
}
