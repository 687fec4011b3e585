using System.Threading.Channels;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Runtime.Placement;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class AllOrNothingTests(AtomicCluster cluster)
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reply_means_that_the_change_is_stored_and_an_exception_puts_it_back(bool inSilo)
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo);
        Assert.Equal(5, await wallet.Add(5));
        Assert.Equal((5, 0), await cluster.ReadStoredAsync(wallet));
        WalletView before = await wallet.View();
        Assert.Empty((await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(-6))).Data);
        Assert.Equal(before with { Runs = 2 }, await wallet.View());
        Assert.Equal(0, await wallet.Add(-5));
    }

    [Fact]
    public async Task A_call_that_changes_nothing_or_throws_writes_nothing()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await cluster.RequireNoReceiptAsync(wallet, async () =>
        {
            await wallet.Add(0);
            await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(-1));
        });
        Assert.Null((await wallet.View()).ETag);
    }

    [Fact]
    public async Task Every_outcome_rests_on_the_stored_states()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(1);
        await cluster.WriteFromOutsideAsync(wallet, cash: 2);
        await wallet.DoAsync(own => own.Cash.State.Balance = 1);
        Assert.Equal((1, 0), await cluster.ReadStoredAsync(wallet));

        await cluster.WriteFromOutsideAsync(wallet, cash: 10);
        Assert.Equal(5, await wallet.Add(-5));

        await cluster.WriteFromOutsideAsync(wallet, cash: 7);
        await wallet.DoAsync(own => own.Savings.State.Balance = own.Cash.State.Balance);
        Assert.Equal((7, 7), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task The_grains_own_atomic_work_is_stored_or_undone_as_a_whole()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.DoPlainAsync(async own =>
        {
            Assert.Equal(70, await own.RunAtomicAsync(() => own.Add(70)));
            await Assert.ThrowsAsync<InvalidOperationException>(() => own.RunAtomicAsync(() => own.Add(-500)));
            var outside = await Assert.ThrowsAsync<InvalidOperationException>(
                () => Task.Run(() => own.RunAtomicAsync(() => own.Add(1))));
            Assert.Contains("outside the turns", outside.Message);
        });
        Assert.Equal((70, 0), await cluster.ReadStoredAsync(wallet));
        Assert.Equal(71, await wallet.Add(1));

        await Assert.ThrowsAsync<FormatException>(() => wallet.DoAsync(async own =>
        {
            await own.RunAtomicAsync(() => own.Add(1));
            throw new FormatException();
        }));
        Assert.Equal((71, 0), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task A_grain_without_atomic_methods_can_have_the_attribute_on_its_class()
    {
        string key = ProviderCluster.NewName();
        await cluster.Client.GetGrain<ICountingGrain>(key).Count();
        Assert.Equal("1", await cluster.Store.GetTextAsync(key));
    }

    [Fact]
    public async Task States_keys_reminders_and_events_are_stored_together_or_not_at_all()
    {
        (IWalletGrain wallet, string key) = (cluster.NewWallet(), ProviderCluster.NewName());
        var events = Channel.CreateUnbounded<string>();
        await cluster.Client.GetStreamProvider(AtomicCluster.Streams).GetStream<string>("wallets", key)
            .SubscribeAsync((item, _) => events.Writer.WriteAsync(item).AsTask());
        await Assert.ThrowsAsync<FormatException>(() => ChangeAsync("thrown", then: () => throw new FormatException()));
        await cluster.Store.PutAsync(key + "/closed", "yes");
        Assert.Equal(key + "/closed", (await Assert.ThrowsAsync<StagedConditionException>(() => ChangeAsync("refused"))).Key);
        Assert.Equal((0, 0, false), await wallet.View() is var view ? (view.Cash, view.Savings, view.Exists) : default);

        await cluster.Store.DeleteAsync(key + "/closed");
        await ChangeAsync("stored");
        Assert.Equal((1, 2), await cluster.ReadStoredAsync(wallet));
        Assert.Equal("1", await cluster.Store.GetTextAsync(key));
        Assert.Equal("stored", await events.Reader.ReadAsync());
        await wallet.DoPlainAsync(async own => Assert.Equal("stored", Assert.Single(await own.GetReminders()).ReminderName));

        Task ChangeAsync(string name, Action? then = null) => wallet.DoAsync(async own =>
        {
            own.Cash.State.Balance++;
            own.StageEvent(own.GetStreamProvider(AtomicCluster.Streams).GetStream<string>("wallets", key), name, own.Cash);
            await own.Cash.WriteStateAsync();
            own.Savings.State.Balance += 2;
            own.StageReminder(name, Day, Day);
            own.StageKeys(cluster.Store.Transaction().Increment(key).RequireAbsent(key + "/closed"));
            await own.WriteStatesAsync(own.Cash, own.Savings);
            Assert.Equal((0, 0), await Task.Run(() => cluster.ReadStoredAsync(wallet)));
            then?.Invoke();
        });
    }

    [Fact]
    public async Task An_event_is_stored_even_if_no_state_has_changed()
    {
        (IWalletGrain wallet, string key) = (cluster.NewWallet(), ProviderCluster.NewName());
        var delivered = new TaskCompletionSource<string>();
        await cluster.Client.GetStreamProvider(AtomicCluster.Streams).GetStream<string>("wallets", key)
            .SubscribeAsync((item, _) => Task.FromResult(delivered.TrySetResult(item)));
        await wallet.DoAsync(own => own.StageEvent(own.GetStreamProvider(AtomicCluster.Streams).GetStream<string>("wallets", key), "a"));
        Assert.Equal("a", await delivered.Task);
    }

    [Fact]
    public async Task A_clear_joins_the_commit()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(5);
        await Assert.ThrowsAsync<FormatException>(() => wallet.DoAsync(async own =>
        {
            await own.Cash.ClearStateAsync();
            Assert.Equal((0, false), (own.Cash.State.Balance, own.Cash.RecordExists));
            throw new FormatException();
        }));
        Assert.True(await wallet.View() is { Cash: 5, Exists: true });
        await wallet.DoAsync(async own =>
        {
            await own.Cash.ClearStateAsync();
            own.Cash.State.Balance = 7;
        });
        Assert.Equal((7, 0), await cluster.ReadStoredAsync(wallet));
        await wallet.DoAsync(own => own.Cash.ClearStateAsync());
        Assert.True(await wallet.View() is { Cash: 0, Exists: false });
        Assert.Equal((0, 0), await cluster.ReadStoredAsync(wallet));
        Assert.Equal(1, await wallet.Add(1));
    }

    [Fact]
    public async Task An_exception_keeps_the_unsaved_changes_of_earlier_calls()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.DoPlainAsync(own => Task.FromResult(own.Cash.State.Balance = 3));
        await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(-4));
        Assert.Equal(3, await wallet.Add(0));
        Assert.Equal((3, 0), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task The_state_that_a_clear_leaves_stays_the_same_object()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.DoAsync(async own =>
        {
            await own.Cash.ClearStateAsync();
            own.Kept = own.Cash.State;
        });
        await wallet.DoAsync(own => ((Wallet)own.Kept!).Balance = 2);
        Assert.Equal((2, 0), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task A_clear_that_was_not_awaited_does_not_outlive_an_exception()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(5);
        Task clear = null!;
        await Assert.ThrowsAsync<FormatException>(() => wallet.DoAsync((Action<WalletGrain>)(own =>
        {
            clear = own.Cash.ClearStateAsync();
            throw new FormatException();
        })));
        await Assert.ThrowsAsync<OrleansException>(() => clear);
        Assert.Equal((5, 0), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task A_read_cannot_drop_the_keys_of_a_deferred_write()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await Assert.ThrowsAsync<OrleansException>(() => wallet.DoAsync(async own =>
        {
            own.Cash.State.Balance++;
            own.StageKeys(cluster.Store.Transaction().Increment(ProviderCluster.NewName()));
            await own.Cash.WriteStateAsync();
            await own.Savings.ReadStateAsync();
        }));
        Assert.Equal((0, 0), await cluster.ReadStoredAsync(wallet));
    }

    [Fact]
    public async Task A_grain_that_has_kept_a_part_of_a_state_which_is_put_back_starts_again()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.DoAsync(own => own.Kept = own.Cash.State.Notes);
        string activation = (await wallet.View()).Activation;
        await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(-1));
        Assert.NotEqual(activation, (await wallet.View()).Activation);
    }

    [Fact]
    public async Task A_reply_that_is_too_large_to_store_changes_nothing()
    {
        IWalletGrain wallet = cluster.NewWallet();
        Assert.Contains("at most 262144", (await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Repeat(300_000))).Message);
        Assert.Equal(0, (await wallet.View()).Cash);
        Assert.Equal(200_000, (await wallet.Repeat(200_000)).Length);
    }

    [Fact]
    public async Task A_call_chain_cannot_change_the_grain_while_its_atomic_method_waits()
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo: true);
        await wallet.DoAsync(async own =>
        {
            using (RequestContext.AllowCallChainReentrancy())
            {
                Assert.Contains("under way", (await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(1))).Message);
                Assert.Contains("under way", (await Assert.ThrowsAsync<OrleansException>(
                    () => wallet.DoPlainAsync(inner => inner.Cash.WriteStateAsync()))).Message);
            }
        });
        Assert.Null((await wallet.View()).ETag);
    }

    [Fact]
    public async Task A_timer_that_interleaves_is_refused() => await cluster.NewWallet().DoPlainAsync(own =>
    {
        Assert.Throws<InvalidOperationException>(
            () => own.RegisterGrainTimer(() => Task.CompletedTask, new GrainTimerCreationOptions(Day, Day) { Interleave = true }));
        own.RegisterGrainTimer(() => Task.CompletedTask, Day, Day).Dispose();
        return Task.CompletedTask;
    });

    [Fact]
    public async Task A_migrated_grain_still_knows_its_states()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(5);
        string activation = (await wallet.View()).Activation;
        await wallet.DoPlainAsync(own =>
        {
            var members = (IClusterMembershipService)cluster.Silo.GetService(typeof(IClusterMembershipService))!;
            RequestContext.Set(IPlacementDirector.PlacementHintKey,
                members.CurrentSnapshot.Members.Keys.First(silo => !silo.Equals(own.GrainContext.Address.SiloAddress)));
            ((IGrainBase)own).MigrateOnIdle();
            return Task.CompletedTask;
        });
        await Wait.UntilAsync(async () => (await wallet.View()).Activation != activation);
        await wallet.Add(1);
        Assert.Equal((6, 0), await cluster.ReadStoredAsync(wallet));
    }
}
