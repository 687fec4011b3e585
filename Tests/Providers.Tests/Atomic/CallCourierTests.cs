using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A courier without sweeps, whose targets either hang or keep their marks in memory.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class CallCourierTests(AtomicCluster cluster)
{
    private const string Healthy = "healthy";

    private readonly string _outbox = new CallKeys(ProviderCluster.NewName()).Repeated;
    private readonly ConcurrentDictionary<Guid, long> _marks = [];

    private IKeyValueStore Store => cluster.Store.ForProviders();

    private CallCourier Courier => field ??= new(new RecordStore(Store), DeliverAsync);

    [Fact]
    public async Task Targets_that_hang_hold_up_neither_another_target_nor_a_sweep()
    {
        for (int target = 0; target < 10; target++) Courier.Add(NewLine($"{target}", calls: 100, bytes: 50_000));
        for (int target = 10; target < 1100; target++) Courier.Add(NewLine($"{target}", calls: 1));
        await Wait.UntilAsync(() => !Courier.IsBusy);

        WaitingCall[] line = NewLine(Healthy, calls: 1);
        Courier.Add(line);
        await Wait.UntilAsync(() => _marks.ContainsKey(line[0].Call.Incarnation));
    }

    [Fact]
    public void The_backlog_of_one_sender_leaves_room_for_another()
    {
        var lane = new CallLane(new("t", Healthy));
        WaitingCall[] backlog = NewLine(Healthy, calls: 100, bytes: 50_000);
        lane.Add(backlog[0]);
        lane.End(lane.Take(), [CallVerdict.Settled]);

        foreach (WaitingCall call in backlog[1..]) lane.Offer(call, hasCourierRoom: true);

        Assert.True(lane.Offer(NewLine(Healthy, calls: 1)[0], hasCourierRoom: true));
        Assert.InRange(lane.Bytes, 1 << 20, 2 << 20);
    }

    [Fact]
    public async Task A_backlog_that_exceeds_its_room_is_delivered_without_a_sweep()
    {
        WaitingCall[] backlog = NewLine(Healthy, calls: 60, bytes: 30_000);
        await Task.WhenAll(backlog.Select(call => Store.PutAsync(call.Key, call.Row, CallKeys.Family)));

        Courier.Add(backlog);

        await Wait.UntilAsync(async () => await Store.CountAsync(KeyRange.Prefix(_outbox), new(CallKeys.Family)) == 0);
        Assert.Equal(60, Assert.Single(_marks).Value);
    }

    private WaitingCall[] NewLine(string target, int calls, int bytes = 1)
    {
        var first = new StagedCall(new("t", "sender"), new("t", target), new("I.M", new byte[bytes]))
        {
            Incarnation = Guid.NewGuid(),
            StagedAt = DateTimeOffset.UtcNow,
        };
        string line = CallKeys.LineOf(_outbox, first);
        return [.. Enumerable.Range(1, calls).Select(number => first with { Number = number, After = number - 1 })
            .Select(call => new WaitingCall(CallKeys.Of(line, call.Number), call, call.Encode()))];
    }

    private Task<DeliveryAnswer> DeliverAsync(GrainName target, byte[][] rows) => target.Key == Healthy
        ? Task.FromResult(new DeliveryAnswer(Array.ConvertAll(rows, Serve), Reason: null))
        : new TaskCompletionSource<DeliveryAnswer>().Task;

    private CallVerdict Serve(byte[] row)
    {
        var call = StagedCall.Decode(default, row);
        long mark = _marks.GetValueOrDefault(call.Incarnation);
        if (call.After > mark) return CallVerdict.Early;
        _marks[call.Incarnation] = Math.Max(mark, call.Number);
        return CallVerdict.Settled;
    }
}
