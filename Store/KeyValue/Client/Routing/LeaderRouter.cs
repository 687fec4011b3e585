using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Guesses which node leads each group, and learns from replies. Any thread may call it.</summary>
internal sealed class LeaderRouter
{
    private readonly Lock _lock = new();
    private readonly Dictionary<GroupId, Guess> _guesses = [];

    public LeaderRouter(IEnumerable<GroupDescriptor> groups)
    {
        foreach (GroupDescriptor group in groups) Update(group);
    }

    /// <summary>
    /// Adds a group, or updates the locations of its replicas. A descriptor with an outdated configuration is ignored.
    /// </summary>
    public void Update(GroupDescriptor group)
    {
        NodeName[] nodes = [.. group.Replicas.Select(r => r.Node)];
        if (nodes.Length == 0) return;
        lock (_lock)
        {
            if (!_guesses.TryGetValue(group.Group, out Guess? old))
                _guesses[group.Group] = new Guess(nodes, 0, group.ConfigVersion);
            else if (old.ConfigVersion < group.ConfigVersion)
                _guesses[group.Group] = new Guess(
                    nodes, Math.Max(0, Array.IndexOf(nodes, old.Nodes[old.Current])), group.ConfigVersion);
        }
    }

    /// <summary>The node to ask next; null if the group is unknown.</summary>
    public NodeName? Pick(GroupId group)
    {
        lock (_lock) return _guesses.TryGetValue(group, out Guess? guess) ? guess.Nodes[guess.Current] : null;
    }

    /// <summary>
    /// Updates the guess from a node's reply. A leader hint is followed. After a refusal or failure without a hint, the
    /// next replica is tried. A busy node is asked again, unless it gave a reason why it cannot serve.
    /// </summary>
    public void Learn(GroupId group, NodeName asked, in GroupReply reply)
    {
        if (reply.Status is GroupReplyStatus.Answered or GroupReplyStatus.Malformed) return;
        if (reply is { Status: GroupReplyStatus.Busy, Reason: null }) return;
        lock (_lock)
        {
            // Ignore the reply if another caller has already changed the guess to a different node.
            if (!_guesses.TryGetValue(group, out Guess? guess) || guess.Nodes[guess.Current] != asked) return;
            if (reply.LeaderHint is { } hint && hint != asked) _guesses[group] = guess.At(hint);
            else guess.Current = (guess.Current + 1) % guess.Nodes.Length;
        }
    }

    /// <param name="hinted">A node that a reply named as leader, but that is not in the known configuration.</param>
    private sealed class Guess(NodeName[] nodes, int current, ulong configVersion, NodeName? hinted = null)
    {
        public NodeName[] Nodes { get; } = hinted is { } node ? [.. nodes, node] : nodes;

        public ulong ConfigVersion { get; } = configVersion;

        public int Current { get; set; } = current;

        /// <summary>
        /// Returns a guess that points to this leader. It drops any earlier hinted node from outside the configuration.
        /// </summary>
        public Guess At(NodeName leader)
        {
            int known = Array.IndexOf(nodes, leader);
            return known >= 0
                ? new Guess(nodes, known, ConfigVersion)
                : new Guess(nodes, nodes.Length, ConfigVersion, leader);
        }
    }
}
