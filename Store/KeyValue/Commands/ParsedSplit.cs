using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A parsed split. The spans point into the encoded operation.</summary>
internal ref struct ParsedSplit
{
    private const int MaxReplicas = 64;

    /// <summary>The versions that the group must have.</summary>
    public ulong RangeVersion, ConfigVersion;
    public ReadOnlySpan<byte> Key;
    public GroupId Child;
    public long ReplicaCount;

    /// <summary>The new group's distinct, non-zero replica ids, as varints.</summary>
    public ReadOnlySpan<byte> Replicas;

    /// <summary>Reads a split that is known to be well formed.</summary>
    public static ParsedSplit Of(ReadOnlySpan<byte> operation, StoreLimits limits)
    {
        var reader = new ByteReader(operation[1..]);
        ParsedSplit split = default;
        split.Read(ref reader, limits);
        return split;
    }

    /// <summary>Reads the fields after the kind byte.</summary>
    public AnswerStatus Read(scoped ref ByteReader reader, StoreLimits limits)
    {
        bool read = reader.TryVarint(out RangeVersion) && reader.TryVarint(out ConfigVersion) && reader.TryBlock(out Key);
        if (!read || Key.IsEmpty) return AnswerStatus.Malformed;
        if (Key.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
        read = ParsedOperation.TryGroup(ref reader, out Child) && reader.TryPositive(out ReplicaCount);
        if (!read || ReplicaCount is 0 or > MaxReplicas) return AnswerStatus.Malformed;
        Replicas = reader.Rest;
        Span<ulong> ids = stackalloc ulong[MaxReplicas];
        for (int i = 0; i < ReplicaCount; i++)
            if (!reader.TryVarint(out ids[i]) || ids[i] == 0 || ids[..i].Contains(ids[i])) return AnswerStatus.Malformed;
        return AnswerStatus.Ok;
    }
}
