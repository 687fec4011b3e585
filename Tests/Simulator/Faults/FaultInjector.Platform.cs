using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <content>A container platform. It knows only a signal, a grace period and a readiness probe.</content>
internal sealed partial class FaultInjector
{
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>An operator then starts the nodes again if their groups have not become whole.</summary>
    private static readonly TimeSpan OperatorDelay = TimeSpan.FromSeconds(12);

    // Nodes that are stopped and keep their disks, but that nothing restarts.
    private readonly SortedSet<NodeName> _scaledIn = [];

    // Whether a replacement or a scale-in is under way. No other disk is lost meanwhile.
    private bool _isPlatformBusy;

    private bool Stop(Fault fault, Random random)
    {
        NodeName[] names = [.. Shuffled(random).Where(name => name != Lost && _cluster.IsFormed(name))];
        names = [.. names.Take(random.Next(5) switch { 0 => names.Length, 1 or 2 => 2, _ => 1 })];
        Note(fault, $"of {string.Join(", ", names)}");
        foreach (NodeName name in names)
        {
            _outcomes.Follow(fault, async () =>
            {
                await StopAsync(name, () => After(fault, () => StartIfDown(name)));
                return true;
            });
        }
        return false;
    }

    private bool ReplaceInTurn(Fault fault, Random random)
    {
        if (!MayLoseDisk() || _leaving.Count > 0 || !_cluster.AllNames.All(_cluster.IsFormed)) return false;
        NodeName[] names = [.. Shuffled(random).Take(random.Next(1, 4))];
        _isPlatformBusy = true;
        _outcomes.Follow(fault, async () =>
        {
            foreach (NodeName name in names)
                if (_cluster.AllNames.Contains(name)) await ReplaceAsync(fault, name, random);
            _isPlatformBusy = false;
            return true;
        });
        return false;
    }

    private async Task ReplaceAsync(Fault fault, NodeName old, Random random)
    {
        (bool keepsName, bool startsFirst) = random.Next(3) switch { 0 => (true, false), int way => (false, way == 1) };
        Note(fault, $"{old} is replaced{(keepsName ? " under its name" : startsFirst ? ", start first" : "")}");
        NodeName successor = old;
        if (startsFirst)
        {
            await BetweenStepsAsync(() => successor = StartNewNode());
            await AwaitReadyAsync(successor);
        }
        if (random.Next(3) > 0) await StopAsync(old, Discard);
        else await BetweenStepsAsync(Discard);
        await _administrator.DelayAsync(TimeSpan.FromSeconds(2 * random.NextDouble()));
        // No probe covers the time after a node has stopped last, so a rollout that starts first waits by other means.
        if (startsFirst) await AwaitAsync(() => _invariants.IsWhole);
        else await BetweenStepsAsync(() => successor = keepsName ? StartEmpty(old) : StartNewNode());
        await AwaitReadyAsync(successor);

        void Discard()
        {
            _cluster.CrashNode(old);
            _invariants.NoteDestroyed(old);
            _cluster.ForgetNode(old);
        }
    }

    private bool ScaleIn(Fault fault, Random random)
    {
        if (!MayLoseDisk() || _leaving.Count > 0 || Staying.Length < 5 || !_cluster.AllNames.All(_cluster.IsFormed))
            return false;
        NodeName[] names = Shuffled(random)[..2];
        Note(fault, $"of {names[0]} and {names[1]}");
        _isPlatformBusy = true;
        _outcomes.Follow(fault, async () =>
        {
            _scaledIn.UnionWith(names);
            await Task.WhenAll(names.Select(name => StopAsync(name, () => { })));
            TimeSpan end = _cluster.Time.Now + OperatorDelay;
            await AwaitAsync(() => AreUnused() || _cluster.Time.Now >= end);
            await BetweenStepsAsync(() =>
            {
                _scaledIn.Clear();
                bool areUnused = AreUnused();
                foreach (NodeName name in names)
                    if (areUnused) DiscardUnused(name);
                    else StartIfDown(name);
                _isPlatformBusy = false;
            });
            return true;
        });
        return false;

        bool AreUnused() => _invariants.IsWhole
            && !_invariants.Groups.Any(group => group.Replicas.Any(replica => names.Contains(replica.Node)));
    }

    /// <summary>Signals a node, and ends it when it agrees or its grace period is over.</summary>
    private async Task StopAsync(NodeName name, Action stopped)
    {
        StoreNode? node = _cluster.IsFormed(name) ? _cluster.Nodes[name] : null;
        if (node is not null)
        {
            Running<string?> stopping = _cluster.BeginStop(name, StopLimit);
            TimeSpan end = _cluster.Time.Now + StopLimit + TimeSpan.FromSeconds(1);
            await AwaitAsync(() => stopping.HasEnded || _cluster.Time.Now >= end);
            _trace.Note($"{name} stops: {(stopping.HasEnded ? stopping.Result ?? "agreed" : "killed")}");
        }
        await BetweenStepsAsync(() =>
        {
            if (_scaledIn.Contains(name) || _cluster.Nodes.GetValueOrDefault(name) == node)
                _cluster.CrashNode(name, CrashLoss.Nothing);
            stopped();
        });
    }

    private NodeName StartEmpty(NodeName name)
    {
        _cluster.ReviveName(name);
        CalmDisk(name);
        StartIfDown(name);
        return name;
    }

    private async Task AwaitReadyAsync(NodeName name)
    {
        // If the cluster forgets the node before it is ready, no probe tells when the next one may go.
        await AwaitAsync(() => _cluster.AllNames.Contains(name) ? _cluster.IsReady(name) : _invariants.IsWhole);
        _trace.Note($"{name} is ready");
    }

    private async Task AwaitAsync(Func<bool> condition)
    {
        while (!condition()) await _administrator.DelayAsync(ProbePeriod);
    }

    private void DiscardUnused(NodeName name)
    {
        _trace.Note($"{name} goes for good");
        _cluster.CrashNode(name);
        _invariants.NoteDestroyed(name);
        _cluster.ForgetNode(name);
    }

    /// <summary>Checks that there is one cluster, and replaces the nodes that it has forgotten.</summary>
    private void WatchPlatform()
    {
        if (!_cluster.RepairsItself) return;
        ClusterId? cluster = null;
        foreach ((NodeName name, StoreNode node) in _cluster.Nodes)
        {
            bool isFormed = node.Formed.IsCompletedSuccessfully;
            if (isFormed && (cluster ??= node.Formation.Cluster) != node.Formation.Cluster)
                _violated($"{name} belongs to a second cluster");
            // A node can also be forgotten before it has learned of its admission.
            bool isForgotten = isFormed ? node.IsDismissed
                : node.WhyNotAdmitted?.StartsWith($"{name} was removed", StringComparison.Ordinal) == true;
            if (!isForgotten || _leaving.Contains(name) || name == Lost) continue;
            DiscardUnused(name);
            _trace.Note($"{StartNewNode()} starts in its place");
            return;
        }
    }
}
