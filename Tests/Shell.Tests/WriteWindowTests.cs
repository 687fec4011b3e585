using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.Shell.Tests;

public sealed class WriteWindowTests
{
    private readonly FakeCluster _cluster = new();
    private readonly List<string> _sent = [];
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WriteWindow _window;

    public WriteWindowTests()
    {
        _window = new WriteWindow(_cluster, CancellationToken.None);
        _cluster.BeforePut = key =>
        {
            _sent.Add(Encoding.UTF8.GetString(key));
            return _gate.Task;
        };
    }

    [Fact]
    public async Task Two_puts_of_one_key_are_never_under_way_together()
    {
        await _window.AddAsync(1, Row("k", "1"));
        await _window.AddAsync(2, Row("l", "2"));
        await _window.AddAsync(3, Row("k", "3", ColumnFamily.Lock));
        Task second = _window.AddAsync(4, Row("k", "4")).AsTask();
        Assert.False(second.IsCompleted);
        Assert.Equal(["k", "l", "k"], _sent);

        _gate.SetResult();
        await second;
        await _window.DrainAsync();
        Assert.Equal(4, _window.Acknowledged);
        Assert.Equal("4"u8.ToArray(), (await _cluster.GetAsync("k"u8.ToArray()))!.Value.ToArray());
    }

    [Fact]
    public async Task Nothing_is_sent_after_a_put_that_was_refused_at_once()
    {
        await _window.AddAsync(1, Row("a", "1"));
        Task refused = _window.AddAsync(2, Row("", "2")).AsTask();
        Assert.False(refused.IsCompleted);

        _gate.SetResult();
        await refused;
        await _window.AddAsync(3, Row("c", "3"));
        Assert.Equal(["a"], _sent);
        Assert.Equal((1, 2), (_window.Acknowledged, _window.Failure!.Value.Number));
        Assert.IsType<KeyValueArgumentException>(_window.Failure.Value.Exception);
    }

    [Fact]
    public async Task Only_a_limited_number_of_puts_is_under_way()
    {
        for (int number = 0; number < 1024; number++) await _window.AddAsync(number, Row($"k{number}", ""));
        Task next = _window.AddAsync(1024, Row("next", "")).AsTask();
        Assert.False(next.IsCompleted);
        Assert.Equal(1024, _sent.Count);

        _gate.SetResult();
        await next;
        await _window.DrainAsync();
        Assert.Equal(1025, _window.Acknowledged);
    }

    [Fact]
    public async Task Large_values_wait_until_there_is_room()
    {
        string value = new('v', 1 << 20);
        for (int number = 0; number < 15; number++) await _window.AddAsync(number, Row($"k{number}", value));
        Task next = _window.AddAsync(15, Row("next", value)).AsTask();
        Assert.False(next.IsCompleted);
        _gate.SetResult();
        await next;
    }

    [Fact]
    public async Task A_put_is_repeated_while_the_cluster_recovers_and_the_last_put_of_a_key_still_wins()
    {
        Queue<Exception> failures = new([new OutcomeUnknownException("no answer"), new UnavailableException("no leader")]);
        _cluster.BeforePut = _ => failures.TryDequeue(out Exception? next) ? Task.FromException(next) : Task.CompletedTask;
        await _window.AddAsync(1, Row("k", "1"));
        await _window.AddAsync(2, Row("k", "2"));
        await _window.DrainAsync();
        Assert.Equal((2, null), (_window.Acknowledged, _window.Failure));
        Assert.Equal("2"u8.ToArray(), (await _cluster.GetAsync("k"u8.ToArray()))!.Value.ToArray());
    }

    [Theory]
    [InlineData(true, WriteWindow.MaxAttempts)]
    [InlineData(false, 1)]
    public async Task Only_a_failure_that_may_pass_is_tried_again_and_not_for_ever(bool isUnknown, int attempts)
    {
        Exception first = isUnknown ? new OutcomeUnknownException("no answer") : new DiskFullException("full");
        int count = 0;
        _cluster.BeforePut = _ => Task.FromException(++count == 1 ? first : new UnavailableException("no leader"));
        await _window.AddAsync(1, Row("k", "1"));
        await _window.DrainAsync();
        Assert.Equal((attempts, first), (count, _window.Failure!.Value.Exception));
    }

    private static TransferRow Row(string key, string value, ColumnFamily family = ColumnFamily.Default) =>
        new(family, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
}
