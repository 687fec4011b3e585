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
    public void An_activation_remembers_receipts_only_while_calls_are_repeated()
    {
        var recent = new Extensions.RecentReceipts(new());
        Serve(1, isRepeat: false);
        Assert.False(Serve(1, isRepeat: true));
        Serve(2, isRepeat: false);
        Assert.True(Serve(1, isRepeat: true) && Serve(2, isRepeat: true));
        for (int call = 3; call < 2000; call++) Serve(call, isRepeat: false);
        Assert.False(Serve(1999, isRepeat: true));

        bool Serve(int number, bool isRepeat)
        {
            var call = Extensions.CallIdentity.Generated("place", $"{number}", "slot", isRepeat, TimeSpan.Zero);
            bool isKnown = recent.Find(call) is not null;
            recent.Add(call, new([], []));
            return isKnown;
        }
    }

    [Fact]
    public void The_activations_of_a_silo_share_one_limit_for_their_receipts()
    {
        var cache = new Extensions.ReceiptCache();
        var call = Extensions.CallIdentity.Generated("place", "1", "slot", isRepeat: true, TimeSpan.Zero);
        Extensions.RecentReceipts[] activations =
            [.. Enumerable.Range(0, 40_000).Select(_ => new Extensions.RecentReceipts(cache))];
        foreach (Extensions.RecentReceipts recent in activations)
        {
            Assert.Null(recent.Find(call));
            recent.Add(call, new([], new byte[1024]));
        }

        Assert.NotNull(activations[^1].Find(call));
        int kept = activations.Sum(recent => recent.Find(call)?.Outcome.Length ?? 0);
        Assert.InRange(kept, Extensions.ReceiptCache.MaxBytes / 4, cache.Bytes);
        Assert.InRange(cache.Bytes, kept, Extensions.ReceiptCache.MaxBytes);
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
    public async Task A_named_call_runs_once_for_each_grain_whoever_repeats_it()
    {
        IWalletGrain wallet = cluster.NewWallet(), other = cluster.NewWallet();
        var fromSilo = ((IGrainFactory)cluster.Silo.GetService(typeof(IGrainFactory))!).GetGrain<IWalletGrain>(wallet.GetGrainId());
        const string Name = "order 7/é";
        Assert.Equal<int[]>([5, 5, 5, 2], await Task.WhenAll(AtomicCall.Named(Name, () => wallet.Add(5)),
            AtomicCall.Named(Name, () => fromSilo.Add(5)), AtomicCall.Named(Name, () => wallet.Add(5)),
            AtomicCall.Named(Name, () => other.Add(2))));
        await Assert.ThrowsAsync<ArgumentException>(() => AtomicCall.Named(Name, () => wallet.Add(6)));
        await Assert.ThrowsAsync<ArgumentException>(() => AtomicCall.Named(Name, () => wallet.Repeat(5)));
        Assert.True(await wallet.View() is { Cash: 5, Runs: 1 });
        Assert.InRange(Assert.Single(await cluster.ReadReceiptsAsync(wallet)).TimeLeft!.Value.TotalHours, 23, 24);
    }

    [Fact]
    public async Task A_named_call_keeps_its_exception()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a", () => wallet.Add(-1)));
        await wallet.Add(5);
        var again = await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a", () => wallet.Add(-1)));
        Assert.Equal(("Not enough money.", 5), (again.Message, (await wallet.View()).Cash));
    }

    [Fact]
    public async Task An_exception_that_Orleans_cannot_serialize_is_stored_as_its_text()
    {
        int runs = 0;
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a",
            () => cluster.NewWallet().DoAsync((Action<WalletGrain>)(_ => throw new Newtonsoft.Json.JsonException($"run {++runs}")))));
        Assert.Matches("JsonException.*run 1", failure.Message);
    }

    [Fact]
    public void Only_an_atomic_call_can_have_a_name() =>
        Assert.Throws<InvalidOperationException>(() => { _ = AtomicCall.Named("a", () => cluster.NewWallet().View()); });

    [Fact]
    public async Task A_nested_call_that_is_named_after_its_parent_runs_once()
    {
        IWalletGrain parent = cluster.NewWallet(), named = cluster.NewWallet(inSilo: true), unnamed = cluster.NewWallet(inSilo: true);
        cluster.LoseNextReply(parent);
        await parent.DoAsync(_ => Task.WhenAll(AtomicCall.Named(AtomicCall.Id!, () => named.Add(1)), unnamed.Add(1)));
        Assert.Equal((1, 2), ((await named.View()).Cash, (await unnamed.View()).Cash));
        Assert.Null(AtomicCall.Id);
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
