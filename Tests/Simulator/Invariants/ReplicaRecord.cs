using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.Simulator;

/// <summary>A replica's durable state when its node's storage was opened.</summary>
/// <param name="Node">The node instance that opened the storage.</param>
/// <param name="Compacted">The last index that was in its snapshot only.</param>
/// <param name="Terms">The terms of the entries after that index.</param>
internal sealed record ReplicaBirth(
    StoreNode Node, Term Term, ReplicaId VotedFor, LogIndex Compacted, IReadOnlyList<Term> Terms)
{
    public static ReplicaBirth Of(StoreNode node, RaftNode core)
    {
        LogIndex compacted = core.Log.Compacted.Index;
        var terms = new List<Term>();
        for (LogIndex index = compacted.Next(); index <= core.Log.LastIndex; index = index.Next())
            terms.Add(core.Log.TryTermAt(index, out Term term) ? term : Term.Zero);
        return new ReplicaBirth(node, core.Term, core.VotedFor, compacted, terms);
    }

    public bool Has(EntryId entry) => entry.Index <= Compacted
        || (entry.Index.Value - Compacted.Value <= (ulong)Terms.Count
            && Terms[(int)(entry.Index.Value - Compacted.Value) - 1] == entry.Term);
}

/// <summary>The last seen state of a replica, and the promises that it has made across all its restarts.</summary>
internal sealed class ReplicaRecord(ReplicaId id, NodeName node)
{
    public ReplicaId Id => id;

    public NodeName Node => node;

    /// <summary>Whether the replica must never be seen again: its node knows of its removal, or its disk is
    /// gone.</summary>
    public bool IsRetired { get; set; }

    /// <summary>Whether its node knew of its removal at the last check.</summary>
    public bool IsRetiring { get; set; }

    /// <summary>
    /// The replica's Raft configurations before and after the last simulation step. An election or commit during that
    /// step needed a quorum of one of the two.
    /// </summary>
    public (Core.Configuration Before, Core.Configuration Now) Configurations { get; set; } =
        (Core.Configuration.None, Core.Configuration.None);

    /// <summary>
    /// The current instance of the replica, which changes each time it is reopened; null before the first instance is
    /// seen.
    /// </summary>
    public Replica? Life { get; set; }

    /// <summary>
    /// The initial state of the current instance, if an earlier process still had the storage open; otherwise null.
    /// </summary>
    public ReplicaBirth? Birth { get; set; }

    /// <summary>The number of sessions in its state at the last two checks.</summary>
    public (int Before, int Now) Sessions { get; set; }

    /// <summary>Its merge state at the last check.</summary>
    public MergeState Merges { get; set; } = MergeState.None;

    /// <summary>Its state at the last check, if it had received all chunks of a merge; else null.</summary>
    public GroupStateSnapshot? BeforeTakeOver { get; set; }

    /// <summary><see cref="Replica.Turns"/> at the last check.</summary>
    public long Turns { get; set; }

    /// <summary>
    /// The number of failed operations on its disk at the last check before the current instance appeared. The earlier
    /// count is needed because an operation may fail before the instance is first seen.
    /// </summary>
    public long FailedBefore { get; set; }

    public Term Term { get; set; }

    public LogIndex Commit { get; set; }

    public LogIndex Applied { get; set; }

    public Role Role { get; set; }

    /// <summary>Whether the replica leads an idle group and has stopped sending heartbeats.</summary>
    public bool IsSilent { get; set; }

    public SeenLog Log { get; } = new();

    public ReplicaPromises Promises { get; } = new();
}
