using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests for how long a silo may pause before the others declare it dead.</summary>
public sealed class BreakpointTests
{
    private const int MissedProbes = 10;

    [Fact]
    public async Task The_other_silos_wait_longer_for_as_long_as_a_silo_in_Development_is_a_member()
    {
        await using var silos = new ApplicationSilos();
        int seed = ReservedPorts.Next();
        IHost other =
            await silos.StartAsync("a", options => options.SeedPort = seed, silo => Cluster(silo, "Production"));
        ClusterMembershipOptions membership = other.Get<IOptionsMonitor<ClusterMembershipOptions>>().CurrentValue;
        Assert.Equal(ProbeTuning.Seeds.MaxTimeout, membership.MaxProbeTimeout);

        IHost developers = await silos.StartAsync("b",
            options => (options.Seeds, options.StoresData) = (ReservedPorts.AsSeeds(seed), false),
            silo => Cluster(silo, "Development"));
        await RaftTestCluster.WaitAsync("the other silo allows a pause of a minute",
            () => MissedProbes * membership.MaxProbeTimeout == TimeSpan.FromMinutes(1));

        await silos.StopAsync(developers);
        await RaftTestCluster.WaitAsync("it no longer does",
            () => membership.MaxProbeTimeout == ProbeTuning.Seeds.MaxTimeout);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_debugger_that_is_attached_later_allows_ten_minutes_until_it_leaves()
    {
        await using var silos = new ApplicationSilos();
        int seed = ReservedPorts.Next();
        IHost other =
            await silos.StartAsync("a", options => options.SeedPort = seed, silo => Cluster(silo, "Production"));
        IHost debugged = await silos.StartAsync("b",
            options => (options.Seeds, options.StoresData) = (ReservedPorts.AsSeeds(seed), false),
            silo => Cluster(silo, "Production"));
        ClusterMembershipOptions membership = other.Get<IOptionsMonitor<ClusterMembershipOptions>>().CurrentValue;

        debugged.Get<BreakpointAllowance>().HasDebugger = () => true;
        await RaftTestCluster.WaitAsync("the other silo allows a pause of ten minutes",
            () => MissedProbes * membership.MaxProbeTimeout == TimeSpan.FromMinutes(10));
        debugged.Get<BreakpointAllowance>().HasDebugger = () => false;
        await RaftTestCluster.WaitAsync("it no longer does",
            () => membership.MaxProbeTimeout == ProbeTuning.Seeds.MaxTimeout);
    }

    [Theory]
    [InlineData(5, null, 5, 20)]
    [InlineData(2, null, 2, 3)]
    [InlineData(null, 1, 1, 3)]
    public void An_application_may_raise_one_timeout_and_ours_follow(int? probe, int? min, int first, int max)
    {
        IServiceCollection services = new ServiceCollection().Configure<ClusterMembershipOptions>(options =>
        {
            if (probe is not null) options.ProbeTimeout = TimeSpan.FromSeconds(probe.Value);
            if (min is not null) options.MinProbeTimeout = TimeSpan.FromSeconds(min.Value);
        });
        ProbeTuning.AddTo(services, ProbeTuning.Seeds);
        using ServiceProvider provider = services.BuildServiceProvider();
        ClusterMembershipOptions tuned = provider.GetOptions<ClusterMembershipOptions>();
        Assert.Equal((TimeSpan.FromSeconds(first), TimeSpan.FromSeconds(max)),
            (tuned.ProbeTimeout, tuned.MaxProbeTimeout));
    }

    private static void Cluster(ISiloBuilder silo, string environment) => silo.UseOrleansRaftClustering()
        .Configure<ClusterMembershipOptions>(membership => membership.NumMissedProbesLimit = MissedProbes)
        .Services.AddSingleton<IHostEnvironment>(new HostingEnvironment { EnvironmentName = environment });
}
