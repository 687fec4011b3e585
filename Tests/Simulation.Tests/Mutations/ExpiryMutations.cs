using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>A silo whose clock is an hour ahead sweeps a state that has 30 seconds to live.</summary>
public sealed class ExpiryMutations
{
    private static readonly StateAddress s_cart = new(new("app", "Default", "cart", "s"), "7");

    [Theory]
    [InlineData(30, false)]
    [InlineData(50, false)]
    [InlineData(30, true)]
    public void Detects_a_state_that_expires_by_a_wrong_clock(int ruleSeconds, bool lacksTimer) => Mutation.IsFound(
        FaultPoint.ExpiryTrustsWallClock, "is gone after", faults =>
        {
            var cluster = StoreCluster.Start(new StoreClusterOptions());
            var runtime =
                new ProviderRuntime(cluster.Time, cluster.Scheduler, new Random(1).NextInt64) { Faults = faults };
            KvClient client = cluster.CreateClient();
            var rows = new StateRows(client, s_cart.Kind.Service, () => Task.FromResult(true), new(client, runtime));
            var rule = new ExpiryRule(_ => TimeSpan.FromSeconds(ruleSeconds), ReadsState: false);
            var expiry = new StateExpiry(rows, new FixedRule(rule));
            StateFacts facts = StateFacts.None with { MayExpire = true, TimeToLive = TimeSpan.FromSeconds(30) };
            cluster.Run(() => rows.Layout.RequireMovedAsync(default));
            cluster.Run(() => rows.ChangeAsync(s_cart, default, new StateChange("cart"u8.ToArray(), facts), default));
            if (lacksTimer)
            {
                // That is how a silo of 0.7.0 writes a state.
                cluster.Run(() => client.DeleteAsync(ExpiryTimer.KeyOf(s_cart), ExpiryTimer.Family));
                cluster.Run(() => new DeadlineSurvey(rows).VisitAsync(s_cart.Kind.Prefix, rule, false, default));
            }

            int seconds = 0;
            for (; seconds < 90 && cluster.Run(() => rows.ReadAsync(s_cart, default)) is not null; seconds++)
            {
                cluster.RunFor(TimeSpan.FromSeconds(1));
                cluster.Run(() => expiry.SweepAsync(runtime.Now.AddHours(1), default));
            }

            Assert.True(Math.Abs(seconds - ruleSeconds) <= 3, $"the state is gone after {seconds} s");
        });

    private sealed class FixedRule(ExpiryRule rule) : IExpiryRules
    {
        public ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token) => new(rule);

        public Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token) => Task.FromResult(true);
    }
}
