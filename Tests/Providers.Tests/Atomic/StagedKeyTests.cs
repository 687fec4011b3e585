using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Keys in the commit of a method that is not atomic.</summary>
[Collection(nameof(RecordingCluster))]
public sealed class StagedKeyTests(RecordingCluster cluster)
{
    private readonly string _key = ProviderCluster.NewName();

    private IKeyValueStore Store => cluster.Store;

    [Fact]
    public async Task Staged_keys_are_stored_by_the_next_write_and_only_by_that_one()
    {
        await Store.PutAsync(_key + "/old", "x");
        await (await cluster.NewGrainAsync()).DoAsync(async own =>
        {
            own.StageKeys(Store.Transaction().Increment(_key, 2).Delete(_key + "/old"));
            own.StageKeys(Store.Transaction().Increment(_key, 3).RequireValue(_key + "/old", "x"));
            own.StageDistant(_key);
            Assert.Null(await Store.GetTextAsync(_key));
            await own.WriteBothAsync("a");
            await own.WriteBothAsync("b");
            Assert.Equal(("b", "b", _key), await own.ReadStoredAsync());
        });
        Assert.Equal(("5", null), (await Store.GetTextAsync(_key), await Store.GetTextAsync(_key + "/old")));
    }

    [Fact]
    public async Task After_a_failed_bound_only_a_repeat_or_a_read_lets_the_grain_write() =>
        await (await cluster.NewGrainAsync()).DoAsync(async own =>
        {
            own.Audit.State = new("sold");
            own.StageKeys(Store.Transaction().IncrementWithin(_key, -1, min: 0));
            Assert.Equal(_key, (await Assert.ThrowsAsync<StagedConditionException>(own.Audit.WriteStateAsync)).Key);
            await Store.PutAsync(_key, "1");
            await own.Audit.WriteStateAsync();
            Assert.Equal("0", await Store.GetTextAsync(_key));

            own.Audit.State = new("sold twice");
            own.StageKeys(Store.Transaction().IncrementWithin(_key, -1, min: 0));
            await Assert.ThrowsAsync<StagedConditionException>(own.Audit.WriteStateAsync);
            await Store.PutAsync(_key, "1");
            Assert.Throws<InconsistentStateException>(() => own.StageKeys(Store.Transaction().Increment(_key, -1)));
            own.Audit.State = new("something else");
            await Assert.ThrowsAsync<InconsistentStateException>(own.Audit.WriteStateAsync);
            await own.Audit.ReadStateAsync();
            await own.Audit.WriteStateAsync();
            Assert.Equal(("sold", "1"), (own.Audit.State.Text, await Store.GetTextAsync(_key)));
        });

    [Fact]
    public async Task A_range_that_the_transaction_has_read_must_not_change() => await (await cluster.NewGrainAsync()).DoAsync(async own =>
    {
        foreach (bool changes in (bool[])[false, true])
        {
            StoreTransaction keys = Store.Transaction();
            Assert.Empty(await keys.ScanAsync(KeyRange.Prefix(_key + "/")));
            own.StageKeys(keys.Increment(_key));
            if (changes) await Store.PutAsync(_key + "/new", "a");
            Assert.Equal(changes, await Record.ExceptionAsync(own.Audit.WriteStateAsync) is StagedConditionException);
        }
        Assert.Equal("1", await Store.GetTextAsync(_key));
    });

    [Fact]
    public async Task A_grain_cannot_stage_the_keys_of_providers() => await (await cluster.NewGrainAsync()).DoAsync(own =>
        Task.FromResult(Assert.Throws<KeyValueArgumentException>(() => own.StageKeys(Store.Transaction().Delete("~orleans/a")))));

    [Fact]
    public async Task A_migration_drops_staged_keys_together_with_their_change()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.DoAsync(own =>
        {
            own.Audit.State = new("unsaved");
            own.StageKeys(Store.Transaction().Put(_key, "a"));
            return Task.CompletedTask;
        });
        await cluster.MigrateAsync(grain, SiloBuild.Lean);
        await grain.DoAsync(own => own.Audit.WriteStateAsync());
        Assert.Equal((null, null), ((await grain.ReadStoredAsync()).Audit, await Store.GetTextAsync(_key)));
    }
}
