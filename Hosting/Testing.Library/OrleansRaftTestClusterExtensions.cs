using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Server;
using Orleans.Raft.TestingHost;

namespace Orleans.TestingHost;

/// <summary>Builds Orleans' test clusters with the store and its providers.</summary>
public static class OrleansRaftTestClusterExtensions
{
    /// <summary>
    /// Takes the place of <c>Build</c>. Each silo gets <c>UseOrleansRaft()</c> and a temporary directory, and the client
    /// gets <c>IKeyValueStore</c>. A silo that is stopped or killed finds its data when it is restarted. Disposing of the
    /// cluster deletes all data.
    /// </summary>
    /// <remarks>The cluster keeps Orleans' test clustering, even if a silo's configuration asks for seeds.</remarks>
    public static InProcessTestCluster BuildWithOrleansRaft(this InProcessTestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        InProcessTestClusterOptions options = builder.Options;
        var resources = new TestResources(builder.PortAllocator);
        // The first silos start at the same moment, so they must be told that they form the store together.
        string[] founders = [.. Enumerable.Range(0, Math.Max(1, (int)options.InitialSilosCount)).Select(n => $"Silo_{n}")];
        options.SiloHostConfigurationDelegates.Insert(0, (_, host) => host.Services.AddSingleton<WithoutSeeds>());
        builder.ConfigureSilo((own, silo) => silo.AddTestStore(resources.Root, own.SiloName, founders));
        builder.ConfigureClient(client => client.AddMissingStoreClient());
        return new InProcessTestCluster(options, resources);
    }

    /// <inheritdoc cref="BuildWithOrleansRaft(InProcessTestClusterBuilder)"/>
    /// <remarks>
    /// The cluster keeps Orleans' test clustering, even if a silo's configuration asks for seeds. With
    /// <see cref="TestClusterOptions.UseTestClusterMembership"/> off, the first silos are seeds on free ports instead.
    /// </remarks>
    public static TestCluster BuildWithOrleansRaft(this TestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var resources = new TestResources(builder.PortAllocator);
        builder.PortAllocator = resources;
        // Like this one, the application's own callbacks may change the options during the build.
        return builder.ConfigureBuilder(() => TestClusterConfigurator.AddTo(builder, resources)).Build();
    }
}
