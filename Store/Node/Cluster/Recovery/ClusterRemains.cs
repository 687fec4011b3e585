using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The surviving state of a cluster, built from the surveys of all nodes that answer. It holds each group's best replica,
/// which groups have a majority, and which group owns which keys. Immutable.
/// </summary>
internal sealed class ClusterRemains
{
    /// <summary>
    /// A recovery raises terms and other counters by this much, to get past the lost values. No copy can have missed
    /// that many elections, splits, merges or membership changes.
    /// </summary>
    public const ulong CounterJump = 1_000_000;

    /// <summary>
    /// A recovery skips this many group ids. That many groups cannot have been split off without a remaining node
    /// hearing of it.
    /// </summary>
    public const uint GroupJump = 1000;

    private readonly SortedDictionary<GroupId, GroupCopy> _best = [];
    private readonly HashSet<GroupId> _alive = [];

    public ClusterRemains(IReadOnlyList<NodeSurvey> surveys)
    {
        Surveys = surveys;
        Copies = surveys.SelectMany(survey => survey.Copies).ToLookup(copy => copy.Group);
        // A group has a higher id than its parent, so this order handles the parent first.
        foreach (IGrouping<GroupId, GroupCopy> group in Copies.OrderBy(group => group.Key))
        {
            GroupCopy? best = group.Where(copy => !copy.Descriptor.IsUnknown && !IsFromOverwrittenSplit(copy))
                .MaxBy(copy => (!HasFailed(copy), copy.Last.Term, copy.Last.Index, copy.Origin == copy.Group, copy.DamagedKey is null));
            if (best is null) continue;
            _best[group.Key] = best;
            if (best.Origin == best.Group ? HasMajority(best.Descriptor) : IsAlive(best.Origin)) _alive.Add(group.Key);
        }
        if (_best.TryGetValue(GroupId.Meta, out GroupCopy? meta))
            foreach (MetaRow row in SurveyOf(meta.Node).Rows) MetaRows.Load(Meta, row.Key, row.Value);
        Owners = FindOwners();
    }

    /// <summary>Sorted by node.</summary>
    public IReadOnlyList<NodeSurvey> Surveys { get; }

    public ILookup<GroupId, GroupCopy> Copies { get; }

    /// <summary>For each group, the copy with the most recent log. Raft §5.4.1. That of a failed replica comes last.</summary>
    public IReadOnlyDictionary<GroupId, GroupCopy> Best => _best;

    /// <summary>The best replica of the meta group; empty if none is left.</summary>
    public MetaState Meta { get; } = new();

    /// <summary>
    /// Maps each key to the group with its latest copy. Keys without any copy map to the meta group's id.
    /// </summary>
    public RangeMap Owners { get; }

    /// <summary>The nodes expelled by an earlier recovery, even if that recovery did not finish.</summary>
    public IEnumerable<FormationNode> Expelled => Surveys.SelectMany(survey => survey.Expelled).Distinct();

    /// <summary>The members that did not answer the survey and are not expelled yet.</summary>
    public IEnumerable<FormationNode> Missing => Surveys.SelectMany(survey => survey.Members)
        .Concat(Meta.Nodes.Values.Where(row => row.Intent != NodeIntent.Removed)
            .Select(row => new FormationNode(row.Name, row.Store)))
        .Except(Surveys.Select(survey => survey.Node)).Except(Expelled);

    /// <summary>See <see cref="RecoveryOrder.Counter"/>.</summary>
    public ulong Counter => CounterJump + Surveys.Select(survey => survey.HighestCounter)
        .Concat(Meta.Groups.Values.Select(HighestCounterOf)).Append(Meta.NextMerge).Max();

    /// <summary>No group, not even a lost one, has this id or a higher one.</summary>
    public uint UnusedGroup => GroupJump + Math.Max(Meta.NextGroup, Surveys.Max(survey => survey.HighestGroup));

    public static ulong HighestCounterOf(GroupDescriptor group) =>
        Math.Max(group.HighestReplica.Value, Math.Max(group.RangeVersion, group.ConfigVersion));

    public NodeSurvey SurveyOf(NodeName node) => Surveys.First(survey => survey.Node.Name == node);

    /// <summary>Whether a copy comes from a replica that has stopped at a damaged row.</summary>
    public bool HasFailed(GroupCopy copy) => SurveyOf(copy.Node).Failed.Contains(copy.Origin);

    /// <summary>Whether a group still has a majority.</summary>
    public bool IsAlive(GroupId group) => _alive.Contains(group);

    /// <summary>
    /// Whether a group is frozen for a merge that cannot be cancelled, because the merge's target may already have
    /// served the group's keys.
    /// </summary>
    public bool IsStranded(GroupCopy source) => source.Merges.Frozen != default
        && (!IsAlive(source.MergePartner) || Meta.Merged.ContainsKey(source.Group)
            || (_best[source.MergePartner].Merges is { HasTaken: true } target && target.Last == source.Merges.Frozen));

    private bool IsFromOverwrittenSplit(GroupCopy copy) => copy.Origin != copy.Group
        && _best.TryGetValue(copy.Origin, out GroupCopy? parent) && parent.Descriptor.Contains(copy.Descriptor.Start);

    private bool HasMajority(GroupDescriptor group)
    {
        // If all the group's nodes work, a missing replica is not lost; it just has not been created yet.
        if (group.Replicas.All(replica => Surveys.Any(survey =>
            survey.Node.Name == replica.Node && !survey.Failed.Contains(group.Group)))) return true;
        return HasMajorityWith(ReplicaRole.Incoming) && HasMajorityWith(ReplicaRole.Outgoing);

        bool HasMajorityWith(ReplicaRole side)
        {
            ReplicaPlacement[] voters = [.. group.Replicas.Where(r => r.Role == ReplicaRole.Voter || r.Role == side)];
            return 2 * voters.Count(voter => Copies[group.Group].Any(copy =>
                copy.Node == voter.Node && copy.Replica == voter.Id && !HasFailed(copy))) > voters.Length;
        }
    }

    private RangeMap FindOwners()
    {
        // This bit ranks a group that is still serving above all other copies. The group then keeps its keys even if an
        // uncommitted entry in another replica claims them.
        const ulong Serves = 1UL << 63;
        var owners = new RangeMap([GroupDescriptor.Unknown(GroupId.Meta)]);
        foreach (GroupCopy copy in _best.Values.Where(copy => copy.Group != GroupId.Meta))
        {
            ulong rank = IsAlive(copy.Group) && copy.Merges.Frozen == default ? Serves : 0;
            owners = owners.With(copy.Descriptor with { RangeVersion = copy.Descriptor.RangeVersion | rank });
        }
        return owners;
    }
}
