using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Finishes changes that are under way, and gives every group enough replicas on nodes that stay in the cluster.
/// </summary>
internal sealed class GroupRepair(PlacementPass pass)
{
    /// <summary>A stopping node has only seconds, so this many times the usual number of its replicas move at once.
    /// </summary>
    private const int RescueHaste = 4;

    /// <summary>A learner is given up when its node has been unheard for this many times as long as makes it suspect.</summary>
    private const int LearnerSilence = 4;

    private bool _needsMove;

    /// <summary>
    /// Makes the repair decisions. Returns true if any group is getting a replica that it needs, or is waiting for one.
    /// </summary>
    public bool Run()
    {
        foreach (ModelGroup group in pass.Groups)
        {
            // Skip a group that has no leader to carry out orders, or must first finish a membership change or merge.
            if (group.Leader is null || PlacementPass.IsJoint(group) || group.IsMerging) continue;
            if (EndMove(group)) continue;
            if (FinishLearner(group)) continue;
            if (group.Move is { } move) Repeat(group, move);
            else Repair(group);
        }
        return _needsMove;
    }

    /// <summary>Ends a planned move that has finished or can no longer finish.</summary>
    private bool EndMove(ModelGroup group)
    {
        if (group.Move is not { } move) return false;
        ReplicaPlacement? there = On(group, move.To);
        bool isGone = move.From is not { } from || On(group, from) is null;
        if (there is { Role: ReplicaRole.Voter } && isGone)
        {
            pass.Take(new EndMoveDecision(group.Group, HasArrived: true, $"the replica on {move.To} votes"));
            return true;
        }
        string? problem = there is { Role: ReplicaRole.Voter } ? $"{move.To} holds a voter, {move.From} as well"
            : there is not null ? null
            : pass.Node(move.To).State is not (NodeState.Up or NodeState.Suspect)
            ? $"{move.To} is {Word(pass.Node(move.To).State)}"
            : pass.Node(move.To).IsStopping ? $"{move.To} is stopping"
            : isGone && move.From is not null ? $"{move.From} holds no replica any more"
            : null;
        if (problem is null) return false;
        pass.Uncount(group, move);
        pass.Take(new EndMoveDecision(group.Group, HasArrived: false, problem));
        return true;
    }

    private bool FinishLearner(ModelGroup group)
    {
        if (PlacementPass.FirstLearner(group.Descriptor) is not { } learner) return false;
        ulong version = group.Descriptor.ConfigVersion;
        NodeState state = pass.Node(learner.Node).State;
        ReplicaPlacement[] voters = PlacementPass.Voters(group);
        ReplicaPlacement? leaving = Leaving(group, voters);
        if (state is NodeState.Gone or NodeState.Removed or NodeState.Draining)
        {
            pass.Take(new RemoveReplicaDecision(
                group.Group, version, learner.Id, $"its node {learner.Node} is {Word(state)}"));
        }
        else if (pass.Node(learner.Node).IsStopping && pass.Targets.Count > 0)
        {
            pass.Take(new RemoveReplicaDecision(
                group.Group, version, learner.Id, $"its node {learner.Node} is stopping"));
        }
        else if (leaving is null && voters.Length >= pass.Options.ReplicaCount)
        {
            pass.Take(new RemoveReplicaDecision(
                group.Group, version, learner.Id,
                $"the learner is not needed: the group has {voters.Length} voters and none is leaving"));
        }
        else if (PlacementPass.IsCaughtUp(group, learner) && pass.IsAlive(group, learner))
        {
            Promote(group, learner, leaving, voters);
        }
        else if (group.LearnsFor >= pass.Options.CatchUpWithin)
        {
            GiveUp(group, learner, $"{learner.Node} has not caught up within {pass.Options.CatchUpWithin}");
        }
        else if (pass.Node(learner.Node).Model.SilentFor >= LearnerSilence * pass.Options.SuspectAfter)
        {
            GiveUp(group, learner, $"{learner.Node} does not answer");
        }
        return true;
    }

    /// <summary>Removes a learner that does not catch up, since it would block other moves.</summary>
    private void GiveUp(ModelGroup group, ReplicaPlacement learner, string reason) =>
        pass.Take(new RemoveReplicaDecision(group.Group, group.Descriptor.ConfigVersion, learner.Id, reason)
            { GaveUpOn = learner.Node });

    private void Promote(
        ModelGroup group, ReplicaPlacement learner, ReplicaPlacement? leaving, ReplicaPlacement[] voters)
    {
        ReplicaPlacement[] after = [.. voters.Where(voter => voter != leaving), learner];
        if (!pass.HasMajority(group, after)) return;
        if (leaving is { } leader && leader.Node == group.Leader)
        {
            // Transfer leadership first. A leader can remove itself, but its group would then wait for an election.
            PassNode? heir = Heir(group, leader.Node);
            if (heir is not null)
            {
                pass.Transfer(group, heir, $"its leader on {leader.Node} is being removed");
                return;
            }
        }
        string reason = leaving is { } old
            ? $"{learner.Node} has caught up and takes the place of {old.Node}"
            : $"{learner.Node} has caught up";
        pass.Take(new PromoteDecision(
            group.Group, group.Descriptor.ConfigVersion, learner.Id, leaving?.Id ?? ReplicaId.None, reason));
    }

    /// <summary>
    /// Repeats an order that may have been lost. It names the configuration version, so it takes effect at most once.
    /// </summary>
    private void Repeat(ModelGroup group, PlannedMove move) => pass.Take(new AddLearnerDecision(
        group.Group, group.Descriptor.ConfigVersion, move.To, move.From, move.Reason));

    private void Repair(ModelGroup group)
    {
        ReplicaPlacement[] voters = PlacementPass.Voters(group);
        if (voters.Length > pass.Options.ReplicaCount) RemoveSurplus(group, voters);
        else if (pass.Stopping.Any() && new StopRisk(pass, group).Rescue is { } stopping)
        {
            NodeName from = (Worst(voters) is { } lost && !pass.IsAlive(group, lost) ? lost : stopping).Node;
            StartMove(group, from, $"it would lose its majority when {stopping.Node} stops", RescueHaste);
        }
        else if (Worst(voters) is { } bad)
        {
            if (!StartMove(group, bad.Node, $"{bad.Node} is {Word(pass.Node(bad.Node).State)}"))
                RemoveLost(group, voters, bad);
        }
        else if (voters.Length < pass.Options.ReplicaCount)
        {
            StartMove(group, null, $"it has {voters.Length} of {pass.Options.ReplicaCount} replicas");
        }
    }

    /// <summary>
    /// Starts a move. Returns false if no node can take the replica. If too many moves are under way, the move is
    /// postponed and the result is still true.
    /// </summary>
    private bool StartMove(ModelGroup group, NodeName? from, string reason, int haste = 1)
    {
        if (pass.FindPlace(group, from) is not { } best) return false;
        _needsMove = true;
        int zones = pass.ZonesWith(group, from, best.Name);
        PassNode? free = pass.Targets
            .Where(node => !PlacementPass.HasMemberOn(group, node.Name) && pass.HasRoom(group, node, haste)
                && pass.ZonesWith(group, from, node.Name) == zones)
            .OrderBy(node => node.Name == group.GaveUpOn).ThenBy(node => node.LacksMemory)
            .ThenBy(node => node.Replicas).ThenBy(node => node.Bytes).ThenBy(node => node.Name).FirstOrDefault();
        if (free is not null) pass.Move(group, from, free, reason);
        return true;
    }

    /// <summary>
    /// Removes a lost replica when no other node can replace it. Left in place, the replica would still count towards
    /// the size of a majority, and would keep a new node of the same name from joining.
    /// </summary>
    private void RemoveLost(ModelGroup group, ReplicaPlacement[] voters, ReplicaPlacement lost)
    {
        if (pass.Node(lost.Node) is not { State: NodeState.Removed, IsAlive: false }) return;
        // A single voter would be the only copy, and could acknowledge writes alone.
        if (voters.Length <= 2) return;
        if (!pass.HasMajority(group, [.. voters.Where(voter => voter != lost)])) return;
        pass.Take(new RemoveReplicaDecision(group.Group, group.Descriptor.ConfigVersion, lost.Id,
            $"{lost.Node} is removed, and no other node can take its replica"));
    }

    private void RemoveSurplus(ModelGroup group, ReplicaPlacement[] voters)
    {
        ReplicaPlacement? chosen = voters
            .Where(voter => pass.HasMajority(group, [.. voters.Where(other => other != voter)]))
            .OrderByDescending(voter => Badness(voter))
            .ThenByDescending(voter => pass.ZonesWith(group, voter.Node, null))
            .ThenBy(voter => voter.Node == group.Leader)
            .ThenByDescending(voter => pass.Node(voter.Node).Replicas)
            .ThenByDescending(voter => pass.Node(voter.Node).Bytes).ThenBy(voter => voter.Node)
            .Select(voter => (ReplicaPlacement?)voter).FirstOrDefault();
        if (chosen is not { } surplus) return;
        if (surplus.Node == group.Leader && Heir(group, surplus.Node) is { } heir)
        {
            pass.Transfer(group, heir, $"its leader on {surplus.Node} is being removed");
            return;
        }
        pass.Take(new RemoveReplicaDecision(group.Group, group.Descriptor.ConfigVersion, surplus.Id,
            $"it has {voters.Length} replicas instead of {pass.Options.ReplicaCount}, "
            + $"so the one on {surplus.Node} is removed"));
    }

    /// <summary>
    /// The voter that a learner replaces: the planned one, or else one on a node that is leaving or gone.
    /// </summary>
    private ReplicaPlacement? Leaving(ModelGroup group, ReplicaPlacement[] voters)
    {
        if (group.Move?.From is { } from)
        {
            foreach (ReplicaPlacement voter in voters)
                if (voter.Node == from) return voter;
        }
        return Worst(voters);
    }

    private ReplicaPlacement? Worst(ReplicaPlacement[] voters) => voters
        .Where(voter => Badness(voter) > 0)
        .OrderByDescending(Badness).ThenBy(voter => voter.Node)
        .Select(voter => (ReplicaPlacement?)voter).FirstOrDefault();

    private int Badness(ReplicaPlacement voter) => pass.Node(voter.Node) switch
    {
        { State: NodeState.Removed, IsAlive: false } => 4,
        { State: NodeState.Gone } => 3,
        { State: NodeState.Removed } => 2,
        { State: NodeState.Draining } => 1,
        _ => 0,
    };

    /// <summary>The best node to take over leadership from <paramref name="old"/>.</summary>
    private PassNode? Heir(ModelGroup group, NodeName old) => group.Descriptor.Replicas
        .Where(r => r.Node != old && r.Role == ReplicaRole.Voter && PlacementPass.IsCaughtUp(group, r)
            && pass.IsAlive(group, r))
        .Select(r => pass.Node(r.Node)).Where(node => node.IsTarget)
        .OrderBy(node => node.Leaders).ThenBy(node => node.Name).FirstOrDefault();

    private static ReplicaPlacement? On(ModelGroup group, NodeName node)
    {
        foreach (ReplicaPlacement replica in group.Descriptor.Replicas)
            if (replica.Node == node) return replica;
        return null;
    }

    internal static string Word(NodeState state) => state switch
    {
        NodeState.Up => "up",
        NodeState.Suspect => "suspected",
        NodeState.Gone => "gone",
        NodeState.Draining => "being drained",
        NodeState.Removed => "removed",
        _ => throw new UnreachableException(),
    };
}
