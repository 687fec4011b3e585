using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The latest known life of each other node's folder. The caller holds the lock of <see cref="FolderGuard"/>.
/// </summary>
internal sealed class HeardLives(FaultPoints faults)
{
    private readonly Dictionary<StoreId, HeardLife> _heard = [];

    public int Count => _heard.Count;

    public ulong WrittenBy(StoreId store) => _heard[store].Life.Written;

    public bool IsDurable(StoreId store, ulong life) =>
        _heard.TryGetValue(store, out HeardLife? heard) && heard.IsDurable && heard.Life.Id == life;

    /// <summary>The peers whose life is known, each with a copy of that life as it is now.</summary>
    public IEnumerable<(FolderPeer Peer, HeardLife Heard, FolderLife Life)> Of(FolderPeers peers) =>
        peers.All.Where(peer => _heard.ContainsKey(peer.Node.Store))
            .Select(peer => (peer, _heard[peer.Node.Store], _heard[peer.Node.Store].Life));

    public void Load(FolderMemory memory)
    {
        foreach ((StoreId store, FolderLife life) in memory.Others)
            _heard[store] = new HeardLife { Life = life, IsDurable = true };
    }

    /// <summary>Accepts the life of another member's folder; false if the folder is an older copy.</summary>
    public bool TryTake(FolderTold told, FolderPeer peer, out bool isNoted)
    {
        isNoted = false;
        if (_heard.TryGetValue(told.Store, out HeardLife? heard) && !told.Folder.Remembers(heard.Life)
            && !faults.Has(FaultPoint.OldCopyAccepted)) return false;
        if (heard?.Life.Id != told.Folder.Present)
        {
            _heard[told.Store] = heard = new HeardLife { IsDurable = false };
            // The peer may have missed this node's last announcement.
            peer.TellAgain();
        }
        heard.Life = new FolderLife(told.Folder.Present, Math.Max(heard.Life.Written, told.Folder.Written));
        isNoted = heard.IsDurable;
        return true;
    }
}

/// <summary>The latest life of another node's folder.</summary>
internal sealed class HeardLife
{
    public FolderLife Life { get; set; }

    public bool IsDurable { get; set; }
}
