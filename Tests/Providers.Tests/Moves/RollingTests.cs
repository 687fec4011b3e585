using System.Collections.Immutable;
using System.Net;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Deploys the first and the last step of a move one silo at a time.</summary>
public sealed class RollingTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("rolling-");
    private int _step;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Silos_start_before_the_store_has_formed_and_none_starts_with_another_directory()
    {
        await using InProcessTestCluster cluster = Build(nodes: "Silo_0,Silo_1");
        await cluster.DeployAsync();

        IServiceProvider first = await DeployAsync(cluster, "Silo_0", step: 1);
        Assert.True(first.GetRequiredService<OrleansRaftHealth>().AwaitsStore);
        Assert.Equal(HealthStatus.Healthy,
            (await first.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains("ready"))).Status);
        await DeployAsync(cluster, "Silo_1", step: 1);
        await Wait.UntilAsync(() => Task.FromResult(!first.GetRequiredService<OrleansRaftHealth>().AwaitsStore));
        Assert.True(first.GetRequiredService<SiloFolder>().HasStore);
        await first.GetRequiredService<IKeyValueStore>().PutAsync("formed", "yes");

        await AssertAnotherDirectoryIsRefusedAsync(cluster, "Silo_1");
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_without_the_store_delays_no_formation_unless_it_is_a_node_and_has_another_directory()
    {
        await using InProcessTestCluster cluster = Build(nodes: "Silo_0");
        await cluster.DeployAsync();

        IServiceProvider first = await DeployAsync(cluster, "Silo_0", step: 1);
        Assert.False(first.GetRequiredService<OrleansRaftHealth>().AwaitsStore);
        Assert.True(first.GetRequiredService<SiloFolder>().HasStore);

        await AssertAnotherDirectoryIsRefusedAsync(cluster, "Silo_0");
    }

    [Theory]
    [InlineData(false, null, true)]
    [InlineData(true, null, true)]
    [InlineData(true, StoreManifest.Other, false)]
    [InlineData(true, StoreManifest.Own, false)]
    public void A_silo_has_the_store_only_if_its_manifest_names_a_directory(
        bool hasPackage, string? directory, bool lacksStore) =>
        Assert.Equal(lacksStore, StoreManifest.LacksStore(ManifestOf(directory, hasPackage)));

    [Theory, InlineData(StoreManifest.Own, false), InlineData(StoreManifest.Other, true), InlineData(null, true)]
    public async Task A_silo_that_answers_only_after_the_start_is_still_checked(string? directory, bool isRefused)
    {
        SiloAddress late = SiloAddress.New(IPAddress.Loopback, 1, 1);
        var none = ImmutableDictionary<SiloAddress, GrainManifest>.Empty;
        ClusterManifest[] updates = [new(new(1, 0), none), new(new(1, 1), none.Add(late, ManifestOf(directory)))];

        Exception? refusal = await DirectoryCheck.FindLateRefusalAsync(
            ManifestOf(StoreManifest.Own), updates.ToAsyncEnumerable(), [late], CancellationToken.None);

        Assert.Equal(isRefused, refusal is not null);
    }

    private static GrainManifest ManifestOf(string? directory, bool hasPackage = true)
    {
        var properties = new Dictionary<string, string?>
        {
            [WellKnownGrainTypeProperties.FullTypeName] = hasPackage ? typeof(KvGrain).FullName : "Application.KvGrain",
            ["orleans-raft-directory"] = directory,
        }.Where(one => one.Value is not null).ToImmutableDictionary(one => one.Key, one => one.Value!, StringComparer.Ordinal);
        return new GrainManifest(
            ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(GrainType.Create("kv"), new(properties)), []);
    }

    private async Task AssertAnotherDirectoryIsRefusedAsync(InProcessTestCluster cluster, string name)
    {
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => DeployAsync(cluster, name, step: 5));
        Assert.Contains("keeps the default grain directory in the store", $"{refusal}");
        // The test host leaves the refused silo's connections open. An orderly stop would wait 30 s for its answers.
        await cluster.KillSiloAsync(cluster.Silos.Single());
    }

    private async Task<IServiceProvider> DeployAsync(InProcessTestCluster cluster, string name, int step)
    {
        _step = step;
        return (await cluster.RestartSiloAsync(cluster.Silos.Single(silo => silo.Name == name)))!.ServiceProvider;
    }

    private InProcessTestCluster Build(string nodes)
    {
        var builder = new InProcessTestClusterBuilder(2);
        (builder.Options.ConfigureFileLogging, builder.Options.InitializeClientOnDeploy) = (false, false);
        // The test host would add a directory of its own.
        typeof(InProcessTestClusterOptions)
            .GetProperty("UseTestClusterGrainDirectory", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(builder.Options, false);
        builder.ConfigureSilo((own, silo) =>
        {
            // A silo waits for another's manifest as long as for a probe.
            silo.Services.AddHostedService<DirectoryStopper>().PostConfigure<ClusterMembershipOptions>(
                membership => membership.ProbeTimeout = membership.MaxProbeTimeout = Wait.Deadline);
            if (_step == 0) return;
            silo.AddOrleansRaftStore(options => (options.Name, options.Nodes, options.DataDirectory) =
                (own.SiloName, nodes, Path.Combine(_folder.FullName, own.SiloName)));
            silo.Services.PostConfigure<OrleansRaftOptions>(store => store.Client = new() { Timeout = Wait.Deadline });
            if (_step == 5) silo.UseOrleansRaft();
        });
        return builder.Build();
    }
}
