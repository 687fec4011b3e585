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

    /// <summary>The newest descriptor that any replica has applied; null before the first. Both its versions grow along
    /// the log.</summary>
    public GroupDescriptor? Descriptor { get; set; }

    /// <summary>The group that took over all its keys; null if none did.</summary>
    public GroupId? MergedInto { get; set; }

    public SortedDictionary<Term, NodeName> Leaders { get; } = [];

    /// <summary>The replicas by id and node. If the addition of a replica was lost, its id may be used on a second
    /// node.</summary>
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
