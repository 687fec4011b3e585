using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A replica of an idle group. It is "silent" (it exchanges no heartbeats), so it relies on its node to detect failures
/// of other nodes.
/// </summary>
internal interface INodeWatcher
{
    GroupId Group { get; }

    ulong Incarnation { get; }

    /// <summary>Called, on any thread, when a watched node becomes suspected, comes back or restarts.</summary>
    void NodeChanged();
}

/// <summary>
/// Tracks which other nodes are alive, so that idle groups need no heartbeats of their own. A node becomes suspected
/// when no frame has arrived from it within the timeout, and stays suspected until its next frame. A busy node gets
/// more time, and a node whose connection has closed gets less. Replicas of idle groups are notified when a node that
/// they watch becomes suspected, comes back or restarts. Thread-safe.
/// </summary>
/// <param name="timeout">
/// How long a peer may be unheard. Time during which this node was paused does not count, because it could not receive
/// frames.
/// </param>
/// <param name="clock">Reads the time that the ticks carry.</param>
internal sealed class NodeLiveness(TimeSpan timeout, Func<TimeSpan> clock)
{
    private const long Never = long.MinValue;

    /// <summary>
    /// A closed connection hastens the elections for this many timeouts. Those that still run then need more time.
    /// </summary>
    private const int DisconnectedTimeouts = 8;

    // The most time that one tick can add beyond a rest. A longer gap between ticks means that this node was paused.
    private readonly TimeSpan _longestStep = timeout / 4;

    // This exceeds a heartbeat interval, so a node that has only lost one connection is heard on another in time.
    private readonly TimeSpan _leastTimeout = timeout / 2;
    private readonly RecentDelays _delays = new(timeout / 4, most: 8);
    private readonly Lock _lock = new();
    private readonly SortedDictionary<NodeName, Peer> _peers = [];
    private readonly Dictionary<INodeWatcher, NodeName[]> _watches = [];
    private long _lastTick = Never;
    private TimeSpan _ran;

    // The length of the present rest in TimeSpan.Ticks, or 0.
    private long _rest;
    private bool _hasWokenWatchers;

    public StrainedNodes Strained { get; } = new(timeout);

    /// <summary>The time before the last tick in which the node did not rest.</summary>
    public TimeSpan LastTickDelay { get; private set; }

    /// <summary>Advances the clock, and marks peers that have timed out as suspected.</summary>
    public void Tick(TimeSpan now)
    {
        Strained.ForgetOld(now);
        List<INodeWatcher>? told = null;
        lock (_lock)
        {
            LastTickDelay = DelayAt(now);
            _delays.Note(LastTickDelay, now);
            _ran += RestedAt(now) + (LastTickDelay < _longestStep ? LastTickDelay : _longestStep);
            Volatile.Write(ref _lastTick, now.Ticks);
            Volatile.Write(ref _rest, 0);
            foreach ((NodeName name, Peer peer) in _peers)
            {
                if (peer.IsSuspected || _ran - peer.HeardAt < TimeoutOf(name, peer)) continue;
                peer.IsSuspected = true;
                (told ??= []).AddRange(peer.Watchers);
            }
            _hasWokenWatchers = told is not null;
        }
        Tell(told);
    }

    /// <summary>
    /// Begins a rest, in which missing ticks are no sign of slowness. It ends before any peer can become suspected.
    /// </summary>
    /// <returns>The end of the rest, which is <paramref name="latest"/> or earlier, and may have passed.</returns>
    public TimeSpan RestUntil(TimeSpan latest)
    {
        lock (_lock)
        {
            if (_lastTick == Never || _hasWokenWatchers) return TimeSpan.Zero;
            long rest = latest.Ticks - _lastTick;
            foreach ((NodeName name, Peer peer) in _peers)
            {
                // The host rounds a rest up to one of its ticks.
                TimeSpan left = peer.HeardAt + TimeoutOf(name, peer) - _longestStep - _ran;
                if (!peer.IsSuspected) rest = Math.Min(rest, left.Ticks);
            }
            Volatile.Write(ref _rest, Math.Max(0, rest));
            return new TimeSpan(_lastTick + _rest);
        }
    }

    /// <summary>The factor for this node's timeouts, from how late its own ticks have been.</summary>
    /// <remarks>
    /// Other nodes' delays do not count, so that a healthy node replaces a leader that is dead or slow as soon as ever.
    /// Only a leader that has said that it is busy gets more time; see <see cref="Strained"/>.
    /// </remarks>
    public double SlownessAt(TimeSpan now)
    {
        // After a pause, a replica may have its turn before the node's tick.
        _delays.Note(DelayAt(now), now);
        return _delays.FactorAt(now);
    }

    public TimeSpan SinceLastTick(TimeSpan now) =>
        Volatile.Read(ref _lastTick) is not Never and var last ? now - new TimeSpan(last) : TimeSpan.Zero;

    /// <summary>Records that a valid frame of any kind came from a node.</summary>
    public void Heard(NodeName node) => Note(node, life: null);

    /// <summary>Records a node's liveness frame. Late and duplicate frames are ignored.</summary>
    public void Heard(NodeName node, ulong bootNonce, ulong sequence) => Note(node, (bootNonce, sequence));

    /// <summary>
    /// Records that a connection from a node has closed, as happens when its process ends. Its next frame undoes this.
    /// </summary>
    public void NoteDisconnected(NodeName node)
    {
        lock (_lock) _peers.GetValueOrDefault(node)?.IsDisconnected = true;
    }

    /// <summary>Whether a node's connection closed a moment ago, and no frame has come from it since.</summary>
    public bool IsDisconnected(NodeName node)
    {
        lock (_lock)
        {
            return _peers.GetValueOrDefault(node) is { IsDisconnected: true } peer
                && _ran - peer.HeardAt < DisconnectedTimeouts * timeout;
        }
    }

    /// <summary>The time since the last frame from a node, not counting time in which this node was paused.</summary>
    public TimeSpan UnheardFor(NodeName node)
    {
        lock (_lock) return RanSince(Of(node).HeardAt);
    }

    /// <summary>Like <see cref="UnheardFor"/>, but does not begin to watch a node that was never heard.</summary>
    public TimeSpan PeekUnheardFor(NodeName node)
    {
        lock (_lock) return RanSince(HeardAt(node));
    }

    /// <summary>This node's running time at the last frame from a node; zero if that node is not watched.</summary>
    public TimeSpan PeekHeardAt(NodeName node)
    {
        lock (_lock) return HeardAt(node);
    }

    /// <summary>Whether a node has said that it is alive, and has not been suspected since.</summary>
    public bool Hears(NodeName node)
    {
        lock (_lock) return _peers.TryGetValue(node, out Peer? peer) && peer is { WasAlive: true, IsSuspected: false };
    }

    /// <summary>Whether a node has said that it is alive since this one started.</summary>
    public bool HasEverHeard(NodeName node)
    {
        lock (_lock) return _peers.TryGetValue(node, out Peer? peer) && peer.WasAlive;
    }

    /// <summary>Whether any frame has come from a node since this one started.</summary>
    public bool HasHadFrame(NodeName node)
    {
        lock (_lock) return _peers.TryGetValue(node, out Peer? peer) && peer.HasSentFrame;
    }

    /// <summary>A number that changes when a node restarts; null if the node has not said that it is alive.</summary>
    public ulong? LifeOf(NodeName node)
    {
        lock (_lock) return _peers.GetValueOrDefault(node)?.Life;
    }

    public bool IsSuspected(NodeName node)
    {
        lock (_lock) return Of(node).IsSuspected;
    }

    /// <summary>
    /// Replaces the set of nodes that <paramref name="watcher"/> watches. An empty set ends the watch.
    /// </summary>
    /// <param name="suspected">
    /// Whether the watcher believes these nodes to be suspected. It is notified immediately if that is wrong for any of
    /// them.
    /// </param>
    public void Watch(INodeWatcher watcher, NodeName[] nodes, bool suspected)
    {
        bool isTold = false;
        lock (_lock)
        {
            if (_watches.Remove(watcher, out NodeName[]? before))
                foreach (NodeName node in before) Of(node).Watchers.Remove(watcher);
            if (nodes.Length > 0) _watches[watcher] = nodes;
            foreach (NodeName node in nodes)
            {
                Peer peer = Of(node);
                peer.Watchers.Add(watcher);
                isTold |= peer.IsSuspected != suspected;
            }
        }
        if (isTold) Tell([watcher]);
    }

    private void Note(NodeName node, (ulong BootNonce, ulong Sequence)? life)
    {
        List<INodeWatcher>? told = null;
        lock (_lock)
        {
            Peer peer = Of(node);
            bool isNewLife = false;
            if (life is { } word && !peer.IsNews(word.BootNonce, word.Sequence, out isNewLife)) return;
            (peer.HeardAt, peer.HasSentFrame) = (_rest == 0 ? _ran : _ran + RestedAt(clock()), true);
            if (peer.IsSuspected || isNewLife) told = [.. peer.Watchers];
            peer.IsSuspected = peer.IsDisconnected = false;
        }
        Tell(told);
    }

    // A silent leader would not tell its followers that it has only paused.
    private TimeSpan TimeoutOf(NodeName name, Peer peer) => peer.IsDisconnected ? _leastTimeout
        : Strained.IsBusy(name) ? StrainedNodes.TimeoutFactor * timeout
        : timeout;

    private TimeSpan RestedAt(TimeSpan now) => new(Math.Min(SinceLastTick(now).Ticks, _rest));

    private TimeSpan DelayAt(TimeSpan now) => new(Math.Max(0, SinceLastTick(now).Ticks - Volatile.Read(ref _rest)));

    // A frame that came during a rest is ahead of the running time until the next tick.
    private TimeSpan RanSince(TimeSpan time) => time < _ran ? _ran - time : TimeSpan.Zero;

    private TimeSpan HeardAt(NodeName node) => _peers.GetValueOrDefault(node)?.HeardAt ?? TimeSpan.Zero;

    private Peer Of(NodeName node)
    {
        if (!_peers.TryGetValue(node, out Peer? peer)) _peers[node] = peer = new Peer { HeardAt = _ran };
        return peer;
    }

    private static void Tell(List<INodeWatcher>? watchers)
    {
        if (watchers is null) return;
        // Sorted, so that the order does not depend on when the watchers were added.
        foreach (INodeWatcher watcher in watchers.OrderBy(w => w.Group).ThenBy(w => w.Incarnation))
            watcher.NodeChanged();
    }

    private sealed class Peer
    {
        private const int FramesThatProveLife = 10;

        private ulong? _life;

        // The life before the present one, its highest sequence, and how often that rose since the present one's last frame.
        private (ulong Nonce, ulong Sequence, int Rises) _earlier;
        private ulong _sequence;

        /// <summary>Measured in this node's running time.</summary>
        public TimeSpan HeardAt { get; set; }

        public bool HasSentFrame { get; set; }

        public bool IsSuspected { get; set; }

        public bool IsDisconnected { get; set; }

        public ulong? Life => _life;

        public bool WasAlive => _life is not null;

        public HashSet<INodeWatcher> Watchers { get; } = [];

        /// <summary>Records a liveness frame; false if it is late or a duplicate.</summary>
        /// <param name="isNewLife">Whether the peer has restarted since its last frame.</param>
        public bool IsNews(ulong bootNonce, ulong sequence, out bool isNewLife)
        {
            isNewLife = _life != bootNonce;
            if (!isNewLife && sequence <= _sequence) return false;
            if (isNewLife && bootNonce == _earlier.Nonce && !TryReviveEarlier(sequence)) return false;
            if (isNewLife) (_earlier.Nonce, _earlier.Sequence) = (_life ?? bootNonce, _sequence);
            _earlier.Rises = 0;
            isNewLife &= _life is not null;
            _life = bootNonce;
            _sequence = sequence;
            return true;
        }

        /// <summary>
        /// Nonces have no order, so a late frame of a life that was never heard here looks like a restart. The life that then
        /// keeps sending alone is the present one.
        /// </summary>
        private bool TryReviveEarlier(ulong sequence)
        {
            if (sequence <= _earlier.Sequence) return false;
            _earlier.Sequence = sequence;
            return ++_earlier.Rises >= FramesThatProveLife;
        }
    }
}
