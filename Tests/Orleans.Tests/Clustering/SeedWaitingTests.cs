using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what a silo says while its start waits for the seeds.</summary>
public sealed class SeedWaitingTests
{
    [Fact]
    public async Task A_silo_warns_only_if_another_seed_does_not_answer()
    {
        await using var seeds = new TestSeeds();
        int[] ports = ReservedPorts.Next(3);
        using var log = new LoggedLines();
        SeedGroup lone = seeds.Create("a", ports[0], [ports[0]], logger: log);
        lone.LogWaiting();
        await TestSeeds.StartAsync(lone);
        lone.LogWaiting();
        Assert.Empty(log.With("waits for the seeds"));

        seeds.Create("b", ports[1], ports[1..], logger: log).LogWaiting();
        Assert.Single(log.With("waits for the seeds", $"{ports[2]}", $"a seed on port {ports[1]},"));
    }

    [Fact]
    public async Task A_silo_names_its_port_if_the_list_of_seeds_lacks_it()
    {
        await using var seeds = new TestSeeds();
        int[] ports = ReservedPorts.Next(2);
        using var log = new LoggedLines();

        seeds.Create("a", ports[0], [ports[1]], logger: log).LogWaiting();

        Assert.Single(log.With($"listens on port {ports[0]} and Seeds does not list that port"));
    }
}
