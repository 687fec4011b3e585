using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>Tests how a node finds the controller after the controller has moved.</summary>
public sealed class NodeAgentTests
{
    private readonly FakeControlNode _node = new(nodes: 6) { Name = new("node-6") };
    private readonly GroupDescriptor _moved = new(GroupId.Meta, [], [], 1, 7,
        [new(new ReplicaId(4), new("node-4")), new(new ReplicaId(5), new("node-5"))]);

    [Fact]
    public void A_restarted_node_looks_where_the_meta_group_was_last()
    {
        _node.Formation = _node.Formation with { Meta = _moved };
        Assert.Equal("node-4", Ask(MakeAgent()));
    }

    [Fact]
    public void Any_node_can_redirect_an_agent_to_the_meta_group()
    {
        NodeAgent agent = MakeAgent();
        Assert.Equal("node-1", Ask(agent));
        agent.Receive(new("node-1"), new Redirect(null, _moved));
        Assert.Equal(_moved, agent.Meta);
        // A meta replica that knows no leader will soon learn of one.
        agent.Receive(new("node-4"), new Redirect(null, _moved));
        Assert.Equal("node-4", Ask(agent));
    }

    [Fact]
    public void An_agent_that_gets_no_answer_asks_every_current_member_but_no_former_member()
    {
        _node.Formation = _node.Formation with
        {
            Members = [.. _node.Formation.Nodes.Where(n => n.Name.Value is not "node-2")],
        };
        NodeAgent agent = MakeAgent();
        var asked = new SortedSet<string>();
        for (int i = 0; i < 40; i++) asked.Add(Ask(agent));
        // node-2 has left, but the agent still believes that it has a replica of the meta group.
        Assert.Equal(["node-1", "node-2", "node-3", "node-4", "node-5"], asked);
        agent.Receive(_moved.Replicas[0].Node, new Redirect(null, _moved));
        asked.Clear();
        for (int i = 0; i < 40; i++) asked.Add(Ask(agent));
        Assert.Equal(["node-1", "node-3", "node-4", "node-5"], asked);
    }

    [Fact]
    public void A_removed_node_records_its_removal()
    {
        MakeAgent().Receive(new("node-1"), new Dismissal([]));
        Assert.True(_node.IsDismissed);
    }

    private NodeAgent MakeAgent() => new(_node, new ControllerOptions(), NullLogger.Instance, boot: 1);

    /// <summary>The node that the agent reports to next.</summary>
    private string Ask(NodeAgent agent)
    {
        _node.Sent.Clear();
        agent.Tick(_node.Now += Seconds(1));
        return Assert.Single(_node.Sent).To.Value;
    }
}
