using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Testing;

/// <content>What a container platform does with nodes, and what their hosts do for them.</content>
internal sealed partial class StoreCluster
{
    /// <summary>Whether the nodes follow their platform without an administrator.</summary>
    public bool RepairsItself => _options.Controller?.SelfRepair is not null;

    /// <summary>Whether a node would pass its readiness probe.</summary>
    public bool IsReady(NodeName name) => IsFormed(name) && !IsPaused(name)
        && Nodes[name] is { WhyNotFilled: null } node
        && node.OwnGroups.All(group => node.Find(group)?.Leader is not null);

    /// <summary>Signals a running node to stop. The result is what it leaves behind; the caller then ends it.</summary>
    /// <returns>Work that never ends if the node crashes meanwhile.</returns>
    public Running<string?> BeginStop(NodeName name, TimeSpan limit)
    {
        (NodeScheduler lane, StoreNode node) = (SchedulerOf(name), Nodes[name]);
        return Begin(() => lane.Start(() => node.AgreeToStopAsync(limit)));
    }

    /// <summary>Lets the name of a node that was discarded be started again, with an empty disk.</summary>
    public void ReviveName(NodeName name) => _gone.Remove(name);

    /// <summary>Does what a silo does for its node: it knows the other silos, and whether a store has formed.</summary>
    private StoreNodeOptions Hosted(StoreNodeOptions options) => !RepairsItself ? options : options with
    {
        JoinsIfFormed = true,
        Contacts = () => [.. Nodes.Keys],
        MayForm = () => _routes is null,
    };
}
