using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded;

/// <summary>The nodes of a store that is about to start.</summary>
/// <param name="Root">The data directory.</param>
/// <param name="Formation">The cluster's formation record; null if it has not formed yet.</param>
/// <param name="Members">All nodes of the cluster.</param>
/// <param name="Opened">The nodes that can start.</param>
internal sealed record StoreRoster(
    string Root, FormationRecord? Formation, IReadOnlyList<NodeName> Members, IReadOnlyCollection<OpenedNode> Opened)
{
    /// <summary>The nodes that cannot start.</summary>
    public IReadOnlyList<LostNode> Lost { get; init; } = [];

    /// <summary>Whether the store may start with as few as one usable node.</summary>
    public bool StartsWithoutMajority { get; init; }

    private int Majority => (Members.Count / 2) + 1;

    /// <summary>
    /// Throws unless a majority of all nodes or a majority of the meta group's voters is present. The latter is enough
    /// because the meta group can replace the missing nodes.
    /// </summary>
    public void RequireEnough(IReadOnlyCollection<NodeName> present, IEnumerable<LostNode> lost)
    {
        if (Members.Count(present.Contains) >= (StartsWithoutMajority ? 1 : Majority)) return;
        if (Formation is not null)
        {
            NodeName[] voters = [.. (Formation.Meta ?? MetaGroup.FormedBy(Formation)).Replicas
                .Where(replica => replica.Role != ReplicaRole.Learner).Select(replica => replica.Node)];
            if (2 * voters.Count(present.Contains) > voters.Length) return;
        }
        throw Refusal([.. lost]);
    }

    /// <summary>Says which nodes are lost and why.</summary>
    private Exception Refusal(LostNode[] lost) => Refusal(lost,
        $"The store in {Root} cannot start: {Members.Count - lost.Length} of its {Members.Count} nodes can be used, but it "
        + $"needs {Majority}. Its data was not changed. {Causes(lost)} Fix that or restore the missing data, and start "
        + "again. If it is permanently lost, start with --without-majority (StartsWithoutMajority) "
        + "and run 'recover all' to continue with what is left; "
        + "to begin with an empty store, choose another data directory.");

    /// <summary>Makes the exception for a new store whose folders hold the remains of another store or other
    /// files.</summary>
    public static Exception Occupied(string root, LostNode[] remains) => Refusal(remains,
        $"No store can be opened in {root}, and none was made there, because its folders are not empty. {Causes(remains)} "
        + "Fix that and start again, or choose another data directory for a new store.");

    private static string Causes(LostNode[] lost) => string.Join(" ", lost.Select(node => $"{node.Name}: {node.Cause}"));

    /// <summary>Makes an exception of the same type as the first lost node's failure.</summary>
    private static Exception Refusal(LostNode[] lost, string message) =>
        lost.Select(node => node.Failure).FirstOrDefault(failure => failure is not null) switch
        {
            CorruptionException damage => new CorruptionException(damage.Path, damage.OffsetBytes, message),
            DiskException disk => new DiskException(disk.Failure, disk.Path, message, disk),
            IOException other => new IOException(message, other),
            _ => new FormationException(message),
        };
}
