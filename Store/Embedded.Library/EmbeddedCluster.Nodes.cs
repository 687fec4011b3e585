using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Embedded;

/// <content>Operations on single nodes of a running cluster.</content>
public sealed partial class EmbeddedCluster
{
    public Task KillAsync(NodeName node, CancellationToken cancellationToken = default) => ControlAsync(async () =>
    {
        StoreNode store = RequireUp(node);
        // This may be the last node that knows the members and the groups.
        _lastMembers = MembersNow();
        LearnRoutes();
        _network.Detach(node);
        _nodes.TryRemove(node, out _);
        await store.CrashAsync();
    }, cancellationToken);

    /// <inheritdoc/>
    /// <remarks>
    /// A node that reaches no other node returns at once, and opens its replicas when it reaches one.
    /// </remarks>
    /// <exception cref="KeyValueException">The node cannot be started; the message says why, and what to
    /// do.</exception>
    public Task StartAsync(NodeName node, CancellationToken cancellationToken = default) => ControlAsync(async () =>
    {
        RequireKnown(node);
        if (_nodes.ContainsKey(node)) throw new KeyValueArgumentException("BadArgument", $"{node} is up already.");
        if (await _folders.IsEmptyAsync(node)) throw Refuse(_folders.Gone(node));
        await StartNodeAsync(node, cancellationToken);
    }, cancellationToken);

    public Task AddAsync(NodeName node, CancellationToken cancellationToken = default) => ControlAsync(async () =>
    {
        if (!NodeFolders.IsFolderName(node.Value))
            throw new KeyValueArgumentException("BadArgument", $"'{node}' cannot be a node's name, which is also its "
                + $"folder name: use 1 to {NodeFolders.MaxNameLength} letters, digits, dots, dashes and underscores, a "
                + "letter or digit first.");
        if (_nodes.ContainsKey(node))
        {
            await RequireMemberAsync(node, cancellationToken);
            return;
        }
        if (!_names.Contains(node) && _names.Length >= EmbeddedOptions.MaxNodes)
            throw new KeyValueArgumentException("BadArgument",
                $"There are {_names.Length} nodes; one process can run at most {EmbeddedOptions.MaxNodes}.");
        // A node that lost its data may start empty only after the cluster has removed it.
        if (IsMember(node) && await _folders.IsEmptyAsync(node) && !await WasRemovedAsync(node, cancellationToken))
            throw Refuse(_folders.Gone(node));
        await StartNodeAsync(node, cancellationToken);
        // The cluster has admitted the node, so list it even if the check below cannot reach the controller.
        NodeName[] before = _names;
        if (!before.Contains(node)) _names = [.. before, node];
        try
        {
            await RequireMemberAsync(node, cancellationToken);
        }
        catch (AdministrationRefusedException)
        {
            await StopNodeAsync(_nodes[node]);
            _names = before;
            throw;
        }
    }, cancellationToken);

    public Task IsolateAsync(NodeName node, CancellationToken cancellationToken = default) => ControlAsync(() =>
    {
        RequireUp(node);
        _network.Isolate(node);
        return Task.CompletedTask;
    }, cancellationToken);

    public Task HealAsync(CancellationToken cancellationToken = default) => ControlAsync(() =>
    {
        _network.Heal();
        return Task.CompletedTask;
    }, cancellationToken);

    bool IFaultControl.IsIsolated(NodeName node) => _network.IsIsolated(node);

    /// <summary>
    /// Runs a recovery on a node that is not isolated. An isolated node would consider all other nodes lost.
    /// </summary>
    private Task<GroupReply> RecoverAsync(RecoverRequest request) =>
        _nodes.Values.Where(node => node.CanRecover && !_network.IsIsolated(node.Name)).MinBy(node => node.Name)
            ?.RecoverAsync(request) ?? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));

    /// <summary>Why a node does not run, and what to do; null if nothing is wrong with its data.</summary>
    private string? ProblemOf(NodeName node, bool wasRemoved = false) => _nodes.ContainsKey(node)
        ? null
        : _lost.GetValueOrDefault(node)?.Describe(isMember: !wasRemoved && IsMember(node));

    /// <summary>
    /// Records why a node cannot start, so that the status shows it, and returns the exception to throw.
    /// </summary>
    private AdministrationRefusedException Refuse(LostNode lost)
    {
        if (_names.Contains(lost.Name)) _lost[lost.Name] = lost;
        return new AdministrationRefusedException(lost.Describe(IsMember(lost.Name)));
    }

    /// <summary>Whether the nodes that are up, or were up last, list a node as a member of the cluster.</summary>
    private bool IsMember(NodeName node) => MembersNow().Contains(node);

    private NodeName[] MembersNow() => _nodes.Values
        .Where(node => node.Formed.IsCompletedSuccessfully && node.Refusal is null)
        .SelectMany(node => node.Directory.Nodes).Select(node => node.Name).Distinct().ToArray() is [_, ..] members
            ? members
            : _lastMembers;

    private async Task<bool> WasRemovedAsync(NodeName node, CancellationToken cancellationToken)
    {
        AdministrationAnswer known = await AdministerAsync(new ListNodesRequest(), cancellationToken);
        return known.Nodes.Any(overview => overview.Name == node && overview.State == NodeState.Removed);
    }

    /// <summary>Refuses a node that was removed from the cluster and started with its old folder.</summary>
    private async Task RequireMemberAsync(NodeName node, CancellationToken cancellationToken)
    {
        bool wasRemoved;
        try
        {
            wasRemoved = await WasRemovedAsync(node, cancellationToken);
        }
        catch (UnavailableException failure)
        {
            throw new UnavailableException($"{node} was started and keeps running, but it is unknown whether it was "
                + $"removed meanwhile. {failure.Message} Then add it again.");
        }
        if (wasRemoved) throw Removed(node);
    }

    private AdministrationRefusedException Removed(NodeName node) => new(
        $"{node} was removed from the cluster, and its data with it. If it is up, kill it; delete "
        + $"{_folders.PlaceOf(node)} and add it again.");

    private async Task ControlAsync(Func<Task> action, CancellationToken cancellationToken)
    {
        await _control.WaitAsync(cancellationToken);
        try
        {
            await action();
        }
        finally
        {
            _control.Release();
        }
    }

    private StoreNode RequireUp(NodeName node)
    {
        RequireKnown(node);
        return _nodes.TryGetValue(node, out StoreNode? store)
            ? store
            : throw new KeyValueArgumentException("BadArgument", $"{node} is down already; start it first.");
    }

    private void RequireKnown(NodeName node)
    {
        if (!_names.Contains(node))
            throw new KeyValueArgumentException("BadArgument",
                $"There is no node {node}; the nodes are {string.Join<NodeName>(", ", _names)}.");
    }
}
