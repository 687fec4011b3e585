using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class ApplicationGrowthTests
{
    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_cluster_grows_from_one_silo_to_three_replicas_and_survives_losing_the_first_silo()
    {
        await using var silos = new ApplicationSilos();
        int[] seeds = ReservedPorts.Next(3);
        IHost first = await silos.StartAsync("a", options => (options.Name, options.SeedPort) = ("a", seeds[0]));
        await first.Get<IKeyValueStore>().PutAsync("key", "from the first silo");
        await first.Draft().Type("kept");

        IHost[] others =
            await Task.WhenAll(silos.StartAsync("b", seeds[1], seeds), silos.StartAsync("c", seeds[2], seeds));
        await others[0].ReachAsync(HealthStatus.Healthy);
        await RaftTestCluster.WaitAsync("every group has three voters",
            () => first.Get<SiloNodes>().FormedStore!.Replicas.All(replica =>
                replica.Descriptor.Replicas.Count(place => place.Role == ReplicaRole.Voter) == 3));
        await silos.StopAsync(first);
        await others[0].ReachAsync(HealthStatus.Degraded);

        // The last silo has to stop while most seeds are already down.
        foreach (IHost silo in others) await silos.StopAsync(silo);
        seeds = ReservedPorts.Next(3);
        Task<IHost> connecting = silos.ConnectAsync(seeds);
        others = await Task.WhenAll(silos.StartAsync("b", seeds[1], seeds), silos.StartAsync("c", seeds[2], seeds));
        IHost client = await connecting;
        Assert.Equal("from the first silo", await client.Get<IKeyValueStore>().GetTextAsync("key"));
        Assert.Equal("kept", await client.Draft().Type(""));
        int host = await client.Draft().GetSilo() == "b" ? 0 : 1;
        await silos.StopAsync(client);
        await CheckLastWriteAsync(silos, busy: others[host], idle: others[1 - host]);
    }

    /// <summary>
    /// Stops two silos together. A grain on the busy silo writes its state after the idle silo has deactivated all its
    /// grains.
    /// </summary>
    private static async Task CheckLastWriteAsync(ApplicationSilos silos, IHost busy, IHost idle)
    {
        Task idleStop = Task.CompletedTask, idleIsDone = idle.Get<Departures>().GrainsGone;
        bool isWritten = false;
        busy.Get<DraftSaving>().Run = async write =>
        {
            idleStop = Task.Run(() => silos.StopAsync(idle));
            await idleIsDone;
            await write();
            isWritten = true;
        };
        await silos.StopAsync(busy);
        await idleStop;
        Assert.True(isWritten);
    }
}
