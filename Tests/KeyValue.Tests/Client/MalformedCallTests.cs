using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Client;

/// <summary>A group refuses a whole batch for one malformed call. The batch's other callers must not notice.</summary>
public sealed class MalformedCallTests
{
    private const int Calls = 20;

    private readonly StoreCluster _cluster = StoreCluster.Start();
    private readonly KvClient _client;

    public MalformedCallTests()
    {
        _client = _cluster.CreateClient();
        _cluster.Put(_client, "count", "0");
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(7, 8)]
    [InlineData(1, Calls - 1)]
    public void A_malformed_write_fails_only_itself(int first, int second)
    {
        // Only a leader may advance the group's time.
        byte[][] malformed = [[0xFF], Operation.AdvanceTime(1)];
        Task[] calls = Run(call => call == first || call == second
            ? _client.SendWrite(new GroupId(1), malformed[call % 2], _client.NextDeadline(), canMove: false, default)
            : _client.IncrementAsync("count"));

        AssertOnlyFail(calls, first, second);
        Assert.Equal($"{calls.Count(call => call.IsCompletedSuccessfully)}", _cluster.Get(_client, "count"));
    }

    [Fact]
    public void A_malformed_read_fails_only_itself()
    {
        var emptyKey = new ReadBatchWriter();
        emptyKey.AddRow(ColumnFamily.Default, []);
        var malformed = new PendingOperation(
            _client, RequestKind.LinearizableRead, emptyKey.ToArray(), _client.NextDeadline(), null, canMove: false);
        Task[] calls = Run(call =>
        {
            if (call != 5) return _client.GetTextAsync("count");
            Assert.True(
                _client.Queue.TryAdmit(new GroupId(1), malformed.Kind, malformed.Encoded, _client.Options, false));
            _client.Queue.Enqueue(new GroupId(1), malformed);
            return malformed.Task;
        });

        AssertOnlyFail(calls, 5);
    }

    private static void AssertOnlyFail(Task[] calls, params int[] malformed) => Assert.Equal(
        calls.Select((_, call) => malformed.Contains(call) ? typeof(KeyValueArgumentException) : null),
        calls.Select(call => call.Exception?.InnerException!.GetType()));

    private Task[] Run(Func<int, Task> start)
    {
        Task[] calls = _cluster.Run(() => Task.FromResult<Task[]>([.. Enumerable.Range(0, Calls).Select(start)]));
        _cluster.RunUntil(() => calls.All(call => call.IsCompleted), TimeSpan.FromSeconds(1), "all calls have ended");
        return calls;
    }
}
