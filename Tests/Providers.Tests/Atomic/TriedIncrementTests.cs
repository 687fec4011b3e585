using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class TriedIncrementTests(AtomicCluster cluster)
{
    private readonly string _stock = ProviderCluster.NewName();
    private readonly IWalletGrain _wallet = cluster.NewWallet();

    private IKeyValueStore Store => cluster.Store;

    [Fact]
    public async Task A_method_learns_what_is_left_after_its_own_earlier_increments_and_takes_that()
    {
        await Store.PutAsync(_stock, "3");
        await _wallet.DoAsync(async own =>
        {
            Assert.Equal(new(true, 1, null), await own.TryStageIncrementAsync(_stock, -2, min: 0));
            Assert.Equal(new(false, 1, null), await own.TryStageIncrementAsync(_stock, -2, min: 0));
            Assert.Equal(new(true, 0, null), await own.TryStageIncrementAsync(_stock, -1, min: 0));
            Assert.Equal(new(false, 0, null), await own.TryStageIncrementAsync(_stock + "/new", 2, max: 1));
        });
        Assert.Equal(("0", null), (await Store.GetTextAsync(_stock), await Store.GetTextAsync(_stock + "/new")));
    }

    [Theory, InlineData("4", 2, "2"), InlineData("1", 100, "1")]
    public async Task A_method_runs_again_only_if_another_has_taken_the_room_meanwhile(
        string meanwhile, int cash, string left)
    {
        await Store.PutAsync(_stock, "5");
        int runs = 0;
        await _wallet.DoAsync(async own =>
        {
            CounterResult taken = await own.TryStageIncrementAsync(_stock, -2, min: 0);
            own.Cash.State.Balance += taken.Applied ? 2 : 100;
            if (++runs == 1) await Store.PutAsync(_stock, meanwhile);
        });
        Assert.Equal((cash, left), ((await _wallet.View()).Cash, await Store.GetTextAsync(_stock)));
        Assert.Equal(cash == 2 ? 1 : 2, runs);
    }

    [Fact]
    public async Task A_bound_that_the_method_has_not_tried_goes_to_the_caller_with_the_present_value()
    {
        await Store.PutAsync(_stock, "3");
        StagedConditionException refusal = await Assert.ThrowsAsync<StagedConditionException>(() =>
            _wallet.DoAsync(async own =>
            {
                Assert.True((await own.TryStageIncrementAsync(_stock, -1, min: 0)).Applied);
                own.StageKeys(Store.Transaction().IncrementWithin(_stock, -5, min: 0));
            }));
        Assert.Equal((_stock, 2), (refusal.Key, refusal.Value));
    }
}
