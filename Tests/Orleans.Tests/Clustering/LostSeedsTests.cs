using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class LostSeedsTests
{
    [Fact]
    public async Task The_last_seed_continues_in_a_new_epoch_with_its_keys_and_grains_and_remembers_the_epoch()
    {
        await using var silos = new ApplicationSilos();
        int[] ports = ReservedPorts.Next(3);
        await using (var lost = new TestSeeds())
        {
            Task others = Task.WhenAll(ports[1..].Select(port =>
                TestSeeds.StartAsync(lost.Create($"{port}", port, ports, "orleans-raft"))));
            IHost before = await StartAsync(ports, epoch: null);
            await others;
            await before.Get<IKeyValueStore>().PutAsync("key", "kept");
            // This registers the grain on a silo that the new epoch's membership table will never list.
            await before.Draft().GetSilo();
            await silos.StopAsync(before, isOrderly: false);
        }

        foreach (int? epoch in new int?[] { 1, null })
        {
            IHost after = await StartAsync(ports[..1], epoch);
            Assert.Equal("kept", await after.Get<IKeyValueStore>().GetTextAsync("key"));
            Assert.Equal("a", await after.Draft().GetSilo());
            Assert.True(after.Get<IClusterMembershipService>().CurrentSnapshot.Version.Value > 1_000_000);
            await silos.StopAsync(after);
        }

        Task<IHost> StartAsync(int[] seeds, int? epoch) => silos.StartAsync("a", options =>
        {
            (options.Name, options.Nodes, options.SeedEpoch) = ("a", "a", epoch);
            (options.Seeds, options.SeedPort) = (ReservedPorts.AsSeeds(seeds), seeds[0]);
        });
    }

    [Fact]
    public async Task A_survivor_without_a_majority_of_the_store_opens_its_gateway_for_recovery()
    {
        await using var silos = new ApplicationSilos();
        int[] ports = ReservedPorts.Next(2);
        IHost[] both = await Task.WhenAll(silos.StartAsync("a", ports[0], ports), silos.StartAsync("b", ports[1], ports));
        await Task.WhenAll(both.Select(host => silos.StopAsync(host, isOrderly: false)));

        IHost survivor = await silos.StartAsync("a", options =>
            (options.SeedPort, options.SeedEpoch, options.Recovering) = (ports[0], 1, true));
        await silos.ConnectAsync(ports[0]);
        Assert.NotNull(survivor.Get<OrleansRaftHealth>().WhyNotReady);
    }

    [Fact]
    public async Task An_empty_seed_in_a_later_epoch_forms_no_second_store()
    {
        await using var silos = new ApplicationSilos();
        Exception refusal = await Assert.ThrowsAsync<FormationException>(
            () => silos.StartAsync("a", options => options.SeedEpoch = 1));
        Assert.Contains("holds no store", refusal.Message);
    }
}
