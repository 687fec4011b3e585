using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The other members of the cluster, and which of them have checked this node's folder. The caller holds the lock of
/// <see cref="FolderGuard"/>, except for <see cref="SpeaksWith"/> and <see cref="StopWaiting"/>.
/// </summary>
internal sealed class FolderPeers(NodeName self, TimeSpan patience)
{
    private readonly SortedDictionary<NodeName, FolderPeer> _peers = [];
    private TimeSpan _beganAt;
    private bool _speaksWithAll;
    private volatile bool _isLastOne;

    // The nodes with which this one exchanges Raft messages; null for all.
    private volatile HashSet<NodeName>? _speaksWith = [];

    public SortedDictionary<NodeName, FolderPeer>.ValueCollection All => _peers.Values;

    public bool SpeaksWith(NodeName node) => _speaksWith is not { } nodes || nodes.Contains(node);

    public void SpeakWithAll() => (_speaksWith, _speaksWithAll) = (null, true);

    public void SpeakWithNone() => _speaksWith = [];

    public void BeginWaiting(TimeSpan now) => _beganAt = now;

    public void StopWaiting() => _isLastOne = true;

    /// <summary>The member that sent a message; null if the sender is not a member.</summary>
    public FolderPeer? Find(FormationMessage message) =>
        _peers.TryGetValue(message.From, out FolderPeer? peer) && peer.Node.Store == message.Store ? peer : null;

    public void Update(FormationRecord record)
    {
        foreach (NodeName gone in _peers.Keys.Where(name => !record.TryGetStore(name, out _)).ToArray())
            _peers.Remove(gone);
        foreach (FormationNode node in record.Members)
        {
            if (node.Name == self || (_peers.TryGetValue(node.Name, out FolderPeer? peer) && peer.Node == node))
                continue;
            _peers[node.Name] = new FolderPeer(node);
            _speaksWithAll = _speaksWith is null;
        }
    }

    /// <summary>Decides which nodes this one exchanges Raft messages with.</summary>
    /// <returns>
    /// Whether the node may now participate in the cluster. Also false if it was already exchanging messages with all
    /// peers.
    /// </returns>
    public bool Judge(FormationRecord record, TimeSpan time)
    {
        if (_speaksWithAll) return false;
        FolderPeer[] noted = [.. _peers.Values.Where(peer => peer.NotedAt is not null)];
        bool areMost = 2 * (noted.Length + 1) > _peers.Count + 1;
        _speaksWith =
            [.. noted.Where(peer => areMost || time - peer.NotedAt >= patience).Select(peer => peer.Node.Name)];
        _speaksWithAll = _speaksWith.Count == _peers.Count;
        // Exclude clusters that were formed by a single node. Their record also lists one replica per group, but the
        // groups gain replicas as the cluster grows.
        bool hasSingleReplicas = record.Nodes.Count > 1 && record.Groups.All(group => group.Replicas.Count == 1);
        bool mayBeAlone = (hasSingleReplicas || _isLastOne) && time - _beganAt >= patience;
        return _speaksWith.Count > 0 || mayBeAlone;
    }
}

/// <summary>Another member, and what it knows of this node's folder.</summary>
internal sealed class FolderPeer(FormationNode node)
{
    public FormationNode Node => node;

    /// <summary>When the peer first recorded this folder's current life; null if it has not.</summary>
    public TimeSpan? NotedAt { get; set; }

    public ulong NotedWritten { get; set; }

    public TimeSpan TellAt { get; set; }

    public void TellAgain()
    {
        NotedWritten = 0;
        TellAt = TimeSpan.Zero;
    }
}
