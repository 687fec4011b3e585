using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Deploys the first and the last step of a move one silo at a time.</summary>
public sealed class RollingTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("rolling-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Silos_start_before_the_store_has_formed_and_none_starts_with_another_directory()
    {
        int step = 0;
        var builder = new InProcessTestClusterBuilder(2);
        (builder.Options.ConfigureFileLogging, builder.Options.InitializeClientOnDeploy) = (false, false);
        // The test host would add a directory of its own.
        typeof(InProcessTestClusterOptions)
            .GetProperty("UseTestClusterGrainDirectory", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(builder.Options, false);
        builder.ConfigureSilo((own, silo) =>
        {
            silo.Services.AddHostedService<DirectoryStopper>();
            if (step == 0) return;
            silo.AddOrleansRaftStore(options => (options.Name, options.Nodes, options.DataDirectory) =
                (own.SiloName, "Silo_0,Silo_1", Path.Combine(_folder.FullName, own.SiloName)));
            if (step == 5) silo.UseOrleansRaft();
        });
        await using InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();

        step = 1;
        IServiceProvider first = (await cluster.RestartSiloAsync(cluster.Silos[0]))!.ServiceProvider;
        Assert.True(first.GetRequiredService<LateFormation>().IsAwaited);
        Assert.Equal(HealthStatus.Healthy,
            (await first.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains("ready"))).Status);
        InProcessSiloHandle second = (await cluster.RestartSiloAsync(cluster.Silos.Single(silo => silo.Name == "Silo_1")))!;
        await Wait.UntilAsync(() => Task.FromResult(!first.GetRequiredService<LateFormation>().IsAwaited));
        Assert.True(first.GetRequiredService<SiloFolder>().HasStore);
        await first.GetRequiredService<IKeyValueStore>().PutAsync("formed", "yes");

        step = 5;
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.RestartSiloAsync(second));
        Assert.Contains("keeps the default grain directory in the store", $"{refusal}");
    }
}
