using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Node;

namespace Orleans.Raft.Embedded;

/// <content>Starts nodes, either all together or one at a time in a running cluster.</content>
public sealed partial class EmbeddedCluster
{
    /// <summary>Completes when it is known which nodes without usable data are still members of the cluster.</summary>
    internal Task LostNodesChecked { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the lowest names of the form <c>node-N</c> that are available for new nodes.</summary>
    internal async Task<IReadOnlyList<NodeName>> FindFreeNamesAsync(int count)
    {
        var free = new List<NodeName>();
        for (int number = 1; free.Count < count; number++)
        {
            var name = new NodeName($"node-{number}");
            if (_nodes.ContainsKey(name) || IsMember(name)) continue;
            if (await _folders.IsEmptyAsync(name)) free.Add(name);
        }
        return free;
    }

    private async Task StartNodesAsync()
    {
        StoreRoster roster = await new StoreSurvey(_options, _folders).RunAsync();
        // The status still lists nodes that have left the cluster, as down.
        IEnumerable<NodeName> known = roster.Members.Union(roster.Formation?.Nodes.Select(node => node.Name) ?? []);
        _names = [.. known.OrderBy(name => !_options.NodeNames.Contains(name)).ThenBy(name => name)];
        foreach (LostNode lost in roster.Lost) _lost[lost.Name] = lost;
        await RunAllAsync(roster);
        await OnAllNodesAsync(roster, node => WaitUntilFormedAsync(node, CancellationToken.None));
        // All nodes open their replicas at once, so that the first leaders need not wait for nodes that open theirs
        // later.
        await OnAllNodesAsync(roster, OpenReplicasAsync);
        FormationRecord formation = _formation = _nodes.Values.First().Formation;
        _routes = new RouteTable(new RangeMap(formation.Groups), formation.Limits);
        _client = CreateClient();
        if (roster.Formation is null) await WaitForVersionsAsync();
        if (!_lost.IsEmpty) LostNodesChecked = CheckLostNodesAsync();
        if (roster.Formation is not null && _options.AskedNodes is not null) await GrowAsync();
    }

    /// <summary>
    /// Waits until a new cluster knows its nodes' versions. Transactions and watches need them, and on a slow machine
    /// the first call would spend its whole deadline on the wait.
    /// </summary>
    private async Task WaitForVersionsAsync()
    {
        long start = TimeProvider.System.GetTimestamp();
        while ((await GetRoutesAsync())!.Ranges.Level < 0 && TimeProvider.System.GetElapsedTime(start) < FormationTimeout)
        {
            foreach (StoreNode node in _nodes.Values) node.ReportSoon();
            await Task.Delay(VersionCheckPeriod);
        }
    }

    private async Task RunAllAsync(StoreRoster roster)
    {
        var waiting = new Queue<OpenedNode>(roster.Opened);
        try
        {
            while (waiting.TryDequeue(out OpenedNode? node))
                await RunNodeAsync(node, roster.Formation is null ? null : roster.Members);
        }
        catch
        {
            foreach (OpenedNode node in waiting) await node.Storage.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Runs one startup step on all nodes. In an existing cluster, a node whose data turns out to be unusable is left
    /// out, as long as enough other nodes remain.
    /// </summary>
    private async Task OnAllNodesAsync(StoreRoster roster, Func<StoreNode, Task> part)
    {
        await Task.WhenAll(_nodes.Values.Select(async node =>
        {
            try
            {
                await part(node);
            }
            catch (Exception failure) when (roster.Formation is not null
                && (failure is IOException or FormationException or TimeoutException || node.Refusal is not null))
            {
                await StopNodeAsync(node);
                _lost[node.Name] = _folders.Failed(node.Name, failure);
            }
        }));
        if (!_lost.IsEmpty) roster.RequireEnough([.. _nodes.Keys], _lost.Values);
    }

    /// <summary>
    /// Stops tracking lost nodes that have been removed from the cluster. This asks the controller, because the records
    /// in the other nodes' folders may not show the removal yet.
    /// </summary>
    private async Task CheckLostNodesAsync()
    {
        try
        {
            AdministrationAnswer known = await AdministerAsync(new ListNodesRequest());
            foreach (NodeOverview node in known.Nodes.Where(node => node.State == NodeState.Removed))
                _lost.TryRemove(node.Name, out _);
        }
        // If the controller cannot be asked, all lost nodes count as members.
        catch (UnavailableException failure)
        {
            EmbeddedLog.NotChecked(_logger, failure.Message);
        }
        foreach (NodeName lost in _lost.Keys)
            if (ProblemOf(lost) is { } problem) EmbeddedLog.Lost(_logger, problem);
    }

    /// <summary>Adds the nodes that the options ask for and that the cluster never had.</summary>
    private async Task GrowAsync()
    {
        NodeName[] missing = [.. _options.NodeNames.Except(_names)];
        if (missing.Length == 0) return;
        try
        {
            AdministrationAnswer known = await AdministerAsync(new ListNodesRequest());
            foreach (NodeName node in missing.Except(known.Nodes.Select(node => node.Name))) await AddAsync(node);
        }
        // The store can serve without the new nodes.
        catch (KeyValueException failure)
        {
            EmbeddedLog.NotGrown(_logger, _options.Nodes, failure.Message);
        }
    }

    /// <summary>Starts an existing or a new node in a running cluster.</summary>
    /// <exception cref="AdministrationRefusedException">Its data cannot be used.</exception>
    /// <exception cref="UnavailableException">The cluster did not let it in.</exception>
    private async Task StartNodeAsync(NodeName name, CancellationToken cancellationToken)
    {
        OpenedNode opened = await OpenAsync(name, cancellationToken);
        NodeName[] members = MembersNow();
        StoreNode node = await RunNodeAsync(opened, members);
        // Another member must check the folder first, and this call would keep that member from starting.
        if (opened.Record is not null && members.Length > 1 && members.Contains(name) && !ReachesAny(name, members))
        {
            _lost.TryRemove(name, out _);
            _ = OpenReplicasLaterAsync(node);
            return;
        }
        try
        {
            await WaitUntilFormedAsync(node, cancellationToken);
            await OpenReplicasAsync(node);
            _lost.TryRemove(name, out _);
        }
        catch (Exception failure)
        {
            // Stop the partly started node. Otherwise it would count as up and could not be started again.
            await StopNodeAsync(node);
            if (failure is TimeoutException)
                throw new UnavailableException(
                    $"{name} could not join within {FormationTimeout.TotalSeconds:F0} s, and "
                    + "was stopped again: the meta group may have no leader. Try again when most of its nodes are up.");
            if (failure is IOException or FormationException || node.Refusal is not null)
                throw Refuse(_folders.Failed(name, failure) with { HasRemains = opened.Record is not null });
            throw;
        }
    }

    private bool ReachesAny(NodeName name, NodeName[] members) => !_network.IsIsolated(name)
        && members.Any(other => other != name && _nodes.ContainsKey(other) && !_network.IsIsolated(other));

    private async Task OpenReplicasLaterAsync(StoreNode node)
    {
        try
        {
            await node.Formed;
            await OpenReplicasAsync(node);
        }
        // The node was killed meanwhile, its disk failed, or its folder is an older copy. The status shows each.
        catch (Exception failure) when (failure is InvalidOperationException or IOException or FormationException)
        {
            EmbeddedLog.Lost(_logger, $"{node.Name} could not open its replicas: {failure.Message}");
        }
    }

    private async Task<OpenedNode> OpenAsync(NodeName name, CancellationToken cancellationToken)
    {
        OpenedNode opened;
        try
        {
            opened = await _folders.OpenAsync(name);
        }
        catch (Exception failure) when (failure is IOException or FormationException)
        {
            throw Refuse(_folders.Failed(name, failure));
        }
        try
        {
            if (_folders.FindOwner(opened, _formation!) is { } foreign) throw Refuse(foreign);
            bool mayBeOld = opened.Record is not null && !IsMember(name);
            if (mayBeOld && await WasRemovedAsync(name, cancellationToken)) throw Removed(name);
            return opened;
        }
        catch
        {
            await opened.Storage.DisposeAsync();
            throw;
        }
    }

    /// <param name="members">The nodes of the formed cluster; null if the cluster has yet to form.</param>
    private async Task<StoreNode> RunNodeAsync(OpenedNode opened, IReadOnlyList<NodeName>? members)
    {
        NodeName name = opened.Name;
        _ = Task.Run(ControlJson.Prepare);
        StoreNode node = await StoreNode.StartAsync(new StoreNodeOptions
        {
            Name = name,
            // In a formed cluster, a node learns everything else from the other nodes.
            Nodes = members is null ? _options.NodeNames : [.. members.Where(member => member != name)],
            Joins = members is not null,
            Zone = ZoneOf(name),
            Groups = _options.Groups,
            SplitKeys = _options.SplitKeys,
            Limits = _options.Limits,
            Replica = _options.Replica,
            ReplicationFactor = _options.Controller.Placement.ReplicaCount,
            Controller = _options.Controller,
            LogSegmentBytes = _options.LogSegmentBytes,
            Time = StoreClock.Instance,
            Scheduler = TaskScheduler.Default,
            Seed = NextSeed(),
            Logger = _logger,
            ReplicaWanted = group => _ = OpenWantedAsync(name, group),
            IsMeasured = true,
            Memory = _memory,
            Engine = _options.Engine,
            EngineOfNewStores = StoreEngine.Disk,
            DiskEngine = RocksDbEngine.Instance,
            NodesOnDisk = _options.OpenStorage is null ? () => _nodes.Count : null,
        }, _ => Task.FromResult(opened.Storage), _network.For(name));
        if (_options.StartsWithoutMajority) node.StopWaitingForOthers();
        _nodes[name] = node;
        _network.Attach(node);
        return node;
    }

    private async Task StopNodeAsync(StoreNode node)
    {
        _network.Detach(node.Name);
        _nodes.TryRemove(node.Name, out _);
        await node.DisposeAsync();
    }

    /// <summary>The options list zones in the order of the configured nodes, followed by nodes that joined.</summary>
    private string ZoneOf(NodeName name)
    {
        NodeName[] places = [.. _options.NodeNames.Union(_names).Union([name])];
        return _options.Zones?.ElementAtOrDefault(Array.IndexOf(places, name)) ?? "";
    }

    private static async Task WaitUntilFormedAsync(StoreNode node, CancellationToken cancellationToken)
    {
        try
        {
            await node.Formed.WaitAsync(FormationTimeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"{node.Name} is not part of a formed cluster after "
                + $"{FormationTimeout.TotalSeconds:F0} s: it waits for {string.Join(", ", node.WaitingFor)}. If the machine is "
                + "busy, start again.");
        }
    }

    /// <summary>Opens many replicas at a time, so that they share flushes.</summary>
    private static Task OpenReplicasAsync(StoreNode node) => Parallel.ForEachAsync(node.OwnGroups,
        new ParallelOptions { MaxDegreeOfParallelism = OpenAtATime },
        async (group, _) => await node.OpenReplicaUnlessRemovedAsync(group, TaskScheduler.Default));

    /// <summary>Opens a replica that the cluster has placed on a running node.</summary>
    private async Task OpenWantedAsync(NodeName name, GroupId group)
    {
        try
        {
            if (_nodes.TryGetValue(name, out StoreNode? node))
                await node.OpenReplicaAsync(group, TaskScheduler.Default);
        }
        // The replica was removed meanwhile, the node was killed, or its disk failed. Each of these is also reported
        // elsewhere.
        catch (Exception failure) when (failure is InvalidOperationException or IOException)
        {
            EmbeddedLog.NotOpened(_logger, failure, name, group, failure.Message);
        }
    }
}
