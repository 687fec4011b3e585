using Orleans.Raft.Core;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Nodes;

/// <summary>Tests the view of the cluster that is built from the status of each node.</summary>
public class ClusterViewTests
{
    private static readonly NodeName[] Names = [new("node-1"), new("node-2"), new("node-3")];
    private static readonly FormationPlan Plan = FormationPlan.Create(Names, [], new StoreLimits());
    private static readonly FormationRecord Record =
        new(new ClusterId(Guid.Empty), [.. Names.Select(n => new FormationNode(n, default))],
        Plan.Groups, Plan.Limits);

    [Theory]
    // A replica that campaigns alone does not depose the leader, however high its term is.
    [InlineData("leader 3,follower 3,candidate 9", "node-1", 3ul)]
    [InlineData("leader 3,down 0,follower 3", "node-1", 3ul)]
    // An idle leader does not notice that it has lost its majority.
    [InlineData("leader 3,down 0,down 0", null, 3ul)]
    [InlineData("leader 3,down 0,candidate 9", null, 9ul)]
    [InlineData("leader 3,failed 3,starting 0", null, 3ul)]
    [InlineData("leader 3,pre-candidate 3,pre-candidate 3", null, 3ul)]
    // A majority is in a later term, so the old leader no longer counts.
    [InlineData("leader 3,candidate 4,follower 4", null, 4ul)]
    // An isolated old leader and the new leader both claim to lead.
    [InlineData("leader 3,leader 5,follower 5", "node-2", 5ul)]
    [InlineData("leader 3,follower 5,follower 5", null, 5ul)]
    [InlineData("follower 3,follower 3,down 0", null, 3ul)]
    // An isolated node still answers its own process, and its idle replicas have not noticed anything.
    [InlineData("leader 3,follower 3,follower 3 isolated", "node-1", 3ul)]
    [InlineData("leader 3,follower 3 isolated,follower 3 isolated", null, 3ul)]
    [InlineData("leader 3 isolated,follower 3,follower 3", null, 3ul)]
    [InlineData("down 0,down 0,down 0", null, 0ul)]
    public void The_latest_leader_is_shown_only_while_a_majority_can_follow_it(string replicas, string? leader,
        ulong term)
    {
        var views = new List<NodeView>();
        foreach ((string replica, NodeName name) in replicas.Split(',').Zip(Names))
        {
            string[] words = replica.Split(' ');
            var status = new ReplicaStatus(new GroupId(1), name, words[0], new Term(ulong.Parse(words[1], null)),
                LogIndex.Zero, LogIndex.Zero);
            views.Add(words[0] == "down" ? new NodeView(name)
                : new NodeView(name, new NodeStatus(name, IsUp: true, 0, 0, 0),
                [new ReplicaView(status, Plan.Groups[0], null)]) { IsIsolated = words.Contains("isolated") });
        }
        GroupStatus group = Assert.Single(ClusterView.Merge(Record, views).Groups);
        Assert.Equal(leader is null ? null : new NodeName(leader), group.Leader);
        Assert.Equal(new Term(term), group.Term);
    }
}
