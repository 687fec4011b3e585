using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The cluster that a node is configured to form. All nodes must have the same plan, or no cluster
/// forms.</summary>
internal sealed record FormationPlan(
    IReadOnlyList<NodeName> Nodes, IReadOnlyList<GroupDescriptor> Groups, StoreLimits Limits)
{
    /// <summary>How many replicas a group has by default, if there are enough nodes.</summary>
    public const int ReplicationFactor = 3;

    public const int MaxReplicationFactor = 9;

    private const byte FirstPrintable = 0x21;
    private const byte LastPrintable = 0x7e;

    /// <summary>Divides the key space at <paramref name="splitKeys"/> and places each group's replicas round robin, on
    /// all nodes if there are fewer than <paramref name="replicationFactor"/>.</summary>
    /// <param name="splitKeys">Distinct, non-empty keys in ascending order. N keys produce N + 1 groups.</param>
    /// <exception cref="FormationException">
    /// The nodes or keys are invalid, or there are too many of them. The message gives the details.
    /// </exception>
    public static FormationPlan Create(
        IReadOnlyList<NodeName> nodes, IReadOnlyList<byte[]> splitKeys, StoreLimits limits,
        int replicationFactor = ReplicationFactor)
    {
        NodeName[] sorted = [.. nodes.Order()];
        if (sorted.Length == 0) throw new FormationException("A cluster needs at least one node.");
        if (sorted.Distinct().Count() != sorted.Length) throw new FormationException("Two nodes have the same name.");
        for (int i = 0; i < splitKeys.Count; i++)
        {
            if (splitKeys[i].Length == 0) throw new FormationException("A split key is empty.");
            if (splitKeys[i].Length > limits.MaxKeyBytes)
                throw new FormationException($"Split key {i + 1} is longer than {limits.MaxKeyBytes} bytes.");
            if (i > 0 && splitKeys[i].AsSpan().SequenceCompareTo(splitKeys[i - 1]) <= 0)
                throw new FormationException($"Split keys must ascend: key {i + 1} is not after key {i}.");
        }

        var groups = new List<GroupDescriptor>();
        for (int i = 0; i <= splitKeys.Count; i++)
        {
            var replicas = new List<ReplicaPlacement>();
            for (int r = 0; r < Math.Min(replicationFactor, sorted.Length); r++)
                replicas.Add(new ReplicaPlacement(new ReplicaId((ulong)r + 1), sorted[(i + r) % sorted.Length]));
            groups.Add(new GroupDescriptor(new GroupId((uint)i + 1), i == 0 ? [] : splitKeys[i - 1],
                i == splitKeys.Count ? [] : splitKeys[i], RangeVersion: 1, ConfigVersion: 1, replicas));
        }
        var plan = new FormationPlan(sorted, groups, limits);
        // Check the size of the record. Both it and the plan are sent between nodes, and the record is larger because
        // it adds a store id for each node.
        int bytes = new FormationRecord(default, [.. sorted.Select(n => new FormationNode(n, default))], groups, limits)
            .Encode().Length;
        if (bytes > FormationCodec.MaxBlockBytes)
        {
            throw new FormationException($"{groups.Count} groups on {sorted.Length} nodes make a formation record of "
                + $"{bytes} bytes; "
                + $"at most {FormationCodec.MaxBlockBytes} are possible. Use fewer groups, shorter split keys or "
                + "shorter node names.");
        }
        return plan;
    }

    /// <summary>
    /// Returns split keys that divide printable ASCII evenly among <paramref name="groups"/> groups, so that text keys
    /// are spread over all of them.
    /// </summary>
    public static IReadOnlyList<byte[]> EvenSplitKeys(int groups)
    {
        const int Symbols = LastPrintable - FirstPrintable + 1;
        // Two characters give 8,836 keys. A third is used only for more groups, because existing stores compare their
        // split keys with these.
        int parts = groups > Symbols * Symbols ? Symbols : 1;
        var keys = new List<byte[]>();
        for (int i = 1; i < groups; i++)
        {
            (int place, int part) = Math.DivRem((int)((long)i * Symbols * Symbols * parts / groups), parts);
            int high = FirstPrintable + place / Symbols, low = FirstPrintable + place % Symbols;
            keys.Add(part > 0 ? [(byte)high, (byte)low, (byte)(FirstPrintable + part)]
                : low == FirstPrintable ? [(byte)high] : [(byte)high, (byte)low]);
        }
        return keys;
    }

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.UTF8);
        writer.Write(Nodes.Count);
        foreach (NodeName node in Nodes) writer.Write(node.Value);
        EncodeRanges(writer);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <summary>Describes how another plan differs from this one; null if they are equal.</summary>
    public string? DifferenceTo(FormationPlan other)
    {
        if (!Nodes.SequenceEqual(other.Nodes))
            return $"nodes {string.Join(",", Nodes)} against {string.Join(",", other.Nodes)}";
        if (Groups.Count != other.Groups.Count) return $"{Groups.Count} groups against {other.Groups.Count}";
        for (int i = 0; i < Groups.Count; i++)
        {
            if (!Groups[i].Start.AsSpan().SequenceEqual(other.Groups[i].Start))
                return $"another start of {Groups[i].Group}";
            if (Groups[i].Replicas.Count != other.Groups[i].Replicas.Count)
                return $"{Groups[i].Replicas.Count} replicas of {Groups[i].Group} against {other.Groups[i].Replicas.Count}";
        }
        if (Limits.DifferenceTo(other.Limits) is { } limits) return limits;
        return Encode().AsSpan().SequenceEqual(other.Encode()) ? null : "other placements";
    }

    internal void EncodeRanges(BinaryWriter writer)
    {
        writer.Write(Groups.Count);
        foreach (GroupDescriptor group in Groups) FormationCodec.WriteBlock(writer, group.Encode());
        FormationCodec.WriteBlock(writer, Limits.Encode());
    }

    /// <summary>Reads the groups and limits, which are encoded the same way at the end of plans and records.</summary>
    internal static (IReadOnlyList<GroupDescriptor> Groups, StoreLimits Limits) DecodeRanges(BinaryReader reader)
    {
        int count = FormationCodec.ReadCount(reader);
        var groups = new List<GroupDescriptor>();
        for (int i = 0; i < count; i++) groups.Add(GroupDescriptor.Decode(FormationCodec.ReadBlock(reader)));
        StoreLimits limits = StoreLimits.Decode(FormationCodec.ReadBlock(reader));
        FormationCodec.RequireEnd(reader);
        return (groups, limits);
    }

    internal static FormationPlan Decode(byte[] bytes) => FormationCodec.Guard("formation plan", () =>
    {
        using BinaryReader reader = FormationCodec.Open(bytes);
        int count = FormationCodec.ReadCount(reader);
        var nodes = new List<NodeName>();
        for (int i = 0; i < count; i++) nodes.Add(new NodeName(FormationCodec.ReadText(reader)));
        (IReadOnlyList<GroupDescriptor> groups, StoreLimits limits) = DecodeRanges(reader);
        return new FormationPlan(nodes, groups, limits);
    });
}
