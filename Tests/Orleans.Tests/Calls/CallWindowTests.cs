using Orleans.Raft.Client;

namespace Orleans.Raft.Orleans.Tests;

public sealed class CallWindowTests
{
    private readonly CallWindow _window = new(capacityBytes: 10, leastCallBytes: 5);

    [Fact]
    public async Task Calls_get_their_turns_in_order_whatever_their_size()
    {
        CallWindow.Share first = _window.Enter(10);
        Task<IDisposable?> large = _window.WaitForTurnAsync(100, TimeSpan.MaxValue), small = _window.WaitForTurnAsync(1, TimeSpan.MaxValue);
        first.Dispose();
        IDisposable? turn = await large;
        Assert.False(small.IsCompleted || _window.HasRoom);
        turn!.Dispose();
        Assert.NotNull(await small);
    }

    [Fact]
    public async Task Small_calls_fill_it_too_and_a_call_that_has_waited_in_vain_takes_no_room_later()
    {
        _window.Enter(1);
        using (_window.Enter(1)) Assert.Null(await _window.WaitForTurnAsync(10, TimeSpan.Zero));
        Assert.True(_window.HasRoom);
    }
}
