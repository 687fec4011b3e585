using Orleans.Raft.Testing;

namespace Orleans.Raft.Web.Tests;

public sealed class RequestMemoryTests
{
    private readonly VirtualTime _time = new();
    private readonly List<string> _aborted = [];
    private readonly RequestMemory _memory;

    public RequestMemoryTests() => _memory = new RequestMemory(capacityBytes: 100, mostWaiting: 2, _time);

    [Fact]
    public async Task Requests_get_memory_in_the_order_of_their_arrival_and_the_largest_runs_alone()
    {
        RequestMemory.Share first = await TakeAsync(60);
        Task<RequestMemory.Share> huge = TakeAsync(1000), small = TakeAsync(1);
        first.ShrinkTo(10);
        Assert.Equal((10, 2), (_memory.HeldBytes, _memory.Waiting));
        first.Dispose();
        Assert.Equal((100, 1), (_memory.HeldBytes, _memory.Waiting));
        (await huge).Dispose();
        (await small).Dispose();
        first.Dispose();
        Assert.Equal((0, 0), (_memory.HeldBytes, _memory.Waiting));
    }

    [Fact]
    public async Task A_request_is_refused_if_too_many_wait_and_one_that_leaves_makes_room()
    {
        using var leaving = new CancellationTokenSource();
        using RequestMemory.Share first = await TakeAsync(60);
        Task<RequestMemory.Share> left = TakeAsync(60, token: leaving.Token), small = TakeAsync(1);
        Assert.Equal(503, (await Assert.ThrowsAsync<Refusal>(() => TakeAsync(1))).Problem.Status);
        Task<RequestMemory.Share> watch = _memory.TakeAsync(2, () => { }, alwaysWaits: true, default);
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        await Task.WhenAll(small, watch).WaitAsync(Wait.Deadline);
        Assert.Equal(63, _memory.HeldBytes);
    }

    [Fact]
    public async Task A_slow_request_is_aborted_only_after_another_has_waited_in_vain()
    {
        using RequestMemory.Share slow = await TakeAsync(50, "slow");
        _time.Advance(2 * RequestMemory.LongestHold);
        using RequestMemory.Share recent = await TakeAsync(50, "recent");
        Task<RequestMemory.Share> waiting = TakeAsync(50);
        Assert.Empty(_aborted);
        _time.Advance(RequestMemory.LongestWait);
        await Assert.ThrowsAsync<Refusal>(() => waiting);
        Assert.Equal(["slow"], _aborted);
        Assert.Equal(0, _memory.Waiting);
    }

    private Task<RequestMemory.Share> TakeAsync(long bytes, string name = "", CancellationToken token = default) =>
        _memory.TakeAsync(bytes, () => _aborted.Add(name), alwaysWaits: false, token);
}
