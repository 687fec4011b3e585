using Orleans.Raft.Client;

namespace Orleans.Raft.Orleans.Tests;

public sealed class CallWindowTests
{
    private readonly CallWindow _window = new(capacityBytes: 10);

    [Fact]
    public async Task Calls_get_their_turns_in_order_whatever_their_size()
    {
        Assert.True(_window.TryEnter(10));
        Task<bool> large = _window.TryEnterAsync(100, TimeSpan.MaxValue), small = _window.TryEnterAsync(1, TimeSpan.MaxValue);
        _window.Leave(10);
        Assert.True(await large);
        Assert.False(small.IsCompleted || _window.TryEnter(1));
        _window.Leave(100);
        Assert.True(await small);
    }

    [Fact]
    public async Task A_call_that_has_waited_in_vain_takes_no_room_later()
    {
        Assert.True(_window.TryEnter(10));
        Assert.False(await _window.TryEnterAsync(10, TimeSpan.Zero));
        _window.Leave(10);
        Assert.True(_window.TryEnter(1));
    }
}
