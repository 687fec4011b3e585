using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>An entry as it was when first seen committed.</summary>
/// <param name="CommittedIn">The term of the replica that was first seen to have committed it.</param>
internal readonly record struct CommittedEntry(Term Term, uint Checksum, Term CommittedIn)
{
    /// <summary>An entry that was already compacted when its commit was noticed.</summary>
    public static readonly CommittedEntry Unseen;
}

/// <summary>Everything that the checker has seen of one group.</summary>
internal sealed class GroupRecord(GroupId group)
{
    public GroupId Group => group;

    /// <summary>The committed entries, each at its index minus one.</summary>
    public List<CommittedEntry> Committed { get; } = [];

    /// <summary>The checksum of every entry that any replica ever had, and the term of the entry before it.</summary>
    public Dictionary<EntryId, (Term Before, uint Checksum)> Entries { get; } = [];

    /// <summary>The checksums of the state at some applied indexes.</summary>
    public Dictionary<LogIndex, (uint Checksum, NodeName Of)> Digests { get; } = [];

    /// <summary>
    /// The newest descriptor that any replica has applied; null if none was seen yet. Its range version and
    /// configuration version never decrease as the log is applied.
    /// </summary>
    public GroupDescriptor? Descriptor { get; set; }

    /// <summary>The group that this group was merged into; null if it was not merged away.</summary>
    public GroupId? MergedInto { get; set; }

    public SortedDictionary<Term, NodeName> Leaders { get; } = [];

    /// <summary>
    /// The replicas, by id and node. The id alone is not unique: if the log entry that added a replica was lost, the
    /// same id may be assigned on another node.
    /// </summary>
    public SortedDictionary<(ReplicaId Id, NodeName Node), ReplicaRecord> Replicas { get; } = [];

    /// <summary>Its replicas that were voters at any time.</summary>
    public HashSet<ReplicaId> Voters { get; } = [];

    public ReplicaRecord Of(ReplicaId id, NodeName node)
    {
        if (!Replicas.TryGetValue((id, node), out ReplicaRecord? record))
            Replicas[(id, node)] = record = new ReplicaRecord(id, node);
        return record;
    }

    public ReplicaRecord? Find(Member member) => Replicas.GetValueOrDefault((member.Id, member.Node));
}
