using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class NamedCallTests(AtomicCluster cluster)
{
    [Fact]
    public async Task A_named_call_runs_once_for_each_grain_whoever_repeats_it()
    {
        IWalletGrain wallet = cluster.NewWallet(), other = cluster.NewWallet();
        var fromSilo = ((IGrainFactory)cluster.Silo.GetService(typeof(IGrainFactory))!)
            .GetGrain<IWalletGrain>(wallet.GetGrainId());
        const string Name = "order 7/é";
        Assert.Equal<int[]>([5, 5, 5, 2], await Task.WhenAll(AtomicCall.Named(Name, () => wallet.Add(5)),
            AtomicCall.Named(Name, () => fromSilo.Add(5)), AtomicCall.Named(Name, () => wallet.Add(5)),
            AtomicCall.Named(Name, () => other.Add(2))));
        await Assert.ThrowsAsync<CallNameReusedException>(() => AtomicCall.Named(Name, () => wallet.Add(6)));
        await Assert.ThrowsAsync<CallNameReusedException>(() => AtomicCall.Named(Name, () => wallet.Repeat(5)));
        Assert.True(await wallet.View() is { Cash: 5, Runs: 1 });
        Assert.InRange(Assert.Single(await cluster.ReadReceiptsAsync(wallet)).TimeLeft!.Value.TotalHours, 23, 24);
    }

    [Fact]
    public async Task A_named_call_keeps_its_exception()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a", () => wallet.Add(-1)));
        await wallet.Add(5);
        var again =
            await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a", () => wallet.Add(-1)));
        Assert.Equal(("Not enough money.", 5), (again.Message, (await wallet.View()).Cash));
    }

    [Fact]
    public async Task An_exception_that_Orleans_cannot_serialize_is_stored_as_its_text()
    {
        int runs = 0;
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a",
            () => cluster.NewWallet()
                .DoAsync((Action<WalletGrain>)(_ => throw new Newtonsoft.Json.JsonException($"run {++runs}")))));
        Assert.Matches("JsonException.*run 1", failure.Message);
    }

    [Fact]
    public void Only_an_atomic_call_can_have_a_name() =>
        Assert.Throws<InvalidOperationException>(() =>
            { _ = AtomicCall.Named("a", () => cluster.NewWallet().View()); });

    [Fact]
    public async Task A_nested_call_that_is_named_after_its_parent_runs_once()
    {
        IWalletGrain parent = cluster.NewWallet(), named = cluster.NewWallet(inSilo: true), unnamed =
            cluster.NewWallet(inSilo: true);
        cluster.LoseNextReply(parent);
        await parent.DoAsync(_ => Task.WhenAll(AtomicCall.Named(AtomicCall.Id!, () => named.Add(1)), unnamed.Add(1)));
        Assert.Equal((1, 2), ((await named.View()).Cash, (await unnamed.View()).Cash));
        Assert.Null(AtomicCall.Id);
    }

    [Fact]
    public async Task A_call_that_comes_after_an_await_is_not_sent()
    {
        IWalletGrain wallet = cluster.NewWallet();
        var awaited = new TaskCompletionSource();
        Task late = null!;
        Assert.Throws<InvalidOperationException>(() => { _ = AtomicCall.Named("a", () => late = AddLaterAsync()); });
        awaited.SetResult();

        Assert.Contains(
            "before its first await", (await Assert.ThrowsAsync<InvalidOperationException>(() => late)).Message);
        Assert.Equal(1, await wallet.Add(1));

        async Task AddLaterAsync()
        {
            await awaited.Task;
            await wallet.Add(5);
        }
    }

    [Theory]
    [InlineData(typeof(TimeoutException))]
    [InlineData(typeof(OperationCanceledException))]
    [InlineData(typeof(SiloUnavailableException))]
    public async Task An_outage_leaves_the_name_open_and_the_first_other_outcome_closes_it(Type outage)
    {
        IWalletGrain wallet = cluster.NewWallet();
        int runs = 0;
        Guid script = WalletScripts.Add(own =>
        {
            own.Cash.State.Balance++;
            return ++runs <= 2 ? throw (Exception)Activator.CreateInstance(outage)! : Task.CompletedTask;
        });
        await Assert.ThrowsAsync(outage, CallAsync);
        // The repeat of this call gets its outage, although the name is open.
        cluster.LoseNextReply(wallet);
        await Assert.ThrowsAsync(outage, CallAsync);
        await Assert.ThrowsAsync<CallNameReusedException>(() => AtomicCall.Named("a", () => wallet.Add(1)));
        await CallAsync();
        await CallAsync();
        Assert.Equal((3, 1), (runs, (await cluster.ReadStoredAsync(wallet)).Cash));

        Task CallAsync() => AtomicCall.Named("a", () => wallet.Run(script).AsTask());
    }

    [Fact]
    public async Task A_receipt_of_the_previous_release_answers_its_repeat()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.Add(1);
        var receipt = new CallReceipt(FormerFingerprint.Of("Add", [5], cluster.Silo),
            cluster.Silo.GetRequiredService<Serializer<Response>>().SerializeToArray(Response.FromResult(77)));
        await new WritePlan().Put(ProviderKeys.Encode($"{cluster.PathOf(wallet)}/named/a"), receipt.Encode(),
            Reason.Receipt, TimeSpan.FromHours(1), CallReceipt.Family)
                .CommitAsync(cluster.Store.ForProviders(), default);

        Assert.Equal(77, await AtomicCall.Named("a", () => wallet.Add(5)));
        var reused =
            await Assert.ThrowsAsync<CallNameReusedException>(() => AtomicCall.Named("a", () => wallet.Add(6)));
        Assert.Contains("That call stands", reused.Message);
    }

    /// <summary>
    /// This reads the row as 0.8.0 does: two runs of bytes, and the second one with Orleans' serializer.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_previous_release_can_read_the_receipt_of_a_named_call(bool hasResult)
    {
        IWalletGrain wallet = cluster.NewWallet();
        Guid script = WalletScripts.Add(_ => Task.CompletedTask);
        await AtomicCall.Named("a", () => hasResult ? wallet.Add(5) : wallet.Run(script).AsTask());

        VersionedValue row = Assert.Single(await cluster.ReadReceiptsAsync(wallet));
        (byte[] fingerprint, byte[] outcome) =
            RowFormat.Read(default, row.Value, reader => (reader.ReadRun(), reader.ReadRun()));
        Assert.Equal(
            FormerFingerprint.Of(hasResult ? "Add" : "Run", [hasResult ? 5 : script], cluster.Silo), fingerprint);
        Assert.Equal(hasResult
            ? 5 : null, cluster.Silo.GetRequiredService<Serializer<Response>>().Deserialize(outcome)!.Result);
    }
}
