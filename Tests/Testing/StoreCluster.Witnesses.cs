using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <content>Reads that witnesses confirm, as the client library of silos makes them.</content>
internal sealed partial class StoreCluster
{
    /// <summary>Share of linearizable reads that accept a <see cref="LeaderClaim"/>, 0 to 1.</summary>
    public double ReadsWithWitnesses { get; set; }

    private Task<GroupReply> AttemptAsync(NodeName node, GroupId group, GroupRequest request) =>
        request.Kind == RequestKind.LinearizableRead && ReadsWithWitnesses > 0
        && _random.NextDouble() < ReadsWithWitnesses
            ? ReadWithWitnessesAsync(node, group, request)
            : SendAsync(node, group, request);

    /// <summary>
    /// Asks the witnesses first, which is the earliest moment allowed. A client reaches them even if the leader cannot,
    /// and it also reaches earlier instances of their nodes.
    /// </summary>
    private async Task<GroupReply> ReadWithWitnessesAsync(NodeName node, GroupId group, GroupRequest request)
    {
        Witness[] witnesses = [.. _lives.Values.Concat(_earlier.Values)
            .Select(life => life.Node?.Find(group)?.Testify()).OfType<Witness>()];
        GroupReply reply =
            await SendAsync(FindReplacedLeader(group) ?? node, group, request with { AcceptsClaim = true });
        if (reply.Claim is not { } claim) return reply;
        return claim.IsConfirmedBy(witnesses) ? reply with { Claim = null } : await SendAsync(node, group, request);
    }

    /// <summary>
    /// A running node that still leads the group although a newer term has begun; null if there is none. Only such a
    /// node makes false claims, and clients would seldom happen to ask it.
    /// </summary>
    private NodeName? FindReplacedLeader(GroupId group)
    {
        ReplicaStatus[] replicas = [.. _lives.Values.Where(life => !life.Lane.IsPaused)
            .Select(life => life.Node?.Find(group)?.Status).OfType<ReplicaStatus>()];
        return replicas
            .FirstOrDefault(one => one.Role == "leader" && replicas.Any(other => other.Term > one.Term))?.Node;
    }
}
