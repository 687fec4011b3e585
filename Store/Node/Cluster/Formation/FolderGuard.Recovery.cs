using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>Lets a cluster's last surviving node start, and stops the nodes that a recovery has expelled.</content>
internal sealed partial class FolderGuard
{
    // When each expelled node was last notified of its expulsion, by store id. Guarded by the lock.
    private readonly Dictionary<StoreId, TimeSpan> _turnedAway = [];

    /// <summary>
    /// Lets the node start even if no other node answers. It still exchanges Raft messages only with nodes that have
    /// checked its folder.
    /// </summary>
    public void StopWaiting() => _peers.StopWaiting();

    /// <summary>Tells the sender of a frame to stop if it was expelled. The frame must then be ignored.</summary>
    public bool TurnAwayIfExpelled(StoreId sender)
    {
        NodeName name;
        lock (_lock)
        {
            if (_record?.Expelled.Where(node => node.Store == sender).ToArray() is not [var expelled, ..]) return false;
            if (_turnedAway.TryGetValue(sender, out TimeSpan last) && now() - last < AskAgainAfter) return true;
            _turnedAway[sender] = now();
            name = expelled.Name;
        }
        Send(name, new FolderExpelled(self, storage.StoreId, sender).Encode());
        return true;
    }

    /// <summary>Stops this node permanently if the message says that it was expelled. Its data is kept.</summary>
    public void Receive(FolderExpelled message)
    {
        lock (_lock)
        {
            if (message.Expelled != storage.StoreId || _record is null || _refusal is not null) return;
            _peers.SpeakWithNone();
            _refusal = $"{self} was expelled: {message.From} says that the cluster was recovered without it. Its " +
                "data must not be used again. Move the data away and restart the node: it then joins as a new node.";
        }
        _ = StopAsync(_refusal);
    }
}
