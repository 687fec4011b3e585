using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>
/// Remembers which silo leads each group, so that a batch enters the cluster there and saves a hop. Thread-safe.
/// </summary>
internal sealed class GroupLeaders(ServingGateways gateways)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<GroupId, Group> _groups = [];

    /// <summary>The gateway for a group's next batch; null if none is known.</summary>
    /// <remarks>
    /// Without a leader's gateway, a group tries all others in turn, because some may be cut off from it.
    /// </remarks>
    /// <param name="mayBundle">Whether the gateway leads the group, and so can take the batch in a bundle.</param>
    public ServingGateways.Gateway? Choose(GroupId id, out bool mayBundle)
    {
        lock (_lock)
        {
            Group group = GroupOf(id);
            ServingGateways.Gateway? gateway = gateways.Choose(group.Leader, ++group.Turn);
            mayBundle = gateway?.Silo is { } silo && silo == group.Leader;
            return gateway;
        }
    }

    /// <summary>Records a reply, which names the gateway's own silo and the leader's.</summary>
    public void NoteReply(GroupId id, ServingGateways.Gateway gateway, GroupReplyMessage reply)
    {
        gateways.NoteReply(gateway, reply);
        lock (_lock) GroupOf(id).Leader = reply.LeaderSilo;
    }

    /// <summary>Records that a gateway gave no answer. All groups then prefer other gateways.</summary>
    public void NoteMissedReply(GroupId id, ServingGateways.Gateway gateway)
    {
        gateways.NoteMissedReply(gateway);
        lock (_lock) GroupOf(id).Leader = null;
    }

    private Group GroupOf(GroupId id) =>
        _groups.TryGetValue(id, out Group? group) ? group : _groups[id] = new Group { Turn = (int)id.Value };

    private sealed class Group
    {
        public string? Leader { get; set; }

        public int Turn { get; set; }
    }
}
