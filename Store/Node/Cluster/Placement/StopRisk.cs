using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>What would become of a group's majority if all stopping nodes stopped now.</summary>
internal sealed class StopRisk
{
    private readonly PlacementPass _pass;
    private readonly ModelGroup _group;
    private readonly ReplicaPlacement[] _stopping;
    private readonly ReplicaPlacement[] _staying;
    private readonly int _majority;

    public StopRisk(PlacementPass pass, ModelGroup group)
    {
        (_pass, _group) = (pass, group);
        ReplicaPlacement[] voters = PlacementPass.Voters(group);
        ReplicaPlacement[] heard = [.. voters.Where(voter => pass.Node(voter.Node).IsHeard)];
        _stopping = Array.FindAll(heard, voter => pass.Node(voter.Node).IsStopping);
        _staying = Array.FindAll(heard, voter => !pass.Node(voter.Node).IsStopping);
        _majority = (voters.Length / 2) + 1;
    }

    public bool LosesMajority => _stopping.Length > 0 && _staying.Length < _majority;

    /// <summary>Whether moving replicas from stopping nodes to others would keep the majority.</summary>
    public bool CanBeRescued
    {
        get
        {
            if (!LosesMajority || _staying.Length + _stopping.Length < _majority) return false;
            ReplicaPlacement[] voters = PlacementPass.Voters(_group);
            return _staying.Length + _pass.Targets.Count(
                node => node.IsHeard && !node.IsFull && !voters.Any(voter => voter.Node == node.Name)) >= _majority;
        }
    }

    /// <summary>Whether the voters that stay are a majority, but some of them still lack entries.</summary>
    public bool MustCatchUp => !LosesMajority && _group.Leader is not null
        && _staying.Count(voter => PlacementPass.IsCaughtUp(_group, voter)) < _majority;

    /// <summary>The replica to move now; null if none should move.</summary>
    public ReplicaPlacement? Rescue
    {
        get
        {
            // The signals that stop a whole cluster do not arrive at once, and then nothing should move.
            TimeSpan quiet = _pass.Options.SuspectAfter * 0.3;
            if (!CanBeRescued || _pass.Stopping.Any(node => node.Model.StoppingFor < quiet)) return null;
            return _stopping.OrderBy(voter => voter.Node == _group.Leader).First();
        }
    }
}
