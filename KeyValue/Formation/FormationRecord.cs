using System.ComponentModel;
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
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FormationRecord(
    ClusterId Cluster, IReadOnlyList<FormationNode> Nodes, IReadOnlyList<GroupDescriptor> Groups, StoreLimits Limits)
{
    private const byte Version = 1;

    // Has the members, too. Written only if they are not the nodes that formed the cluster.
    private const byte VersionWithMembers = 2;

    // Has the members and the meta group. Written only if the meta group has other replicas than at first.
    private const byte VersionWithMeta = 3;

    // Has the members, a flag that says whether the meta group follows, the meta group, and the first new group.
    private const byte VersionWithFirstNewGroup = 4;

    // The expelled nodes, followed by a whole record of an earlier version. Written only if there are any.
    private const byte VersionWithExpelled = 5;

    private readonly IReadOnlyList<FormationNode>? _members;

    /// <summary>The nodes that the cluster has now.</summary>
    public IReadOnlyList<FormationNode> Members
    {
        get => _members ?? Nodes;
        init => _members = value;
    }

    /// <summary>
    /// The meta group as this node knew it last, so that the node finds it after a restart. Null if it has not changed
    /// since the cluster formed.
    /// </summary>
    public GroupDescriptor? Meta { get; init; }

    /// <summary>
    /// For a node that joined later: groups with this number or a higher one are newer than the node's disk. So no
    /// earlier disk of the node can have had a replica of them. Null if the number is not known, or if the node helped
    /// to form the cluster.
    /// </summary>
    public uint? FirstNewGroup { get; init; }

    /// <summary>The nodes that a recovery gave up as lost. Invariant: the list only grows, and none of these stores is
    /// a member.</summary>
    public IReadOnlyList<FormationNode> Expelled { get; init; } = [];

    /// <summary>The recorded store of a node; throws if the node is not of this cluster.</summary>
    public StoreId StoreOf(NodeName node) => TryGetStore(node, out StoreId store)
        ? store
        : throw new FormationException($"Node {node} is not one of cluster {Cluster} "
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
        using BinaryReader reader = FormationCodec.Open(FolderMemory.Decode(bytes.ToArray()).Record);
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
        if (meta is not null && (meta.Group != GroupId.Meta || meta.Replicas.Count == 0))
            throw new FormationException($"The formation record tells of {meta.Group} as the meta group.");
        if (version == VersionWithMembers && members.SequenceEqual(nodes))
            throw new FormationException("The formation record tells its members although they are those it began with.");
        (IReadOnlyList<GroupDescriptor> groups, StoreLimits limits) = FormationPlan.DecodeRanges(reader);
        return new FormationRecord(cluster, nodes, groups, limits)
        {
            Members = members,
            Meta = meta,
            FirstNewGroup = firstNewGroup,
            Expelled = expelled,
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
