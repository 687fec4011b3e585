using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Events, subscribers and accidents in a seeded order, on real silos, against a model.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class StreamLifeTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Every_acknowledged_event_ends_at_each_subscriber_or_in_a_dead_letter()
    {
        foreach (int seed in Enumerable.Range(Effort.Seed, Effort.Of(1, thorough: 5)))
        {
            output.WriteLine($"ORLEANS_RAFT_SEED={seed}");
            var random = new Random(seed);
            await using var life = new StreamLife(random, output);
            await life.StartAsync();
            Func<Task>[] accidents =
                [life.RestartSiloAsync, life.RestartSiloAsync, life.FillStoreAsync, life.CheckAsync];
            random.Shuffle(accidents);
            foreach (Func<Task> accident in accidents)
            {
                await life.WorkAsync(steps: Effort.Of(25, thorough: 40));
                await accident();
            }
            await life.WorkAsync(steps: 10);
            await life.CheckAsync();
            await life.RepairAsync();
            Assert.True(life.Debts > 30, $"Only {life.Debts} deliveries were checked.");
        }
    }
}
