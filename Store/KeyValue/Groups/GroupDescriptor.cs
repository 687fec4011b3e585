using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A replica's role in its group. Stored and sent as one byte.</summary>
public enum ReplicaRole : byte
{
    Voter = 0,

    /// <summary>Receives the log but does not vote.</summary>
    Learner = 1,

    /// <summary>A voter that is being added by the current membership change.</summary>
    Incoming = 2,

    /// <summary>A voter that is being removed by the current membership change.</summary>
    Outgoing = 3,
}

/// <summary>Where a replica of a group is.</summary>
public readonly record struct ReplicaPlacement(ReplicaId Id, NodeName Node, ReplicaRole Role = ReplicaRole.Voter);

/// <summary>Describes a group: its key range, its replicas, and the versions of both. Compared by value.</summary>
/// <param name="Start">Inclusive; empty if unbounded.</param>
/// <param name="End">Exclusive; empty if unbounded.</param>
/// <param name="RangeVersion">Grows by one with every split or merge.</param>
/// <param name="ConfigVersion">
/// The configuration's version. It grows by one if only learners change, and by two if voters change. 0 if the replica
/// does not know its group's members yet.
/// </param>
public sealed record GroupDescriptor(GroupId Group, byte[] Start, byte[] End, ulong RangeVersion, ulong ConfigVersion,
    IReadOnlyList<ReplicaPlacement> Replicas)
{
    private const byte Version = 1;

    // Adds each replica's role. Used only if some replica is not a plain voter, so that older programs can read all
    // other descriptors.
    private const byte VersionWithRoles = 2;

    // Also adds the highest replica id. Used only if no current replica has that id.
    private const byte VersionWithHighest = 3;

    private readonly ReplicaId _highestReplica;

    /// <summary>The highest id that any replica of the group has ever had.</summary>
    public ReplicaId HighestReplica
    {
        get
        {
            ReplicaId highest = _highestReplica;
            foreach (ReplicaPlacement replica in Replicas) highest = replica.Id > highest ? replica.Id : highest;
            return highest;
        }
        init => _highestReplica = value;
    }

    /// <summary>This descriptor without its members.</summary>
    internal GroupDescriptor RangeOnly =>
        this with { ConfigVersion = 0, Replicas = [], HighestReplica = default };

    /// <summary>The descriptor of a replica that knows only its group's id.</summary>
    internal static GroupDescriptor Unknown(GroupId group) => new(group, [], [], 0, 0, []);

    /// <summary>Whether only the group's id is known.</summary>
    internal bool IsUnknown => Replicas.Count == 0 && ConfigVersion == 0;

    /// <summary>
    /// Whether a replica is not a member and never will be. Either it was removed, or its addition was undone and its
    /// id was given to a replica on another node.
    /// </summary>
    internal bool HasLeft(ReplicaId replica, NodeName node) =>
        replica <= HighestReplica && !Replicas.Any(r => r.Id == replica && r.Node == node);

    /// <summary>
    /// Whether a majority of the voters is up, without which the group cannot serve. While the voters change, it needs
    /// a majority of both the old and the new ones. True if the members are not known.
    /// </summary>
    /// <remarks>
    /// The status, health checks and metrics all ask this. A leader alone proves nothing, because an idle leader sends
    /// no heartbeats, and so does not notice that its followers are gone.
    /// </remarks>
    internal bool HasMajority(Func<NodeName, bool> isUp)
    {
        (int ofOld, int ofNew) = (0, 0);
        foreach (ReplicaPlacement replica in Replicas)
        {
            if (replica.Role == ReplicaRole.Learner) continue;
            int vote = isUp(replica.Node) ? 1 : -1;
            if (replica.Role != ReplicaRole.Incoming) ofOld += vote;
            if (replica.Role != ReplicaRole.Outgoing) ofNew += vote;
        }
        return Replicas.Count == 0 || (ofOld > 0 && ofNew > 0);
    }

    /// <summary>Whether a key belongs to this group.</summary>
    public bool Contains(ReadOnlySpan<byte> key) =>
        (Start.Length == 0 || key.SequenceCompareTo(Start) >= 0) && (End.Length == 0 || key.SequenceCompareTo(End) < 0);

    /// <summary>Whether every key of a range belongs to this group; true for a range that holds no key.</summary>
    /// <param name="start">Inclusive; empty if unbounded.</param>
    /// <param name="end">Exclusive; empty if unbounded.</param>
    public bool ContainsRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (!end.IsEmpty && start.SequenceCompareTo(end) >= 0) return true;
        bool startInside = Start.Length == 0 || start.SequenceCompareTo(Start) >= 0;
        return startInside && (End.Length == 0 || (!end.IsEmpty && end.SequenceCompareTo(End) <= 0));
    }

    /// <summary>Whether this group's range shares a key with another. An empty end is unbounded.</summary>
    internal bool Overlaps(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        (end.IsEmpty || end.SequenceCompareTo(Start) > 0) && (End.Length == 0 || start.SequenceCompareTo(End) < 0);

    /// <summary>Encodes the descriptor for answers, snapshots and the formation record.</summary>
    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        bool hasHighest = RemembersHighest();
        bool hasRoles = hasHighest || Replicas.Any(replica => replica.Role != ReplicaRole.Voter);
        buffer.Byte(hasHighest ? VersionWithHighest : hasRoles ? VersionWithRoles : Version);
        buffer.Varint(Group.Value);
        buffer.Block(Start);
        buffer.Block(End);
        buffer.Varint(RangeVersion);
        buffer.Varint(ConfigVersion);
        buffer.Varint((ulong)Replicas.Count);
        foreach (ReplicaPlacement replica in Replicas)
        {
            buffer.Varint(replica.Id.Value);
            buffer.Block(Encoding.UTF8.GetBytes(replica.Node.Value));
            if (hasRoles) buffer.Byte((byte)replica.Role);
        }
        if (hasHighest) buffer.Varint(HighestReplica.Value);
        return buffer.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are invalid or have an unknown version.</exception>
    public static GroupDescriptor Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) throw Malformed("it is empty");
        var reader = new FieldReader(bytes);
        byte version = reader.ReadByte();
        if (version is < Version or > VersionWithHighest)
            throw Malformed($"it has version {version}, not {Version} to {VersionWithHighest}");
        GroupId group = reader.ReadGroup();
        byte[] start = reader.ReadBytes().ToArray(), end = reader.ReadBytes().ToArray();
        ulong rangeVersion = reader.ReadVarint(), configVersion = reader.ReadVarint();
        var replicas = new ReplicaPlacement[reader.ReadCount()];
        for (int i = 0; i < replicas.Length; i++)
        {
            replicas[i] = new ReplicaPlacement(new ReplicaId(reader.ReadVarint()), new NodeName(reader.ReadText()),
                version >= VersionWithRoles ? (ReplicaRole)reader.ReadByte() : ReplicaRole.Voter);
            if (replicas[i].Role > ReplicaRole.Outgoing)
                throw Malformed("a replica has no role that this program knows");
        }
        var highest = new ReplicaId(version == VersionWithHighest ? reader.ReadVarint() : 0);
        if (!reader.IsComplete) throw Malformed("it has the wrong length, or holds an invalid number or name");
        if (version == VersionWithRoles && Array.TrueForAll(replicas, replica => replica.Role == ReplicaRole.Voter))
            throw Malformed("it lists roles although all its replicas vote");
        var descriptor = new GroupDescriptor(group, start, end, rangeVersion, configVersion, replicas)
        {
            HighestReplica = highest,
        };
        return version != VersionWithHighest || descriptor.RemembersHighest()
            ? descriptor
            : throw Malformed("it stores the highest replica id although a member has that id");
    }

    /// <summary>Converts the group's replicas to a Raft configuration.</summary>
    /// <exception cref="InvalidDataException">The replicas do not form a valid configuration.</exception>
    public Configuration ToConfiguration()
    {
        if (IsUnknown) return Configuration.None;
        bool isJoint = Replicas.Any(replica => replica.Role is ReplicaRole.Incoming or ReplicaRole.Outgoing);
        try
        {
            return Configuration.Create(ConfigVersion, MembersOf(ReplicaRole.Voter, ReplicaRole.Incoming),
                MembersOf(ReplicaRole.Learner, ReplicaRole.Learner),
                isJoint ? MembersOf(ReplicaRole.Voter, ReplicaRole.Outgoing) : [], HighestReplica);
        }
        catch (ArgumentException e)
        {
            throw new InvalidDataException($"The replicas of {Group} do not form a valid group: {e.Message}", e);
        }
    }

    /// <summary>The same group with the members of a configuration.</summary>
    public GroupDescriptor With(Configuration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ReplicaPlacement[] replicas =
        [
            .. configuration.Members.Select(member =>
                new ReplicaPlacement(member.Id, member.Node, RoleOf(member, configuration))),
        ];
        return this with
        {
            ConfigVersion = configuration.Version,
            Replicas = replicas,
            HighestReplica = configuration.HighestReplica,
        };
    }

    public bool Equals(GroupDescriptor? other) => other is not null && Group == other.Group
        && RangeVersion == other.RangeVersion && ConfigVersion == other.ConfigVersion
        && Start.AsSpan().SequenceEqual(other.Start) && End.AsSpan().SequenceEqual(other.End)
        && Replicas.SequenceEqual(other.Replicas) && HighestReplica == other.HighestReplica;

    public override int GetHashCode() => HashCode.Combine(Group, RangeVersion, ConfigVersion, Replicas.Count);

    public override string ToString() =>
        $"{Group} [{Convert.ToHexStringLower(Start)}, {Convert.ToHexStringLower(End)}) range {RangeVersion} config "
            + $"{ConfigVersion}";

    private bool RemembersHighest() => Replicas.Count > 0 && !Replicas.Any(replica => replica.Id == HighestReplica);

    private IEnumerable<Member> MembersOf(ReplicaRole one, ReplicaRole other) =>
        from replica in Replicas
        where replica.Role == one || replica.Role == other
        select new Member(replica.Id, replica.Node);

    private static ReplicaRole RoleOf(Member member, Configuration configuration)
    {
        if (configuration.IsLearner(member.Id)) return ReplicaRole.Learner;
        if (!configuration.Voters.Contains(member)) return ReplicaRole.Outgoing;
        return configuration.IsJoint && !configuration.Outgoing.Contains(member)
            ? ReplicaRole.Incoming
            : ReplicaRole.Voter;
    }

    private static InvalidDataException Malformed(string why) => new($"The group descriptor cannot be read: {why}.");
}
