using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Atomic calls whose answers take long.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class QueuedCallTests(AtomicCluster cluster)
{
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<IGrainContext> _running =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Orleans declares a grain stuck only while a message waits behind its running one.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_call_that_runs_or_waits_in_a_live_grain_is_not_repeated(bool inSilo)
    {
        IWalletGrain wallet = cluster.NewWallet(inSilo);
        Task slow = wallet.DoAsync(WaitAtGateAsync);
        IGrainContext grain = await _running.Task;
        Task<int>[] queued = [wallet.Add(-1), wallet.Add(0), AtomicCall.Named("a", () => wallet.Add(0))];
        await Wait.UntilAsync(() =>
            cluster.Inquiries.GetValueOrDefault(grain.GrainId) >= 3 && CountAttempts(grain) >= 4);
        Assert.Equal(4, CountAttempts(grain));

        _gate.SetResult();
        await Assert.ThrowsAsync<InvalidOperationException>(() => queued[0]);
        await Task.WhenAll(slow, queued[1], queued[2]);
        Assert.Equal(3, (await wallet.View()).Runs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_repeat_only_a_stored_outcome_of_the_first_attempt_settles_the_call(bool isStored)
    {
        IWalletGrain wallet = cluster.NewWallet();
        await wallet.View();
        cluster.Forgetful.Add(wallet.GetGrainId());
        var repeatMayRun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.NextCall[wallet.GetGrainId()] = async first =>
        {
            _running.SetResult(first.TargetContext);
            await _gate.Task;
            // The first attempt's outcome is not stored if it changes nothing. The repeat then has another one.
            if (!isStored) first.Request.SetArgument(0, 0);
            await first.Invoke();
            cluster.NextCall[wallet.GetGrainId()] = async repeat =>
            {
                if (isStored) await repeatMayRun.Task;
                await repeat.Invoke();
            };
        };
        Task<int> call = wallet.Add(5);
        IGrainContext grain = await _running.Task;
        await Wait.UntilAsync(() => CountAttempts(grain) > 1);
        _gate.SetResult();

        int reply = await call;
        repeatMayRun.SetResult();
        Assert.Equal(reply, (await wallet.View()).Cash);
        if (isStored) Assert.Equal(5, reply);
    }

    private static int CountAttempts(IGrainContext grain) => new ActivationQueues().ListAttempts(grain).Count();

    private Task WaitAtGateAsync(WalletGrain own)
    {
        _running.SetResult(own.GrainContext);
        return _gate.Task;
    }
}
