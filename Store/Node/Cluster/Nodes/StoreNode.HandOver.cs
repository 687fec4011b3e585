using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// A node that is about to stop transfers the leadership of its groups, so that clients need not wait for an election.
/// </content>
internal sealed partial class StoreNode
{
    // For each group, the deadline of the last leadership transfer.
    private readonly Dictionary<GroupId, TimeSpan> _handedOver = [];

    /// <summary>
    /// Starts transferring the leadership of every group that this node leads. A single caller should repeat this until
    /// the node stops, because a follower may fall behind or leave, and other nodes may hand groups to this one.
    /// </summary>
    /// <param name="leaves">
    /// Tells whether a given node is also about to stop and so must not become leader. Null if no other node is
    /// stopping.
    /// </param>
    /// <returns>
    /// The number of groups that this node still leads and could hand to a node that is alive and not stopping.
    /// </returns>
    public int HandOver(Func<NodeName, bool>? leaves = null)
    {
        int left = 0;
        foreach (Replica replica in Replicas)
        {
            if (replica.Phase != ReplicaPhase.Leader) continue;
            if (!replica.Descriptor.Replicas.Any(place => MayLead(place, leaves))) continue;
            left++;
            if (_handedOver.TryGetValue(replica.Group, out TimeSpan until) && Now < until) continue;
            if (HeirOf(replica, leaves) is not { } heir) continue;
            _handedOver[replica.Group] = Now + _options.Replica.ElectionTimeout;
            _ = replica.TransferLeadershipAsync(heir);
        }
        return left;
    }

    /// <summary>The node of the caught-up voter that answered most recently; null if there is none.</summary>
    private NodeName? HeirOf(Replica replica, Func<NodeName, bool>? leaves)
    {
        if (replica.Report is not { } report) return null;
        NodeName? heir = null;
        TimeSpan shortest = TimeSpan.MaxValue;
        foreach (ModelMember member in report.Members)
        {
            ReplicaPlacement place = report.Descriptor.Replicas.FirstOrDefault(r => r.Id == member.Id);
            if (!MayLead(place, leaves) || !member.IsCaughtUp || member.SilentFor >= shortest) continue;
            (heir, shortest) = (place.Node, member.SilentFor);
        }
        return heir;
    }

    /// <summary>Whether a replica is a voter on another node that is alive and not about to stop.</summary>
    private bool MayLead(ReplicaPlacement place, Func<NodeName, bool>? leaves) => !place.Id.IsNone && place.Node != Name
        && place.Role is ReplicaRole.Voter or ReplicaRole.Incoming
        && !Liveness.IsSuspected(place.Node) && leaves?.Invoke(place.Node) != true;
}
