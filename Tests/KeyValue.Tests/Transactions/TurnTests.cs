using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>The turns of one client's callbacks that all change the key "m".</summary>
public sealed class TurnTests
{
    private readonly StoreCluster _cluster;
    private readonly KvClient _client;

    public TurnTests()
    {
        var held = new HeldCommit();
        (_cluster, _client) = (held.Cluster, held.Other);
        // A new cluster serves transactions once it has settled its formats.
        _cluster.Run(() => _client.IncrementAsync("m", 0));
    }

    [Fact]
    public void Callbacks_commit_in_order_and_run_twice_although_the_line_lasts_longer_than_their_timeout()
    {
        int runs = 0;
        Running<int>[] calls = [.. Enumerable.Range(0, 80).Select(_ => BeginAdding(_ =>
        {
            runs++;
            return Task.Delay(Seconds(0.1), _cluster.Time);
        }))];
        WaitFor(calls);
        Assert.Equal(Enumerable.Range(1, 80), calls.Select(call => call.Result));
        // The first turn may begin while the first commit is still in flight.
        Assert.InRange(runs, 159, 160);
    }

    [Fact]
    public void Callbacks_that_begin_together_do_not_all_send_a_commit_that_must_lose()
    {
        int commits = 0;
        _cluster.Requested = (_, request) =>
            commits += request.Kind == RequestKind.Write ? new CommandBatchReader(request.Batch.Span).Count : 0;
        WaitFor([.. Enumerable.Range(0, 50).Select(_ => BeginAdding())]);
        Assert.InRange(commits, 50, 55);
    }

    [Fact]
    public void A_call_ends_after_six_timeouts_although_its_line_still_moves()
    {
        TimeSpan began = _cluster.Time.Now;
        Running<int>[] calls =
            [.. Enumerable.Range(0, 100).Select(_ => BeginAdding(_ => Task.Delay(Seconds(0.5), _cluster.Time)))];
        WaitFor(calls);
        Assert.InRange((_cluster.Time.Now - began).TotalSeconds, 30, 32);
        Assert.IsType<ConflictException>(calls[^1].Failure);
        Assert.Equal($"{calls.Count(call => call.Failure is null)}", _cluster.Get(_client, "m"));
    }

    [Fact]
    public void A_callback_that_hangs_loses_its_turn()
    {
        Running<int> first = BeginAdding(), hanging = BeginAdding(HangInSecondRun), last = BeginAdding();
        _cluster.RunFor(Seconds(0.9));
        Assert.False(last.HasEnded);
        _cluster.RunFor(Seconds(0.4));
        Assert.Equal((1, false, 2), (first.Result, hanging.HasEnded, last.Result));
    }

    [Fact]
    public void A_cancelled_call_leaves_the_line_at_once()
    {
        using var cancellation = new CancellationTokenSource();
        BeginAdding();
        BeginAdding(HangInSecondRun);
        Running<int> cancelled = BeginAdding(token: cancellation.Token), last = BeginAdding();
        _cluster.RunFor(Seconds(0.2));
        cancellation.Cancel();
        _cluster.RunFor(Seconds(0.01));
        Assert.IsAssignableFrom<OperationCanceledException>(cancelled.Failure);
        _cluster.RunFor(Seconds(1.1));
        Assert.Equal(2, last.Result);
    }

    [Fact]
    public void A_callback_that_runs_another_does_not_wait_for_its_own_turn()
    {
        BeginAdding();
        Running<int> outer = BeginAdding(run => run == 2 ? AddAsync(null, default) : Task.CompletedTask);
        _cluster.RunFor(Seconds(0.3));
        Assert.Equal(3, outer.Result);
    }

    [Fact]
    public void Callbacks_that_only_read_a_changed_key_run_again_side_by_side()
    {
        Running<bool>[] readers = [.. Enumerable.Range(0, 20).Select(number => _cluster.Begin(() =>
            _client.TransactAsync(async t =>
            {
                t.Put($"z{number}", (await t.ReadAsync("m"))!.Text);
                await Task.Delay(Seconds(0.1), _cluster.Time);
            })))];
        _cluster.RunFor(Seconds(0.05));
        _cluster.Put(_client, "m", "7");
        _cluster.RunFor(Seconds(0.3));
        Assert.All(readers, reader => Assert.True(reader.Result));
        Assert.Equal("7", _cluster.Get(_client, "z19"));
    }

    [Fact]
    public void A_stamp_that_is_out_of_date_ends_the_call_after_two_runs()
    {
        string stamp = _cluster.Run(() => _client.ScanWithStampAsync(KeyRange.Prefix("m"))).Stamp;
        _cluster.Put(_client, "m", "1");
        int runs = 0;
        var conflict = Assert.Throws<ConflictException>(() => _cluster.Run(() => _client.TransactAsync(t =>
        {
            runs++;
            return t.Put("A", "1").RequireUnchangedAsync(stamp);
        })));
        Assert.Equal((2, "0"), (runs, _cluster.Get(_client, "A")));
        Assert.Contains("\"m\" does not hold", conflict.Message, StringComparison.Ordinal);
    }

    private static Task HangInSecondRun(int run) => run == 2 ? new TaskCompletionSource().Task : Task.CompletedTask;

    private void WaitFor(Running<int>[] calls) =>
        _cluster.RunUntil(() => Array.TrueForAll(calls, call => call.HasEnded), Seconds(60), "all calls have ended");

    private Running<int> BeginAdding(Func<int, Task>? afterRead = null, CancellationToken token = default) =>
        _cluster.Begin(() => AddAsync(afterRead, token));

    /// <param name="afterRead">Gets the number of the run.</param>
    private Task<int> AddAsync(Func<int, Task>? afterRead, CancellationToken token)
    {
        int runs = 0;
        return _client.TransactAsync(async t =>
        {
            int sum = int.Parse((await t.ReadAsync("m", token))!.Text, null) + 1;
            if (afterRead is not null) await afterRead(++runs);
            t.Put("m", $"{sum}");
            return sum;
        }, token);
    }
}
