using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Batches for several groups in one message: how a client makes bundles, and how a silo runs them.</summary>
public sealed class BundleTests
{
    private static readonly NodeName Here = new("here");
    private static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(400);

    private readonly ServingGateways.Gateway[] _gateways = [new(0), new(1)];
    private readonly VirtualTime _time = new();
    private readonly TaskCompletionSource<GroupReply>[] _replies = [new(), new(), new()];
    private readonly BundleServer _server;

    public BundleTests() =>
        _server = new BundleServer((group, _) => _replies[group.Value].Task, node => node == Here, Limit, _time);

    [Fact]
    public void Batches_of_one_kind_for_one_silo_are_sent_together()
    {
        List<string> bundles = Send(Batch(key: 0, group: 1), Batch(key: 1, group: 2), Batch(key: 0, group: 3),
            Batch(key: 0, group: 4, RequestKind.LinearizableRead));
        Assert.Equal(["g1 g3", "g2", "g4"], bundles);
    }

    [Fact]
    public void A_full_bundle_takes_no_more_batches()
    {
        Assert.Equal(["g1 g2", "g3"], Send(Batch(0, 1), Batch(0, 2, bytes: WaitingBatch.FullBytes), Batch(0, 3)));
        Assert.Equal(2, Send([.. Enumerable.Range(1,
            WaitingBatch.FullBatches + 1).Select(i => Batch(0, (uint)i))]).Count);
    }

    [Fact]
    public async Task All_callers_get_the_error_if_their_bundle_could_not_be_sent()
    {
        var gateways = new ServingGateways(_ => Task.FromResult<GroupReplyMessage?>(new(0, [], null, "a")));
        await gateways.RunCycleAsync();
        WaitingBatch[] round = [Batch(0, 1), Batch(0, 2)];
        await new RoundSender(new(gateways), planner: null!,
            _ => throw new InvalidOperationException("not connected")).SendAsync(round);
        Assert.All(round, batch => Assert.Equal("not connected", batch.Task.Exception?.InnerException?.Message));
    }

    [Fact]
    public async Task A_long_poll_and_the_batch_of_a_lane_that_has_held_up_a_bundle_travel_alone()
    {
        var reply = new GroupReplyMessage(0, [], "a", "a", LeaderSilo: "a") { TakesBundles = true };
        var gateways = new ServingGateways(_ => Task.FromResult<GroupReplyMessage?>(reply));
        await gateways.RunCycleAsync();
        var leaders = new GroupLeaders(gateways);
        var late = new Lateness();
        late.NoteBundle(wasLate: true);
        late.NoteDeparture();
        GroupRequest write = new(RequestKind.Write, default), poll = new RoomRequest(new(1), Bytes: 1).Encode();
        WaitingBatch[] round =
        [
            new(new(1), write, new()), new(new(2), write, late), new(new(3), write, new()),
            new(new(4), poll, new()), new(new(5), poll, new()),
        ];
        foreach (WaitingBatch batch in round) leaders.NoteReply(batch.Group, gateways.Choose()!, reply);
        List<string> messages = [];
        await new RoundSender(leaders, planner: null!, bundle =>
        {
            messages.Add(string.Join(' ', bundle.Select(batch => batch.Group.Value)));
            return Task.CompletedTask;
        }).SendAsync(round);
        Assert.Equal(["1 3", "2", "4", "5"], messages.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_slow_group_does_not_delay_its_bundle_and_its_reply_is_fetched_later()
    {
        _replies[1].SetResult(new GroupReply(GroupReplyStatus.Answered, new byte[] { 1 }, Here));
        Task<BundleReplyMessage> bundle = _server.ExecuteAsync((byte)RequestKind.Write, [1, 2], [[], []]);
        Assert.False(bundle.IsCompleted);
        _time.Advance(StragglerWait.Least);
        BundleReplyMessage reply = await bundle;
        Assert.Equal([[1], null], reply.Answers);

        Task<GroupReply> late = _server.CollectAsync(reply.Ticket, 1);
        _replies[2].SetResult(new GroupReply(GroupReplyStatus.Answered, new byte[] { 2 }, Here));
        Assert.Equal([2], (await late).Answers.ToArray());
    }

    [Fact]
    public async Task A_group_that_never_replies_is_answered_Unknown_when_the_time_is_up()
    {
        _replies[1].SetResult(new GroupReply(GroupReplyStatus.Answered, new byte[] { 1 }, Here));
        Task<BundleReplyMessage> bundle = _server.ExecuteAsync((byte)RequestKind.Write, [1, 2], [[], []]);
        _time.Advance(StragglerWait.Least);
        Task<GroupReply> late = _server.CollectAsync((await bundle).Ticket, 1);
        _time.Advance(Limit - StragglerWait.Least - TimeSpan.FromMilliseconds(1));
        Assert.False(late.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(GroupReplyStatus.Unknown, (await late).Status);
    }

    [Fact]
    public async Task A_bundle_ends_when_the_time_is_up_although_no_group_has_replied()
    {
        Task<BundleReplyMessage> bundle = _server.ExecuteAsync((byte)RequestKind.Write, [1, 2], [[], []]);
        _time.Advance(Limit);
        BundleReplyMessage reply = await bundle;
        Assert.All(reply.Answers, Assert.Null);
        Assert.Equal(GroupReplyStatus.Unknown, (await _server.CollectAsync(reply.Ticket, 0)).Status);
    }

    [Fact]
    public async Task Refusals_and_replies_from_other_silos_are_fetched_separately_with_all_fields()
    {
        _replies[1].SetResult(GroupReply.Of(GroupReplyStatus.Busy));
        _replies[2].SetResult(new GroupReply(GroupReplyStatus.Answered, default, new NodeName("there")));
        BundleReplyMessage reply = await _server.ExecuteAsync((byte)RequestKind.Write, [1, 2], [[], []]);
        Assert.All(reply.Answers, Assert.Null);
        Assert.Equal(GroupReplyStatus.Busy, (await _server.CollectAsync(reply.Ticket, 0)).Status);
        Assert.Equal(new NodeName("there"), (await _server.CollectAsync(reply.Ticket, 1)).LeaderHint);
        Assert.Equal(GroupReplyStatus.Unknown, (await _server.CollectAsync(reply.Ticket, 2)).Status);
        Assert.Equal(GroupReplyStatus.Unknown, (await _server.CollectAsync(Guid.Empty, 0)).Status);
    }

    [Fact]
    public async Task Answers_that_do_not_fit_into_the_bundle_reply_are_fetched_separately()
    {
        _replies[1].SetResult(new GroupReply(GroupReplyStatus.Answered, new byte[BundleServer.FullReplyBytes], Here));
        _replies[2].SetResult(new GroupReply(GroupReplyStatus.Answered, new byte[] { 2 }, Here));
        BundleReplyMessage reply = await _server.ExecuteAsync((byte)RequestKind.LinearizableRead, [1, 2], [[], []]);
        Assert.Equal([true, false], reply.Answers.Select(answers => answers is not null));
        Assert.Equal([2], (await _server.CollectAsync(reply.Ticket, 1)).Answers.ToArray());
    }

    [Fact]
    public Task A_bundle_with_more_batches_than_groups_is_refused() =>
        Assert.ThrowsAsync<KvGrainException>(() => _server.ExecuteAsync((byte)RequestKind.Write, [1], [[], []]));

    [Fact]
    public Task A_bundle_cannot_take_a_request_to_the_controller_past_the_audit_log() =>
        Assert.ThrowsAsync<KvGrainException>(() => _server.ExecuteAsync((byte)RequestKind.Administer, [0], [[]]));

    [Fact]
    public async Task A_bundle_with_too_many_batches_is_refused_before_any_of_them_runs()
    {
        const int Count = BundleServer.MostBatches + 1;
        var server = new BundleServer(
            (group, _) => throw new InvalidOperationException($"{group} got a batch"), _ => true, Limit, _time);
        var refusal = await Assert.ThrowsAsync<KvGrainException>(
            () => server.ExecuteAsync((byte)RequestKind.Write, new uint[Count], new byte[Count][]));
        Assert.Contains("has 4097 batches, but the limit is 4096", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_answer_with_a_claim_is_never_collected_without_it()
    {
        var claim = new LeaderClaim(new Term(7), new ReplicaId(1), [new(1), new(2), new(3)]);
        // The first answer fills the reply, so the second must be collected.
        var server = new BundleServer((_, request) => Task.FromResult(request.AcceptsClaim
            ? new GroupReply(GroupReplyStatus.Answered, new byte[BundleServer.FullReplyBytes], Here) { Claim = claim }
            : new GroupReply(GroupReplyStatus.Answered, "after a round"u8.ToArray(), Here)), _ => true, Limit, _time);
        WitnessReplyMessage reply = await server.ReadAsync([1, 2], [[], []], []);
        Assert.Equal([7, null], reply.Claims.Select(one => one?.Term));
        Assert.Equal("after a round"u8.ToArray(), (await server.CollectAsync(reply.Ticket, 1)).Answers.ToArray());
    }

    private WaitingBatch Batch(int key, uint group, RequestKind kind = RequestKind.Write, int bytes = 1) =>
        new(new GroupId(group), new GroupRequest(kind, new byte[bytes])) { Gateway = _gateways[key] };

    private static List<string> Send(params WaitingBatch[] batches) =>
        WaitingBatch.Bundle([.. batches]).ConvertAll(bundle => string.Join(' ', bundle.Select(batch => batch.Group)));
}
