using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

/// <summary>Tests which nodes are suspected, and which watchers are notified.</summary>
public class NodeLivenessTests
{
    private static readonly NodeName s_peer = new("node-2");
    private static readonly NodeName s_other = new("node-3");
    private readonly NodeLiveness _liveness;
    private readonly Watcher _watcher = new(1);
    private int _now;

    public NodeLivenessTests() =>
        _liveness = new(TimeSpan.FromMilliseconds(500), () => TimeSpan.FromMilliseconds(_now));

    [Fact]
    public void A_node_is_suspected_after_a_timeout_without_frames_and_any_frame_clears_that()
    {
        _liveness.Watch(_watcher, [s_peer], suspected: false);
        Run(400);
        _liveness.Heard(s_peer);
        Run(490);
        Assert.Equal((false, 0), (_liveness.IsSuspected(s_peer), _watcher.Told));
        Run(10);
        Assert.Equal((true, 1), (_liveness.IsSuspected(s_peer), _watcher.Told));
        Run(2000);
        Assert.Equal(1, _watcher.Told);
        _liveness.Heard(s_peer);
        Assert.Equal((false, 2), (_liveness.IsSuspected(s_peer), _watcher.Told));
    }

    [Fact]
    public void A_busy_node_is_suspected_after_half_a_timeout_if_its_connection_has_closed()
    {
        Run(10);
        _liveness.Strained.Note(s_peer, isBusy: true, isSlow: false, TimeSpan.Zero);
        _liveness.Heard(s_peer);
        _liveness.NoteDisconnected(s_peer);
        Run(240);
        Assert.Equal((true, false), (_liveness.IsDisconnected(s_peer), _liveness.IsSuspected(s_peer)));
        Run(10);
        Assert.True(_liveness.IsSuspected(s_peer));
        _liveness.Heard(s_peer);
        Run(1990);
        Assert.Equal((false, false), (_liveness.IsDisconnected(s_peer), _liveness.IsSuspected(s_peer)));
    }

    [Fact]
    public void A_late_frame_from_before_a_restart_does_not_hide_the_running_node_for_good()
    {
        const ulong Running = 2, Dead = 1;
        _liveness.Heard(s_peer, Running, sequence: 1);
        _liveness.Heard(s_peer, Dead, sequence: 900);

        for (ulong sequence = 2; sequence < 20; sequence++)
        {
            Run(100);
            _liveness.Heard(s_peer, Running, sequence);
        }

        Assert.True(_liveness.Hears(s_peer));
        Assert.Equal(Running, _liveness.LifeOf(s_peer));
    }

    [Fact]
    public void Only_the_watchers_of_a_node_are_notified()
    {
        var another = new Watcher(2);
        _liveness.Watch(_watcher, [s_peer], suspected: false);
        _liveness.Watch(another, [s_peer], suspected: false);
        _liveness.Watch(another, [s_other], suspected: false);
        for (int i = 0; i < 10; i++)
        {
            Run(100);
            _liveness.Heard(s_other);
        }
        Assert.Equal((1, 0), (_watcher.Told, another.Told));
        _liveness.Watch(_watcher, [], suspected: false);
        _liveness.Heard(s_peer);
        Assert.Equal(1, _watcher.Told);
    }

    [Fact]
    public void A_watcher_that_assumes_the_wrong_state_is_notified_at_once()
    {
        _liveness.Heard(s_peer);
        Run(600);
        _liveness.Watch(_watcher, [s_peer], suspected: true);
        Assert.Equal(0, _watcher.Told);
        _liveness.Watch(_watcher, [s_peer], suspected: false);
        Assert.Equal(1, _watcher.Told);
    }

    [Fact]
    public void A_pause_of_the_local_node_makes_it_suspect_nobody()
    {
        _liveness.Watch(_watcher, [s_peer], suspected: false);
        Run(100);
        _now += 60_000;
        Run(250);
        Assert.Equal((false, 0), (_liveness.IsSuspected(s_peer), _watcher.Told));
        Run(100);
        Assert.True(_liveness.IsSuspected(s_peer));
    }

    [Fact]
    public void A_frame_that_comes_during_a_rest_counts_from_its_arrival()
    {
        Run(10);
        _liveness.Heard(s_peer);
        Assert.Equal(TimeSpan.FromMilliseconds(110), _liveness.RestUntil(TimeSpan.FromMilliseconds(110)));
        _now += 70;
        _liveness.Heard(s_peer);
        _now += 20;
        Run(470);
        Assert.False(_liveness.IsSuspected(s_peer));
        Run(10);
        Assert.True(_liveness.IsSuspected(s_peer));
    }

    [Fact]
    public void A_rest_ends_before_a_peer_can_be_suspected_and_only_the_time_after_it_is_a_delay()
    {
        _liveness.Heard(s_peer);
        Run(100);
        TimeSpan end = _liveness.RestUntil(TimeSpan.FromSeconds(10));
        Assert.Equal(TimeSpan.FromMilliseconds(385), end);
        Assert.Equal(1, _liveness.SlownessAt(end + TimeSpan.FromMilliseconds(125)));
        Assert.Equal(2, _liveness.SlownessAt(end + TimeSpan.FromMilliseconds(250)));
    }

    [Fact]
    public void A_restart_is_reported_once_and_late_frames_from_before_it_are_ignored()
    {
        _liveness.Watch(_watcher, [s_peer], suspected: false);
        _liveness.Heard(s_peer, bootNonce: 7, sequence: 1);
        _liveness.Heard(s_peer, bootNonce: 7, sequence: 2);
        Assert.Equal(0, _watcher.Told);
        _liveness.Heard(s_peer, bootNonce: 9, sequence: 1);
        Assert.Equal(1, _watcher.Told);
        _liveness.Heard(s_peer, bootNonce: 9, sequence: 2);
        _liveness.Heard(s_peer, bootNonce: 7, sequence: 3);
        Assert.Equal(1, _watcher.Told);
        // Late frames also do not count as a sign of life.
        Run(500);
        Assert.False(_liveness.IsSuspected(s_peer));
        _liveness.Heard(s_peer, bootNonce: 9, sequence: 2);
        Run(10);
        Assert.True(_liveness.IsSuspected(s_peer));
    }

    [Fact]
    public void A_frame_is_read_as_it_was_written_and_every_flipped_bit_is_noticed()
    {
        var written = new LivenessFrame(
            new FrameHeader(new ClusterId(new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11])),
                new StoreId(new Guid(2, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11])),
                new StoreId(new Guid(3, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]))), ulong.MaxValue, 42);
        byte[] frame = written.Encode();
        Assert.Equal(FrameStatus.Ok, LivenessFrame.TryDecode(frame, out LivenessFrame read));
        Assert.Equal(written, read);
        for (int bit = 0; bit < 8 * frame.Length; bit++)
        {
            byte[] flipped = [.. frame];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.NotEqual(FrameStatus.Ok, LivenessFrame.TryDecode(flipped, out _));
        }
        for (int length = 0; length < frame.Length; length++)
            Assert.NotEqual(FrameStatus.Ok, LivenessFrame.TryDecode(frame.AsSpan(0, length), out _));
        Assert.NotEqual(FrameStatus.Ok, LivenessFrame.TryDecode([.. frame, 0], out _));
    }

    private void Run(int milliseconds)
    {
        for (int i = 0; i < milliseconds; i += 10)
            _liveness.Tick(TimeSpan.FromMilliseconds(_now += 10));
    }

    private sealed class Watcher(uint group) : INodeWatcher
    {
        public int Told { get; private set; }

        public GroupId Group => new(group);

        public ulong Incarnation => 1;

        public void NodeChanged() => Told++;
    }
}
