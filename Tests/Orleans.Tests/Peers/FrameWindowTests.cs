using Orleans.Raft.Grains;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which frames to another silo wait for a reply.</summary>
public sealed class FrameWindowTests
{
    private readonly FrameWindow _window = new();

    [Fact]
    public void The_last_of_sixteen_frames_waits_for_its_reply()
    {
        for (int round = 0; round < 3; round++)
        {
            for (int i = 1; i < FrameWindow.MaxFrames; i++) Assert.True(_window.TryPass(100));
            Assert.False(_window.TryPass(100));
            _window.NoteReply(came: true);
        }
    }

    [Fact]
    public void A_frame_waits_if_too_many_bytes_were_sent_without_a_reply()
    {
        Assert.False(_window.TryPass(FrameWindow.MaxBytes + 1));
        _window.NoteReply(came: true);
        Assert.True(_window.TryPass(FrameWindow.MaxBytes - 1));
        Assert.True(_window.TryPass(1));
        Assert.False(_window.TryPass(1));
    }

    [Fact]
    public void While_one_frame_waits_all_later_frames_wait_too()
    {
        for (int i = 1; i < FrameWindow.MaxFrames; i++) Assert.True(_window.TryPass(1));
        for (int i = 0; i < 3; i++) Assert.False(_window.TryPass(1));
    }

    [Fact]
    public void After_a_lost_frame_every_frame_waits_until_a_reply_comes()
    {
        Assert.True(_window.TryPass(1));
        _window.NoteReply(came: false);
        for (int i = 0; i < 3; i++)
        {
            Assert.False(_window.TryPass(1));
            _window.NoteReply(came: false);
        }
        Assert.False(_window.TryPass(1));
        _window.NoteReply(came: true);
        Assert.True(_window.TryPass(1));
    }
}
