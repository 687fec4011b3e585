using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The digests of a group's replicas at one entry of its log, as far as they are known.</summary>
internal sealed class GroupComparison
{
    private readonly SortedDictionary<ReplicaId, (ulong Digest, ReplicaId Source)> _digests = [];

    internal GroupComparison(GroupDescriptor descriptor, LogIndex index) => (Descriptor, Index) = (descriptor, index);

    /// <summary>The group and its replicas at that entry.</summary>
    public GroupDescriptor Descriptor { get; }

    public LogIndex Index { get; }

    /// <summary>The digest shared by a majority of the voters; null if there is none.</summary>
    public ulong? Majority
    {
        get
        {
            ulong?[] votes = [.. Descriptor.Replicas.Where(r => r.Role != ReplicaRole.Learner).Select(VoteOf)];
            return votes.FirstOrDefault(vote => 2 * votes.Count(other => other == vote) > votes.Length);
        }
    }

    /// <summary>Whether all known digests are equal.</summary>
    public bool AllAgree => _digests.Values.DistinctBy(known => known.Digest).Count() <= 1;

    /// <summary>The replicas whose digest differs from that of a majority.</summary>
    public IEnumerable<ReplicaPlacement> Outvoted => Majority is { } majority
        ? Descriptor.Replicas.Where(replica => DigestOf(replica.Id) is { } digest && digest != majority)
        : [];

    /// <summary>The replicas whose digest is not known.</summary>
    public IEnumerable<ReplicaPlacement> Missing => Descriptor.Replicas.Where(replica => DigestOf(replica.Id) is null);

    /// <summary>
    /// Whether a replica whose digest is missing is on a node that seems to be up. Set only on a decoded instance.
    /// </summary>
    internal bool ExpectsMore { get; private init; }

    public ulong? DigestOf(ReplicaId replica) => _digests.TryGetValue(replica, out var known) ? known.Digest : null;

    /// <summary>
    /// Records a replica's digest. Returns false, and adds nothing, if the digest is already known or the replica is
    /// not a member.
    /// </summary>
    internal bool TryAdd(ReplicaId replica, ulong digest, ReplicaId source) =>
        Descriptor.Replicas.Any(member => member.Id == replica) && _digests.TryAdd(replica, (digest, source));

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    internal static GroupComparison Decode(GroupId asked, ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!reader.TryBlock(out ReadOnlySpan<byte> group) || !reader.TryVarint(out ulong index)
            || !reader.TryByte(out byte more))
            throw new InvalidDataException($"The leader of {asked} sent a malformed report on its replicas' digests. "
                + "Check that this program and the silos have the same version, and run 'check' again.");
        var report = new GroupComparison(GroupDescriptor.Decode(group), new LogIndex(index)) { ExpectsMore = more > 0 };
        while (reader.TryVarint(out ulong replica) && reader.TryVarint(out ulong digest)
            && reader.TryVarint(out ulong source))
            report.TryAdd(new ReplicaId(replica), digest, new ReplicaId(source));
        return report;
    }

    internal byte[] Encode(bool expectsMore)
    {
        var buffer = new ByteBuffer();
        buffer.Block(Descriptor.Encode());
        buffer.Varint(Index.Value);
        buffer.Byte(expectsMore ? (byte)1 : (byte)0);
        foreach ((ReplicaId replica, (ulong digest, ReplicaId source)) in _digests)
        {
            buffer.Varint(replica.Value);
            buffer.Varint(digest);
            buffer.Varint(source.Value);
        }
        return buffer.ToArray();
    }

    /// <summary>
    /// A voter's digest, or null if it does not count. A replica that was recently copied from another may have
    /// inherited corrupt data, so the two count as one vote if their digests agree.
    /// </summary>
    private ulong? VoteOf(ReplicaPlacement voter) => _digests.TryGetValue(voter.Id, out var known)
        && (known.Source.IsNone || DigestOf(known.Source) != known.Digest) ? known.Digest : null;
}
