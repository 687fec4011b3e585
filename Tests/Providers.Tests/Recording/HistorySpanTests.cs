using Orleans.Raft.Extensions;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class HistorySpanTests(SharedCluster cluster)
{
    [Fact]
    public async Task A_longer_history_answers_for_earlier_moments_as_long_as_their_versions_stay()
    {
        var time = new VirtualTime();
        var rows = new StateRows(cluster.Store, ProviderCluster.NewName(), () => Task.FromResult(true),
            new(cluster.Store, ProviderRuntime.System with { Time = time }));
        var state = new StateAddress(new(rows.Service, "Default", "user", "s"), "a");
        rows.Catalog.GuardWrites = [[state.Bucket]];
        await rows.Layout.RequireMovedAsync(default);
        await rows.ChangeAsync(state, default, new("old"u8.ToArray(), StateFacts.None), default);
        var history = new StateHistory(rows, state);

        DateTimeOffset first = await KeepAsync(days: 1), second = await KeepAsync(days: 2);
        await KeepAsync(days: 3);

        Assert.NotNull(await history.FindAsOfAsync(first, default));
        time.Advance(TimeSpan.FromDays(1));
        await Assert.ThrowsAsync<NoHistoryException>(() => history.FindAsOfAsync(first, default));
        Assert.NotNull(await history.FindAsOfAsync(second, default));
        await new RecorderKeeper(rows).StopAsync([new("class", Feed: null)], default);
        await KeepAsync(days: 3);
        await Assert.ThrowsAsync<NoHistoryException>(() => history.FindAsOfAsync(second, default));

        async Task<DateTimeOffset> KeepAsync(int days)
        {
            time.Advance(TimeSpan.FromHours(1));
            await new RecorderKeeper(rows)
                .AddAsync([new("class", Feed: null) { Keep = TimeSpan.FromDays(days) }], [state.Kind.Prefix], default);
            return rows.Runtime.Now;
        }
    }
}
