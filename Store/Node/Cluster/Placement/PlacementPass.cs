using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The state of one pass of decisions: the model, adjusted by the decisions made so far.</summary>
internal sealed class PlacementPass
{
    private readonly Dictionary<NodeName, PassNode> _nodes = [];
    private readonly HashSet<GroupId> _changing = [];
    private readonly List<Decision> _decisions = [];
    private readonly bool _shunsSlowNodes;
    private int _moves;

    public PlacementPass(ClusterModel model, PlacementOptions options)
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(options);
        Options = options;
        foreach (ModelNode node in model.Nodes)
            _nodes[node.Name] = new PassNode(node, node.StateBy(options), node.SilentFor < options.SuspectAfter);
        Groups = [.. model.Groups.OrderBy(group => group.Group)];
        foreach (ModelGroup group in Groups) Count(group);
        Targets = [.. _nodes.Values.Where(node => node.IsTarget).OrderBy(node => node.Name)];
        // A node stays slow for a while, so several may be. The few others could not lead everything.
        _shunsSlowNodes = 2 * Targets.Count(node => node.Model.IsSlow) < Targets.Count;
        Loads = new PassLoads(this, model);
    }

    public PassLoads Loads { get; }

    public PlacementOptions Options { get; }

    /// <summary>All groups, sorted by id.</summary>
    public IReadOnlyList<ModelGroup> Groups { get; }

    /// <summary>The nodes that may get replicas or leaders, sorted by name.</summary>
    public IReadOnlyList<PassNode> Targets { get; }

    /// <summary>The running nodes that have said that they are stopping.</summary>
    public IEnumerable<PassNode> Stopping => _nodes.Values.Where(node => node.IsStopping && node.IsHeard);

    public IReadOnlyList<Decision> Decisions => _decisions;

    public int FreeMoves => Options.MaxMoves - _moves;

    public bool HasFreeMove => FreeMoves > 0;

    /// <summary>Finds a node. An unknown one counts as removed.</summary>
    public PassNode Node(NodeName name)
    {
        if (!_nodes.TryGetValue(name, out PassNode? node))
            _nodes[name] = node = new PassNode(new ModelNode(name), NodeState.Removed, isAlive: false);
        return node;
    }

    /// <summary>Whether a node should lead no group, and get no load.</summary>
    public bool IsSlow(PassNode node) => _shunsSlowNodes && node.Model.IsSlow;

    /// <summary>Whether a change to the group is under way or was decided in this pass.</summary>
    public bool IsChanging(ModelGroup group) => _changing.Contains(group.Group);

    public static bool IsJoint(ModelGroup group)
    {
        foreach (ReplicaPlacement replica in group.Descriptor.Replicas)
            if (replica.Role is ReplicaRole.Incoming or ReplicaRole.Outgoing) return true;
        return false;
    }

    /// <summary>The learner with the lowest id, which is handled first; null if there is none.</summary>
    public static ReplicaPlacement? FirstLearner(GroupDescriptor group)
    {
        ReplicaPlacement? first = null;
        foreach (ReplicaPlacement replica in group.Replicas)
            if (replica.Role == ReplicaRole.Learner && !(replica.Id > first?.Id)) first = replica;
        return first;
    }

    public static ReplicaPlacement[] Voters(ModelGroup group) =>
        [.. group.Descriptor.Replicas.Where(r => r.Role is ReplicaRole.Voter or ReplicaRole.Incoming)];

    public static bool HasMemberOn(ModelGroup group, NodeName node)
    {
        IReadOnlyList<ReplicaPlacement> replicas = group.Descriptor.Replicas;
        for (int i = 0; i < replicas.Count; i++)
            if (replicas[i].Node == node) return true;
        return false;
    }

    /// <summary>Whether a replica can be counted on now.</summary>
    public bool IsAlive(ModelGroup group, ReplicaPlacement replica)
    {
        if (!Node(replica.Node).IsAlive) return false;
        if (replica.Node == group.Leader) return true;
        foreach (ModelMember member in group.Members)
            if (member.Id == replica.Id) return member.SilentFor < Options.SuspectAfter;
        return true;
    }

    public static bool IsCaughtUp(ModelGroup group, ReplicaPlacement replica)
    {
        if (replica.Node == group.Leader) return true;
        foreach (ModelMember member in group.Members)
            if (member.Id == replica.Id) return member.IsCaughtUp;
        return false;
    }

    public bool HasMajority(ModelGroup group, IReadOnlyList<ReplicaPlacement> voters) =>
        2 * voters.Count(voter => IsAlive(group, voter)) > voters.Count;

    /// <summary>
    /// The number of zones that the group's voters would cover after a move from <paramref name="from"/> to
    /// <paramref name="to"/>.
    /// </summary>
    public int ZonesWith(ModelGroup group, NodeName? from, NodeName? to)
    {
        // This runs for every group and pair of nodes, so it avoids allocations.
        IReadOnlyList<ReplicaPlacement> replicas = group.Descriptor.Replicas;
        string? added = to is { } name ? Node(name).Zone : null;
        int zones = added is null ? 0 : 1;
        for (int i = 0; i < replicas.Count; i++)
        {
            if (!Counts(replicas[i], from)) continue;
            string zone = Node(replicas[i].Node).Zone;
            bool isNew = zone != added;
            for (int k = 0; k < i && isNew; k++)
                isNew = !Counts(replicas[k], from) || Node(replicas[k].Node).Zone != zone;
            if (isNew) zones++;
        }
        return zones;

        static bool Counts(in ReplicaPlacement replica, NodeName? except) =>
            replica.Role is ReplicaRole.Voter or ReplicaRole.Incoming && replica.Node != except;
    }

    /// <summary>Whether balancing may change the group now.</summary>
    public bool IsMovable(ModelGroup group) => !group.IsMeta && group.Leader is not null && !IsChanging(group)
        && Voters(group).All(voter => IsAlive(group, voter));

    /// <summary>Whether the group has a replica to move, and would keep its number of zones.</summary>
    public bool CanMove(ModelGroup group, PassNode from, PassNode to) =>
        HasMemberOn(group, from.Name) && !HasMemberOn(group, to.Name)
        && ZonesWith(group, from.Name, to.Name) >= ZonesWith(group, null, null);

    /// <summary>The nodes that could take over the group's leadership now.</summary>
    public IEnumerable<PassNode> Successors(ModelGroup group) => group.Descriptor.Replicas
        .Where(r => r.Node != group.Leader && r.Role == ReplicaRole.Voter && IsCaughtUp(group, r) && IsAlive(group, r))
        .Select(r => Node(r.Node)).Where(node => node.IsTarget && !IsSlow(node) && node.Model.Unready?.Contains(group.Group) != true);

    /// <summary>The best node for a new replica of the group, even if a move to that node cannot start yet.</summary>
    public PassNode? FindPlace(ModelGroup group, NodeName? from) => Targets
        .Where(node => !node.IsFull && !HasMemberOn(group, node.Name))
        .OrderBy(node => node.Name == group.GaveUpOn).ThenBy(node => node.LacksMemory)
        .ThenByDescending(node => ZonesWith(group, from, node.Name))
        .ThenBy(node => node.Replicas).ThenBy(node => node.Bytes).ThenBy(node => node.Name)
        .FirstOrDefault();

    /// <summary>
    /// Whether a move to the given node can start now: its disk is not full, and no limit on moves is reached.
    /// </summary>
    /// <param name="haste">Multiplies the limits.</param>
    public bool HasRoom(ModelGroup group, PassNode to, int haste = 1) =>
        _moves < (long)haste * Options.MaxMoves && !to.IsFull && to.Moves < (long)haste * Options.MaxMovesPerNode
        && (group.Leader is not { } leader || Node(leader).Moves < (long)haste * Options.MaxMovesPerNode);

    /// <summary>Records a decision without adjusting the nodes' counts.</summary>
    public void Take(Decision decision)
    {
        _decisions.Add(decision);
        _changing.Add(decision.Group);
    }

    public void Move(ModelGroup group, NodeName? from, PassNode to, string reason)
    {
        Take(new AddLearnerDecision(group.Group, group.Descriptor.ConfigVersion, to.Name, from, reason));
        StartMove(group, to.Name);
        if (group.IsMeta) return;
        to.Add(group, +1);
        if (from is { } leader && leader == group.Leader) Node(leader).PassLead(group, to);
        if (from is { } old) Node(old).Add(group, -1);
    }

    public void Merge(ModelGroup source, ModelGroup target, string reason)
    {
        Take(new MergeDecision(source.Group, source.Descriptor.RangeVersion, target.Group, reason));
        _changing.Add(target.Group);
    }

    /// <summary>Takes a cancelled move out of the counts.</summary>
    public void Uncount(ModelGroup group, PlannedMove move)
    {
        _moves--;
        if (group.IsMeta) return;
        if (!HasMemberOn(group, move.To)) Node(move.To).Add(group, -1);
        if (move.From is { } from && HasMemberOn(group, from)) Node(from).Add(group, +1);
    }

    public void Transfer(ModelGroup group, PassNode to, string reason)
    {
        Take(new TransferDecision(group.Group, to.Name, reason));
        if (group.IsMeta) return;
        if (group.Leader is { } leader) Node(leader).Leaders--;
        if (group.Move is null && group.Leader is { } old) Node(old).PassLead(group, to);
        to.Leaders++;
    }

    private void Count(ModelGroup group)
    {
        if (group.IsMerging) _changing.Add(group.Group);
        bool isChanging = IsJoint(group) || group.Descriptor.Replicas.Any(r => r.Role == ReplicaRole.Learner);
        if (isChanging || group.Move is not null)
        {
            _changing.Add(group.Group);
            NodeName to = group.Move?.To
                ?? group.Descriptor.Replicas.FirstOrDefault(r => r.Role != ReplicaRole.Voter).Node;
            StartMove(group, to);
        }
        if (group.IsMeta) return;
        foreach (ReplicaPlacement replica in group.Descriptor.Replicas)
        {
            bool goes = replica.Role == ReplicaRole.Outgoing || group.Move?.From == replica.Node;
            if (!goes) Node(replica.Node).Add(group, +1);
        }
        if (group.Move is { } move && !HasMemberOn(group, move.To)) Node(move.To).Add(group, +1);
        if (group.Leader is not { } leader) return;
        Node(leader).Leaders++;
        Node(group.Move?.From == leader ? group.Move.To : leader).Lead(group, +1);
    }

    private void StartMove(ModelGroup group, NodeName to)
    {
        _moves++;
        Node(to).Moves++;
        if (group.Leader is { } leader && leader != to) Node(leader).Moves++;
    }
}

/// <summary>A node, with the counts that it will have once all decisions are carried out.</summary>
internal sealed class PassNode(ModelNode node, NodeState state, bool isAlive)
{
    public NodeName Name => node.Name;

    public string Zone => node.Zone;

    /// <summary>A node whose memory is full still has room for a repair.</summary>
    public bool IsFull => node.Space is not (SpaceState.Enough or SpaceState.Tight or SpaceState.MemoryFull);

    public bool LacksMemory => node.Space == SpaceState.MemoryFull;

    public bool HasSpareSpace => node.Space == SpaceState.Enough;

    public NodeState State { get; } = state;

    public bool IsAlive { get; } = isAlive;

    public ModelNode Model => node;

    public bool IsStopping => node.StoppingFor is not null;

    /// <summary>Whether nothing at all suggests that the node is down.</summary>
    public bool IsHeard => IsAlive && !node.IsUnheard;

    /// <summary>Whether the node may get replicas and leaders.</summary>
    public bool IsTarget => State == NodeState.Up && !IsStopping;

    public int Replicas { get; private set; }

    public long Bytes { get; private set; }

    public int Leaders { get; set; }

    /// <summary>How many moving replicas this node receives or, as their leader, sends.</summary>
    public int Moves { get; set; }

    /// <summary>The writes of its replicas, and the reads of its leaders.</summary>
    public double Load { get; private set; }

    /// <summary>Like <see cref="Load"/>, but with what a write costs its leader in addition.</summary>
    public double Work { get; private set; }

    public void Lead(ModelGroup group, int sign)
    {
        Load += sign * group.Load.Reads;
        Work += sign * PassLoads.OfLeading(group);
    }

    public void PassLead(ModelGroup group, PassNode to)
    {
        Lead(group, -1);
        to.Lead(group, +1);
    }

    public void Add(ModelGroup group, int sign)
    {
        Replicas += sign;
        Bytes += sign * group.Bytes;
        Load += sign * group.Load.Writes;
        Work += sign * group.Load.Writes;
    }
}
