using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Shell.Tests;

/// <summary>Tests what the command <c>wait</c> waits for.</summary>
public sealed class WholenessTests
{
    private static readonly GroupId s_group = new(1);
    private static readonly NodeName[] s_names = [new("a"), new("b"), new("c")];

    private readonly NodeStatus[] _nodes = [.. s_names.Select(name => new NodeStatus(name, IsUp: true, 0, 0, 0))];
    private readonly ReplicaPlacement[] _places =
        [.. s_names.Select((name, i) => new ReplicaPlacement(new ReplicaId((uint)i + 1), name))];
    private readonly List<ReplicaStatus> _replicas = [Replica(0, "leader"), Replica(1), Replica(2)];

    private ClusterStatus Status => new([], [], _nodes)
    {
        Members = [new GroupReplicas(new GroupDescriptor(s_group, [], [], 1, 1, _places), _replicas)],
    };

    [Theory]
    [InlineData(0, "follower", 2, 10, "g1 has no leader")]
    [InlineData(1, "pre-candidate", 2, 10, "g1 on b does not follow the leader")]
    [InlineData(1, "follower", 1, 10, "g1 on b does not follow the leader")]
    [InlineData(1, "follower", 2, 9, "g1 on b is catching up")]
    [InlineData(2, "failed", 2, 10, "g1 on c has failed")]
    public void One_replica_can_make_a_group_unhealthy(int node, string role, uint term, uint applied, string problem)
    {
        Assert.Empty(Problems());
        _replicas[node] = Replica(node, role, term, applied);
        Assert.StartsWith(problem, Assert.Single(Problems()));
    }

    [Fact]
    public void Nodes_with_problems_unknown_silos_learners_and_missing_replicas_are_named()
    {
        _nodes[0] = _nodes[0] with { Problem = "its disk hangs" };
        _places[1] = _places[1] with { Role = ReplicaRole.Learner };
        _nodes[2] = _nodes[2] with { IsUp = false };
        _replicas.RemoveAt(2);
        Assert.Equal(["a has a problem: its disk hangs", "c is down", "d is not a node of the cluster",
            "g1 on b is being added or removed", "g1 on c is not open"], Problems("d"));
    }

    [Fact]
    public void Every_key_needs_a_group_and_all_groups_need_the_same_number_of_replicas()
    {
        GroupReplicas low = new(new GroupDescriptor(s_group, [], [5], 1, 1, _places), _replicas);
        GroupReplicas high = new(new GroupDescriptor(new GroupId(2), [5], [], 1, 1, _places[..1]), _replicas);
        Assert.StartsWith("some keys", Assert.Single(new Wholeness([]).FindProblems(Status with { Members = [low] })));
        Assert.Equal(["g2 has fewer replicas than another group"],
            new Wholeness([]).FindProblems(Status with { Members = [low, high] }));
    }

    [Fact]
    public void Under_load_a_follower_only_needs_to_reach_the_commit_index_of_the_previous_poll()
    {
        var wholeness = new Wholeness([]);
        Assert.Equal([false, false, true], new[] { IsWhole(100, 10), IsWhole(200, 99), IsWhole(300, 200) });

        bool IsWhole(uint committed, uint applied)
        {
            _replicas[0] = Replica(0, "leader", applied: committed);
            _replicas[1] = Replica(1, applied: committed);
            _replicas[2] = Replica(2, applied: applied);
            return wholeness.FindProblems(Status).Count == 0;
        }
    }

    [Fact]
    public void A_silo_with_two_of_three_slots_is_needed_until_it_has_given_one_back()
    {
        for (int i = 0; i < 3; i++) _nodes[i] = _nodes[i] with { Silo = i < 2 ? "x" : "y" };
        Assert.Equal(["z does not host its share of the slots"], Problems("z"));
        Assert.Equal([s_group], Wholeness.GroupsNeeding("x", Status));
        _nodes[0] = _nodes[0] with { Silo = "z" };
        Assert.Empty(Problems("z", "spare"));
        Assert.Empty(Wholeness.GroupsNeeding("x", Status));
    }

    private IReadOnlyList<string> Problems(params string[] silos) => new Wholeness(silos).FindProblems(Status);

    private static ReplicaStatus Replica(int node, string role = "follower", uint term = 2, uint applied = 10) =>
        new(s_group, s_names[node], role, new Term(term), new LogIndex(applied), new LogIndex(applied));
}
