using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>
/// Remembers which silo leads each group, so that a batch enters the cluster there and saves a hop. Thread-safe.
/// </summary>
internal sealed class GroupLeaders(ServingGateways gateways)
{
    /// <summary>The most batches that a group sends alone after it was too slow for a bundle's reply.</summary>
    private const int MaxAlone = 63;

    private readonly Lock _lock = new();
    private readonly Dictionary<GroupId, Group> _groups = [];

    /// <summary>The gateway for a group's next batch; null if none is known.</summary>
    /// <remarks>
    /// Without a leader's gateway, a group tries all others in turn, because some may be cut off from it.
    /// </remarks>
    /// <param name="mayBundle">Whether the batch may share a message with those of other groups.</param>
    public ServingGateways.Gateway? Choose(GroupId id, out bool mayBundle)
    {
        lock (_lock)
        {
            Group group = GroupOf(id);
            ServingGateways.Gateway? gateway = gateways.Choose(group.Leader, ++group.Turn);
            mayBundle = group.AloneLeft == 0 && gateway is { TakesBundles: true } && gateway.Silo == group.Leader;
            if (group.AloneLeft > 0) group.AloneLeft--;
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

    /// <summary>
    /// A group that is repeatedly late stays out of bundles for longer each time, so that it seldom delays others.
    /// </summary>
    /// <param name="wasLate">Whether the group's reply was missing from the bundle's reply, and had to be
    /// fetched.</param>
    public void NoteBundled(GroupId id, bool wasLate)
    {
        lock (_lock)
        {
            Group group = GroupOf(id);
            group.Alone = !wasLate ? null : group.Alone is { } before ? Math.Min((2 * before) + 1, MaxAlone) : 0;
            group.AloneLeft = group.Alone ?? 0;
        }
    }

    private Group GroupOf(GroupId id) =>
        _groups.TryGetValue(id, out Group? group) ? group : _groups[id] = new Group { Turn = (int)id.Value };

    private sealed class Group
    {
        public string? Leader { get; set; }

        public int Turn { get; set; }

        /// <summary>
        /// How many batches had to go alone after the last bundle; null if the group was in time there.
        /// </summary>
        public int? Alone { get; set; }

        public int AloneLeft { get; set; }
    }
}
