using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class ExactlyOnceTests(AtomicCluster cluster)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_lost_reply_the_caller_gets_the_stored_one(bool inSilo)
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo);
        cluster.LoseNextReply(wallet);
        Assert.Equal(5, await wallet.Add(5));
        Assert.True(await wallet.View() is { Cash: 5, Runs: 1 });
        Assert.NotNull(Assert.Single(await cluster.ReadReceiptsAsync(wallet)).TimeLeft);
    }

    [Fact]
    public async Task The_calls_of_one_caller_never_get_each_others_replies()
    {
        IWalletGrain wallet = cluster.NewWallet();
        for (int count = 1; count <= 3; count++) Assert.Equal(count, await wallet.Add(1));
        for (int count = 4; count <= 9; count++)
        {
            if (count % 2 == 0) cluster.LoseNextReply(wallet);
            else cluster.NextCall[wallet.GetGrainId()] = _ => throw new SiloUnavailableException();
            Assert.Equal(count, await wallet.Add(1));
        }
        Assert.Equal(Enumerable.Range(10, 40), (await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => wallet.Add(1)))).Order());
    }

    [Fact]
    public void A_slot_gets_a_new_name_after_a_call_that_may_have_left_an_attempt_behind()
    {
        (var slots, GrainId grain) = (new CallSlots(), ProviderCluster.NewGrain());
        (int number, string name) = slots.Take(grain, "a");
        Assert.NotEqual(name, slots.Take(grain, "b").Name);
        slots.Release(grain, number, isClean: true);
        Assert.Equal((number, name), slots.Take(grain, "c"));
        slots.Release(grain, number, isClean: false);
        Assert.NotEqual(name, slots.Take(grain, "d").Name);
    }

    [Fact]
    public async Task A_repeat_has_the_arguments_that_the_caller_passed()
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo: true);
        cluster.NextCall[wallet.GetGrainId()] = call =>
        {
            ((List<string>)call.Request.GetArgument(0)!).Clear();
            throw new SiloUnavailableException();
        };
        using var cancellation = new CancellationTokenSource();
        Assert.Equal(2, await wallet.Note(["a", "b"], cancellation.Token));
    }

    [Fact]
    public async Task A_repeat_that_throws_stores_its_exception()
    {
        IWalletGrain wallet = cluster.NewWallet();
        cluster.LoseNextReply(wallet);
        await Assert.ThrowsAsync<InvalidOperationException>(() => wallet.Add(-1));
        Assert.Single(await cluster.ReadReceiptsAsync(wallet));
    }

    [Fact]
    public async Task A_method_that_throws_a_timeout_is_not_repeated()
    {
        int runs = 0;
        var failure = await Assert.ThrowsAsync<TimeoutException>(
            () => cluster.NewWallet().DoAsync((Action<WalletGrain>)(_ => throw new TimeoutException($"run {++runs}"))));
        Assert.Equal("run 1", failure.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_with_an_unknown_outcome_takes_effect_once(bool isStored)
    {
        (IStockGrain stock, string key) = (cluster.Client.GetGrain<IStockGrain>(ProviderCluster.NewName()), ProviderCluster.NewName());
        await cluster.Store.PutAsync(key, "3");
        await stock.Take(key);
        cluster.NextCall[stock.GetGrainId()] = async call =>
        {
            AtomicCluster.AroundCommit.Value = isStored ? (null, Lose) : (_ => Lose(), null);
            await call.Invoke();
        };
        await stock.Take(key);
        Assert.Equal("1", await cluster.Store.GetTextAsync(key));
        await stock.Take(key);
        Assert.Equal(key, (await Assert.ThrowsAsync<StagedConditionException>(() => stock.Take(key))).Key);

        static void Lose() => throw new OutcomeUnknownException("The test has lost the answer.");
    }

    [Fact]
    public async Task A_call_succeeds_although_another_activation_has_written()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(1);
        await cluster.WriteFromOutsideAsync(wallet, cash: 10);
        Assert.Equal(11, await wallet.Add(1));
    }

    [Fact]
    public async Task An_activation_that_finds_a_receipt_does_not_keep_an_outdated_state()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await AtomicCall.Named("a", () => wallet.Add(1));
        await cluster.WriteFromOutsideAsync(wallet, cash: 10);
        Assert.Equal(1, await AtomicCall.Named("a", () => wallet.Add(1)));
        Assert.Equal(10, (await wallet.View()).Cash);
    }

    [Fact]
    public async Task An_export_has_no_receipts_and_du_shows_them()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await AtomicCall.Named("exported", () => wallet.Add(1));
        string path = Path.Combine(Directory.CreateTempSubdirectory().FullName, "all.jsonl");
        await SharedCluster.RunAsync(cluster.Client.ServiceProvider, $"export '{path}'");
        string export = await File.ReadAllTextAsync(path);
        Directory.Delete(Path.GetDirectoryName(path)!, recursive: true);
        Assert.Contains(wallet.GetPrimaryKeyString(), export);
        Assert.DoesNotMatch("/named/|/call/|/repeat/|receipts/", export);
        Assert.Matches("replies.and.timers", await SharedCluster.RunAsync(cluster.Client.ServiceProvider, "du"));
    }
}
