using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The definition of a cluster: its id, nodes, groups and limits. It is decided once, when the cluster forms, and every
/// node keeps it on its disk; only the members change later. A node whose disk is not the recorded one must not take
/// part, because it may have forgotten votes that it gave and entries that it acknowledged.
/// </summary>
/// <param name="Nodes">The nodes that formed the cluster.</param>
/// <param name="Groups">The groups as they were when the cluster formed.</param>
internal sealed record FormationRecord(
    ClusterId Cluster, IReadOnlyList<FormationNode> Nodes, IReadOnlyList<GroupDescriptor> Groups, StoreLimits Limits)
{
    private const byte Version = 1;

    // This format adds the current members. It is used only if they differ from the founding nodes.
    private const byte VersionWithMembers = 2;

    // This format adds the members and the meta group. It is used only if the meta group's replicas have changed.
    private const byte VersionWithMeta = 3;

    // This format adds the members, the optional meta group (preceded by a presence flag) and FirstNewGroup.
    private const byte VersionWithFirstNewGroup = 4;

    // This format lists the expelled nodes, followed by a whole record in an earlier format. It is used only if nodes
    // have been expelled.
    private const byte VersionWithExpelled = 5;

    private readonly IReadOnlyList<FormationNode>? _members;

    /// <summary>The nodes that the cluster has now.</summary>
    public IReadOnlyList<FormationNode> Members
    {
        get => _members ?? Nodes;
        init => _members = value;
    }

    /// <summary>
    /// The latest descriptor of the meta group that this node knows, stored so that it can find the group after a
    /// restart. Null if the descriptor has not changed since the cluster formed.
    /// </summary>
    public GroupDescriptor? Meta { get; init; }

    /// <summary>
    /// Groups with this id or a higher one were created after this node's current disk, so no earlier disk of the node
    /// can have held a replica of them. Set only for a node that joined an existing cluster; null for a founding node,
    /// or if the id is unknown.
    /// </summary>
    public uint? FirstNewGroup { get; init; }

    /// <summary>
    /// Whether this node joined with an empty disk and has never been ready. <see cref="FolderMemory"/> stores this, so that
    /// older releases can still open the folder.
    /// </summary>
    internal bool IsUnfilled { get; init; }

    /// <summary>The nodes that a recovery gave up as lost. Invariant: the list only grows, and none of these stores is
    /// a member.</summary>
    public IReadOnlyList<FormationNode> Expelled { get; init; } = [];

    /// <summary>The store id recorded for a node; throws if the node is not a member of this cluster.</summary>
    public StoreId StoreOf(NodeName node) => TryGetStore(node, out StoreId store)
        ? store
        : throw new FormationException($"Node {node} is not a member of cluster {Cluster} "
        + $"({string.Join(", ", Members.Select(n => n.Name))}).");

    public bool TryGetStore(NodeName node, out StoreId store)
    {
        foreach (FormationNode candidate in Members)
        {
            if (candidate.Name != node) continue;
            store = candidate.Store;
            return true;
        }
        store = default;
        return false;
    }

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.UTF8);
        if (Expelled.Count > 0)
        {
            writer.Write(VersionWithExpelled);
            WriteNodes(writer, Expelled);
        }
        bool hasMembers = FirstNewGroup is not null || Meta is not null || !Members.SequenceEqual(Nodes);
        writer.Write(FirstNewGroup is not null ? VersionWithFirstNewGroup
            : Meta is not null ? VersionWithMeta
            : hasMembers ? VersionWithMembers
            : Version);
        writer.Write(Cluster.Value.ToByteArray());
        WriteNodes(writer, Nodes);
        if (hasMembers) WriteNodes(writer, Members);
        if (FirstNewGroup is not null) writer.Write(Meta is not null);
        if (Meta is { } meta) FormationCodec.WriteBlock(writer, meta.Encode());
        if (FirstNewGroup is { } first) writer.Write(first);
        new FormationPlan(Nodes.Select(n => n.Name).ToList(), Groups, Limits).EncodeRanges(writer);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="FormationException">The bytes are not a formation record this program understands.</exception>
    public static FormationRecord Decode(ReadOnlyMemory<byte> bytes) => FormationCodec.Guard("formation record", () =>
    {
        (byte[] record, FolderMemory memory) = FolderMemory.Decode(bytes.ToArray());
        using BinaryReader reader = FormationCodec.Open(record);
        byte version = reader.ReadByte();
        FormationNode[] expelled = version == VersionWithExpelled ? [.. ReadNodes(reader)] : [];
        if (expelled.Length > 0) version = reader.ReadByte();
        if (version is < Version or > VersionWithFirstNewGroup)
            throw new FormationException($"The formation record has version {version}; this program understands "
                + $"{Version} to {VersionWithExpelled}.");
        var cluster = new ClusterId(FormationCodec.ReadGuid(reader));
        List<FormationNode> nodes = ReadNodes(reader);
        List<FormationNode> members = version >= VersionWithMembers ? ReadNodes(reader) : nodes;
        bool hasMeta = version == VersionWithMeta
            || (version == VersionWithFirstNewGroup && FormationCodec.ReadFlag(reader));
        GroupDescriptor? meta = hasMeta ? GroupDescriptor.Decode(FormationCodec.ReadBlock(reader)) : null;
        uint? firstNewGroup = version == VersionWithFirstNewGroup ? reader.ReadUInt32() : null;
        if (meta is not null && meta.Group != GroupId.Meta)
            throw new FormationException($"The formation record names {meta.Group} as the meta group.");
        if (meta is { Replicas.Count: 0 })
            throw new FormationException("The formation record lists no replica of the meta group.");
        if (version == VersionWithMembers && members.SequenceEqual(nodes))
            throw new FormationException(
                "The formation record is malformed: it has a separate member list that is identical to its "
                + "list of founding nodes.");
        (IReadOnlyList<GroupDescriptor> groups, StoreLimits limits) = FormationPlan.DecodeRanges(reader);
        return new FormationRecord(cluster, nodes, groups, limits)
        {
            Members = members,
            Meta = meta,
            FirstNewGroup = firstNewGroup,
            Expelled = expelled,
            IsUnfilled = memory.HasUnfilledMark,
        };
    });

    /// <summary>The plan with which this cluster formed.</summary>
    public FormationPlan Plan() => new([.. Nodes.Select(n => n.Name)], Groups, Limits);

    private static void WriteNodes(BinaryWriter writer, IReadOnlyList<FormationNode> nodes)
    {
        writer.Write(nodes.Count);
        foreach (FormationNode node in nodes)
        {
            writer.Write(node.Name.Value);
            writer.Write(node.Store.Value.ToByteArray());
        }
    }

    private static List<FormationNode> ReadNodes(BinaryReader reader)
    {
        int count = FormationCodec.ReadCount(reader);
        var nodes = new List<FormationNode>();
        for (int i = 0; i < count; i++)
            nodes.Add(new FormationNode(new NodeName(FormationCodec.ReadText(reader)),
                new StoreId(FormationCodec.ReadGuid(reader))));
        return nodes;
    }
}

/// <summary>A node cannot join its cluster. The message says what differs and what to do.</summary>
public sealed class FormationException(string message) : Exception(message);
