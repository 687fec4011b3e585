using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Replication;

/// <summary>A leader sends its entries at once only to the followers that its majority needs.</summary>
public class LateFollowerTests
{
    private static readonly TimeSpan Hop = TimeSpan.FromMilliseconds(0.1);

    private readonly StoreCluster _cluster;
    private readonly KvClient _client;

    public LateFollowerTests() : this(default)
    {
    }

    internal LateFollowerTests(FaultPoints faults)
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions { LateFollowers = true, Faults = faults });
        _cluster.Network.Faults = new NetworkFaults { Delay = (Hop, Hop) };
        _client = _cluster.CreateClient();
        _cluster.Put(_client, "k", "0");
        _cluster.RunFor(Seconds(0.1));
    }

    [Fact]
    public void The_slower_follower_gets_fewer_frames_and_no_write_waits_for_them()
    {
        (NodeName fast, NodeName slow) = MakeOneFaster();
        Dictionary<NodeName, int> frames = _cluster.Names.ToDictionary(name => name, _ => 0);
        _cluster.Network.Sent = (_, to, _) => frames[to]++;
        Assert.All(Write(200), took => Assert.True(took < PromptFollowers.UsualDelay, $"{took}"));
        Assert.InRange(frames[slow], 1, frames[fast] / 10);

        // The last entry arrives without another write or a heartbeat.
        _cluster.RunFor(PromptFollowers.UsualDelay + (10 * Hop));
        Assert.Equal(_cluster.ReplicaOn(fast).Core.LastEntry, _cluster.ReplicaOn(slow).Core.LastEntry);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_one_write_waits_when_the_prompt_follower_dies_or_slows_down(bool dies)
    {
        NodeName fast = MakeOneFaster().Fast;
        if (dies) _cluster.CrashNode(fast);
        else _cluster.Network.Slow(_cluster.Leader(), fast, Seconds(0.05), Seconds(0.05));
        TimeSpan[] took = Write(100);
        Assert.InRange(took[0], TimeSpan.Zero, 2 * PromptFollowers.UsualDelay);
        Assert.All(took[1..], one => Assert.True(one < PromptFollowers.UsualDelay, $"{one}"));
    }

    [Fact]
    public void Only_one_write_waits_when_the_disk_of_the_leader_slows_down()
    {
        MakeOneFaster();
        _cluster.Disks[_cluster.Leader()].SlowDown(_cluster.Time, Seconds(0.05), Seconds(0.05));
        Assert.All(Write(100)[1..], took => Assert.True(took < PromptFollowers.UsualDelay, $"a later write has waited for {took}"));
    }

    [Fact]
    public void A_follower_that_becomes_the_faster_one_is_found()
    {
        (NodeName fast, NodeName slow) = MakeOneFaster();
        TimeSpan before = Write(10).Max();
        _cluster.Network.Unslow(_cluster.Leader(), slow);
        _cluster.Network.Slow(_cluster.Leader(), fast, 10 * Hop, 10 * Hop);
        Write(PromptFollowers.RacePeriod + 1);
        Assert.InRange(Write(10).Max(), TimeSpan.Zero, before);
    }

    [Fact]
    public void A_late_follower_has_all_entries_when_it_is_given_the_lead()
    {
        NodeName slow = MakeOneFaster().Slow, leader = _cluster.Leader();
        _cluster.Put(_client, "k", "last");
        _cluster.Run(() => _cluster.ReplicaOn(leader).TransferLeadershipAsync(slow));
        _cluster.RunUntil(() => _cluster.LeaderOf(First) == slow, 4 * PromptFollowers.UsualDelay, "the late follower leads");
        Assert.Equal("last", _cluster.Get(_client, "k"));
    }

    private (NodeName Fast, NodeName Slow) MakeOneFaster()
    {
        NodeName[] followers = _cluster.Followers();
        _cluster.Network.Slow(_cluster.Leader(), followers[0], 3 * Hop, 3 * Hop);
        Write(PromptFollowers.RacePeriod + 1);
        return (followers[1], followers[0]);
    }

    private TimeSpan[] Write(int count) => [.. Enumerable.Range(0, count).Select(number => _cluster.Run(async () =>
    {
        long began = _cluster.Time.GetTimestamp();
        await _client.PutAsync(Bytes.Of("k"), Bytes.Of($"{number}"));
        return _cluster.Time.GetElapsedTime(began);
    }))];
}
