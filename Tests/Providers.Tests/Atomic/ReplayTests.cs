using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class ReplayTests(AtomicCluster cluster)
{
    [Theory, InlineData(false), InlineData(true)]
    public async Task Only_the_outcome_of_an_earlier_call_is_a_replay(bool inSilo)
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo);
        NamedCall first = new("a"), second = new("a"), other = new("a");
        // The call's own repeat finds the stored reply too.
        cluster.LoseNextReply(wallet);
        Assert.Equal(5, await AtomicCall.Named(first, () => wallet.Add(5)));
        Assert.Equal(5, await AtomicCall.Named(second, () => wallet.Add(5)));
        await Assert.ThrowsAsync<CallNameReusedException>(() => AtomicCall.Named(other, () => wallet.Add(6)));
        Assert.Equal((false, true, false), (first.IsReplay, second.IsReplay, other.IsReplay));

        var refused = new NamedCall("b");
        foreach (bool isReplay in (bool[])[false, true])
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named(refused, () => wallet.Add(-9)));
            Assert.Equal(isReplay, refused.IsReplay);
        }
        Assert.Equal(5, await AtomicCall.Named("a", () => wallet.Add(5)));
        Assert.Equal(2, (await wallet.View()).Runs);
    }

    [Theory, InlineData(7 * 86_400, 6 * 86_400, 7 * 86_400), InlineData(1, 60, 3600)]
    public async Task A_name_is_kept_for_its_lifetime_and_at_least_while_attempts_may_arrive(
        int seconds, int least, int most)
    {
        IWalletGrain wallet = cluster.NewWallet();
        await AtomicCall.Named(new NamedCall("a") { Lifetime = TimeSpan.FromSeconds(seconds) }, () => wallet.Add(1));
        VersionedValue receipt = Assert.Single(await cluster.ReadReceiptsAsync(wallet));
        Assert.InRange(receipt.TimeLeft!.Value.TotalSeconds, least, most);
    }
}
