using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Finds out whether this node is much slower than its peers. The nodes form a ring, and each probes the next two. A slow
/// node finds all others late, so a node's lag is the lesser of what its two probers find. Thread-safe.
/// </summary>
internal sealed class NodeProbes(IControlNode node, NodeLiveness liveness, Func<ulong> nextRandom)
{
    private const int Probers = 2;

    /// <summary>A slow node lags this many times as much as the nodes that it probes.</summary>
    private const int SlowFactor = 4;

    private static readonly TimeSpan HarmlessLag = TimeSpan.FromMilliseconds(5);

    /// <summary>The echoes of an overloaded node wait behind its work, and the next leader would fare no better.</summary>
    private static readonly TimeSpan HarmlessLagInOverload = TimeSpan.FromMilliseconds(50);

    /// <summary>Its probers need up to two cycles to see that an overload has ended.</summary>
    private static readonly TimeSpan OverloadShowsFor = TimeSpan.FromSeconds(12);

    /// <summary>A node that is unheard for this long is down, and no longer counts.</summary>
    private static readonly TimeSpan AbsentAfter = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Without its leaders a node may look quick, so it stays slow for a while after the last finding. That time doubles whenever
    /// the node is soon found slow again, so that a hot group does not keep wandering.
    /// </summary>
    private static readonly TimeSpan LeastSlowFor = TimeSpan.FromSeconds(30), MaxSlowFor = TimeSpan.FromMinutes(8);

    private readonly Lock _lock = new();
    private readonly SortedDictionary<NodeName, EchoLag> _probed = [];
    private readonly SortedDictionary<NodeName, (TimeSpan? Lag, TimeSpan At)> _probers = [];
    private (TimeSpan Own, TimeSpan Peers, TimeSpan At)? _finding;
    private (TimeSpan Length, TimeSpan? EndedAt) _slowFor = (LeastSlowFor, null);
    private TimeSpan _probeAt, _overloadShowsUntil;
    private ulong _number;

    /// <summary>Null unless this node is slow.</summary>
    public string? WhySlow
    {
        get
        {
            lock (_lock)
            {
                return _finding is not { } found ? null : FormattableString.Invariant(
                    $"its answers came {found.Own.TotalMilliseconds:F0} ms late on average, and those of its peers {found.Peers.TotalMilliseconds:F0} ms");
            }
        }
    }

    // The caller holds the lock.
    private TimeSpan? OwnLag => _probers.Count >= Probers && _probers.Values.All(prober => prober.Lag is not null)
        ? _probers.Values.Min(prober => prober.Lag)
        : null;

    public void Tick(NodeDirectory nodes, TimeSpan now, bool isOverloaded)
    {
        var probes = new List<(NodeName To, Probe Probe)>();
        lock (_lock)
        {
            if (isOverloaded) _overloadShowsUntil = now + OverloadShowsFor;
            if (now < _probeAt) return;
            // A fixed period could miss pauses that have the same one.
            _probeAt = now + TimeSpan.FromMilliseconds(200 + (nextRandom() % 100));
            NodeName[] next = FindNext(nodes);
            foreach (NodeName gone in _probed.Keys.Except(next).ToArray()) _probed.Remove(gone);
            foreach (NodeName gone in _probers.Keys.Where(prober => now - _probers[prober].At > AbsentAfter).ToArray()) _probers.Remove(gone);
            Judge(now);
            foreach (NodeName peer in next)
            {
                if (!_probed.TryGetValue(peer, out EchoLag? echoes)) _probed[peer] = echoes = new EchoLag();
                echoes.NoteProbe(++_number, now);
                probes.Add((peer, new Probe(_number, echoes.Lag)));
            }
        }
        foreach ((NodeName to, Probe probe) in probes) node.Send(to, probe);
    }

    public void Receive(NodeName from, Probe probe)
    {
        TimeSpan? lag;
        lock (_lock)
        {
            _probers[from] = (probe.Lag, node.Now);
            lag = OwnLag;
        }
        node.Send(from, new ProbeEcho(probe.Number, lag));
    }

    public void Receive(NodeName from, ProbeEcho echo)
    {
        lock (_lock) _probed.GetValueOrDefault(from)?.NoteEcho(echo, node.Now);
    }

    private NodeName[] FindNext(NodeDirectory nodes)
    {
        NodeName[] up = [.. nodes.Nodes.Select(one => one.Name).Where(name => name != node.Name && liveness.PeekUnheardFor(name) < AbsentAfter).Order()];
        return up.Length < Probers ? [] : [.. up.OrderBy(name => name.CompareTo(node.Name) < 0).Take(Probers)];
    }

    private void Judge(TimeSpan now)
    {
        if (now - _finding?.At > _slowFor.Length) (_finding, _slowFor.EndedAt) = (null, now);
        TimeSpan harmless = now < _overloadShowsUntil ? HarmlessLagInOverload : HarmlessLag;
        if (OwnLag is not { } own || own <= harmless || _probed.Count < Probers || _probed.Values.Any(peer => peer.ToldLag is null)) return;
        TimeSpan peers = _probed.Values.Max(peer => peer.ToldLag!.Value);
        if (own <= SlowFactor * peers && !node.Faults.Has(FaultPoint.SlowWithoutComparison)) return;
        if (_finding is null)
            _slowFor.Length = now - _slowFor.EndedAt < MaxSlowFor ? new(Math.Min(2 * _slowFor.Length.Ticks, MaxSlowFor.Ticks)) : LeastSlowFor;
        _finding = (own, peers, now);
    }
}
