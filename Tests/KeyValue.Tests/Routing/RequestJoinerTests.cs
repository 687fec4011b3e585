using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Tests how the batches of many callers are combined, on a scheduler that the test drives.</summary>
public sealed class RequestJoinerTests
{
    private static readonly GroupId Group = new(1);

    private readonly DeterministicScheduler _scheduler = new(null);
    private readonly FakeConnection _target = new();

    [Fact]
    public void Batches_that_arrive_while_one_is_in_flight_are_combined()
    {
        RequestJoiner joiner = NewJoiner();
        Task<GroupReply> first = Start(joiner, Reads("a"));
        _scheduler.RunUntilIdle();
        Task<GroupReply>[] later =
            [Start(joiner, Reads("b", "c")), Start(joiner, Reads("d")), Start(joiner, Reads("e", "f", "g"))];
        _scheduler.RunUntilIdle();
        Assert.Equal([1], _target.Counts);

        Complete();
        Assert.Equal([1, 6], _target.Counts);
        Assert.Equal(["a"], Values(first));
        Complete();
        Assert.Equal(["b", "c"], Values(later[0]));
        Assert.Equal(["d"], Values(later[1]));
        Assert.Equal(["e", "f", "g"], Values(later[2]));
        Assert.Equal([1, 6], _target.Counts);
    }

    [Fact]
    public void Requests_of_different_kinds_or_groups_do_not_wait_for_each_other()
    {
        RequestJoiner joiner = NewJoiner();
        _ = Start(joiner, Reads("a"));
        _ = Start(joiner, Reads("a"), RequestKind.StaleRead);
        _ = Start(joiner, Reads("a"), group: new GroupId(2));
        _ = Start(joiner, Write("a"), RequestKind.Write);
        _scheduler.RunUntilIdle();
        Assert.Equal(4, _target.Counts.Count);
    }

    [Fact]
    public void A_combined_batch_stays_within_its_limit_and_a_large_one_is_sent_alone()
    {
        byte[] small = Reads("k"), large = Reads(new string('x', 1000));
        RequestJoiner joiner = NewJoiner(new RequestJoinerOptions { MaxJoinedBytes = small.Length * 3 });
        _ = Start(joiner, small);
        _scheduler.RunUntilIdle();
        _ = Start(joiner, large);
        for (int i = 0; i < 7; i++) _ = Start(joiner, small);
        for (int i = 0; i < 5; i++) Complete();
        Assert.Equal([1, 1, 3, 3, 1], _target.Counts);
    }

    [Fact]
    public void Requests_beyond_the_waiting_limit_are_refused_at_once()
    {
        RequestJoiner joiner = NewJoiner(new RequestJoinerOptions { MaxWaitingBatches = 2 });
        _ = Start(joiner, Reads("a"));
        _scheduler.RunUntilIdle();
        Task<GroupReply>[] waiting = [Start(joiner, Reads("b")), Start(joiner, Reads("c"))];
        Task<GroupReply> refused = Start(joiner, Reads("d"));
        _scheduler.RunUntilIdle();
        Assert.Equal(GroupReplyStatus.Busy, ReplyOf(refused).Status);
        Complete();
        Complete();
        Assert.Equal(["b"], Values(waiting[0]));
        Assert.Equal(["c"], Values(waiting[1]));
    }

    [Fact]
    public void A_malformed_batch_is_refused_alone()
    {
        RequestJoiner joiner = NewJoiner();
        _ = Start(joiner, Reads("a"));
        _scheduler.RunUntilIdle();
        Task<GroupReply> good = Start(joiner, Reads("b"));
        Task<GroupReply> bad = Start(joiner, [1, 2, 3]);
        Task<GroupReply> unknownKind = Start(joiner, Reads("b"), (RequestKind)99);
        _scheduler.RunUntilIdle();
        Assert.Equal(GroupReplyStatus.Malformed, ReplyOf(bad).Status);
        Assert.Equal(GroupReplyStatus.Malformed, ReplyOf(unknownKind).Status);
        Complete();
        Complete();
        Assert.Equal(["b"], Values(good));
    }

    [Fact]
    public void If_a_combined_batch_is_answered_Busy_its_parts_are_sent_separately()
    {
        RequestJoiner joiner = NewJoiner();
        _ = Start(joiner, Reads("a"));
        _scheduler.RunUntilIdle();
        Task<GroupReply>[] combined = [Start(joiner, Reads("b")), Start(joiner, Reads("c"))];
        Complete();
        Complete(GroupReply.Of(GroupReplyStatus.Busy));
        Complete(GroupReply.Of(GroupReplyStatus.Busy));
        Complete();
        Assert.Equal([1, 2, 1, 1], _target.Counts);
        Assert.Equal(GroupReplyStatus.Busy, ReplyOf(combined[0]).Status);
        Assert.Equal(["c"], Values(combined[1]));
    }

    [Theory]
    [InlineData(GroupReplyStatus.NotLeader)]
    [InlineData(GroupReplyStatus.Unknown)]
    [InlineData(GroupReplyStatus.Unavailable)]
    [InlineData(GroupReplyStatus.Busy, "the disk hangs")]
    internal void A_refusal_reaches_every_caller_of_a_combined_batch(GroupReplyStatus status, string? reason = null)
    {
        RequestJoiner joiner = NewJoiner();
        _ = Start(joiner, Write("a"), RequestKind.Write);
        _scheduler.RunUntilIdle();
        Task<GroupReply>[] combined =
            [Start(joiner, Write("b"), RequestKind.Write), Start(joiner, Write("c"), RequestKind.Write)];
        Complete();
        Complete(GroupReply.Of(status, new NodeName("node-2"), reason));
        Assert.All(combined, reply =>
            Assert.Equal(GroupReply.Of(status, new NodeName("node-2"), reason), ReplyOf(reply)));
        Assert.Equal([1, 2], _target.Counts);
    }

    [Fact]
    public void Answers_that_do_not_match_the_batch_leave_the_outcome_unknown()
    {
        RequestJoiner joiner = NewJoiner();
        _ = Start(joiner, Reads("a"));
        _scheduler.RunUntilIdle();
        Task<GroupReply>[] combined = [Start(joiner, Reads("b")), Start(joiner, Reads("c"))];
        Complete();
        Complete(new GroupReply(GroupReplyStatus.Answered, FakeConnection.Answer(Reads("b"))));
        Assert.All(combined, reply => Assert.Equal(GroupReplyStatus.Unknown, ReplyOf(reply).Status));
    }

    private RequestJoiner NewJoiner(RequestJoinerOptions? options = null) =>
        new(_target, options ?? new RequestJoinerOptions(), _scheduler);

    private Task<GroupReply> Start(
        RequestJoiner joiner, byte[] batch, RequestKind kind = RequestKind.LinearizableRead,
        GroupId? group = null) =>
        _scheduler.Start(() => joiner.ExecuteAsync(group ?? Group, new GroupRequest(kind, batch)));

    private static GroupReply ReplyOf(Task<GroupReply> call)
    {
        Assert.True(call.IsCompletedSuccessfully, "no reply yet");
        return call.Result;
    }

    private void Complete(GroupReply? reply = null)
    {
        _scheduler.RunUntilIdle();
        _target.Complete(reply);
        _scheduler.RunUntilIdle();
    }

    private static byte[] Reads(params string[] keys)
    {
        var writer = new ReadBatchWriter();
        foreach (string key in keys) writer.AddGet(ColumnFamily.Default, Bytes.Of(key));
        return writer.ToArray();
    }

    private static byte[] Write(string key)
    {
        var writer = new CommandBatchWriter();
        writer.Add(new SessionId(1), 1, 1, Operation.Put(ColumnFamily.Default, Bytes.Of(key), Bytes.Of("v")));
        return writer.ToArray();
    }

    private static string[] Values(Task<GroupReply> reply)
    {
        Assert.Equal(GroupReplyStatus.Answered, ReplyOf(reply).Status);
        var values = new List<string>();
        var answers = new AnswerBatchReader(ReplyOf(reply).Answers.Span);
        while (answers.MoveNext()) values.Add(Bytes.Text(answers.Value));
        return [.. values];
    }

    /// <summary>Answers each read with its own key, when told to.</summary>
    private sealed class FakeConnection : IStoreConnection
    {
        private readonly Queue<(GroupRequest Request, TaskCompletionSource<GroupReply> Reply)> _calls = new();

        /// <summary>The number of commands or reads in each call so far.</summary>
        public List<int> Counts { get; } = [];

        public ValueTask<StoreRoutes?> GetRoutesAsync() => ValueTask.FromResult<StoreRoutes?>(new StoreRoutes(
            new RangeMap([new GroupDescriptor(Group, [], [], 1, 1, [])]), new StoreLimits()));

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            Counts.Add(request.Kind == RequestKind.Write
                ? new CommandBatchReader(request.Batch.Span).Count
                : new ReadBatchReader(request.Batch.Span).Count);
            var reply = new TaskCompletionSource<GroupReply>(TaskCreationOptions.RunContinuationsAsynchronously);
            _calls.Enqueue((request, reply));
            return reply.Task;
        }

        public void Complete(GroupReply? reply)
        {
            (GroupRequest request, TaskCompletionSource<GroupReply> call) = _calls.Dequeue();
            call.SetResult(reply ?? new GroupReply(GroupReplyStatus.Answered, request.Kind == RequestKind.Write
                ? Acknowledge(request.Batch.Span)
                : Answer(request.Batch.Span)));
        }

        public static byte[] Answer(ReadOnlySpan<byte> batch)
        {
            var writer = new AnswerBatchWriter();
            var reader = new ReadBatchReader(batch);
            while (reader.MoveNext()) writer.AddValue(reader.Key);
            return writer.ToArray();
        }

        private static byte[] Acknowledge(ReadOnlySpan<byte> batch)
        {
            var writer = new AnswerBatchWriter();
            var reader = new CommandBatchReader(batch);
            while (reader.MoveNext()) writer.Add(AnswerStatus.Ok);
            return writer.ToArray();
        }
    }
}
