using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Counts and reverse queries in a cluster that keeps the formats of 0.3.0.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class KeptFormatsQueryTests
{
    private readonly StoreCluster _cluster =
        StoreCluster.Start(new StoreClusterOptions { Controller = new(), PerNode = options => options with { KnownLevel = FeatureLevel.Ranges } });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Queries_find_every_state_that_moves_and_a_plain_count_does_not(bool scansPlainly)
    {
        List<string> violations = [];
        var random = new Random(1);
        FaultPoints faults = scansPlainly ? new(FaultPoint.CountIgnoresMovedStates) : default;
        var board = new Leaderboard(new StateWorld(_cluster, new ClientProcesses(_cluster), faults, random, violations.Add), random);

        for (int round = 0; round < 300 && violations is []; round++)
        {
            _cluster.Run(() => Tasks.AwaitAllAsync(
                [QueryAsync(), QueryAsync(), .. Enumerable.Range(0, Leaderboard.Players).Select(board.MoveAsync)]));
        }

        Assert.True(scansPlainly == violations.Count > 0, string.Join("; ", violations));
        Assert.Equal("0.3.0", _cluster.Run(() => _cluster.CreateClient().GetFormatsAsync()));

        async Task QueryAsync()
        {
            await _cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(random.Next(30)));
            await board.QueryAsync();
        }
    }

    [Fact]
    public void A_query_that_meets_a_leader_of_the_third_release_asks_for_the_upgrade()
    {
        Assert.Throws<UpgradeNeededException>(() => _cluster.Run(CatchUpAsync));

        async Task CatchUpAsync()
        {
            await using var client = new KvClient(new OldLeaders(_cluster), _cluster.Time, _cluster.Scheduler, new KvClientOptions(), 1);
            await client.CatchUpAsync(KeyRange.All, await client.MarkAsync(KeyRange.All, default), default);
        }
    }

    private sealed class OldLeaders(IStoreConnection inner) : IStoreConnection
    {
        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) =>
            request.Kind == RequestKind.Watch && WatchRequest.TryDecode(request.Batch.Span, out WatchRequest? watch) && watch.CatchesUp
                ? Task.FromResult(GroupReply.Of(GroupReplyStatus.Malformed))
                : inner.ExecuteAsync(group, request);
    }
}
