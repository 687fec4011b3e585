using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;
using Xunit;

public sealed class CounterTests
{
    [Fact]
    public async Task The_count_survives_a_restart_of_every_silo()
    {
        await using InProcessTestCluster cluster = new InProcessTestClusterBuilder(3).BuildWithOrleansRaft();
        await cluster.DeployAsync();
        Assert.Equal(1, await cluster.Client.GetGrain<ICounter>("visits").Add());

        foreach (InProcessSiloHandle silo in cluster.Silos.ToArray()) await cluster.RestartSiloAsync(silo);

        var grains = cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainFactory>();
        Assert.Equal(1, await grains.GetGrain<ICounter>("visits").Get());
    }
}
