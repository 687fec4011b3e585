using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.TestingHost;

/// <summary>
/// Sets up the silos and the client of a <see cref="TestCluster"/>, after the application's configurators. Orleans
/// creates configurators from their type names, so all that this one needs travels in the configuration.
/// </summary>
internal sealed class TestClusterConfigurator : ISiloConfigurator, IClientBuilderConfigurator
{
    private const string RootKey = "OrleansRaftTesting:Root";
    private const string FirstSeedPortKey = "OrleansRaftTesting:FirstSeedPort";

    public static void AddTo(TestClusterBuilder builder, TestResources resources)
    {
        TestClusterOptions options = builder.Options;
        builder.Properties[RootKey] = resources.Root;
        builder.AddSiloBuilderConfigurator<TestClusterConfigurator>()
            .AddClientBuilderConfigurator<TestClusterConfigurator>();
        if (options.UseTestClusterMembership)
        {
            options.SiloBuilderConfiguratorTypes.Insert(0, typeof(KeepTestClustering).AssemblyQualifiedName);
            return;
        }
        (int first, _) = resources.AllocateConsecutivePortPairs(Math.Max(1, (int)options.InitialSilosCount));
        builder.Properties[FirstSeedPortKey] = first.ToString(CultureInfo.InvariantCulture);
        // A starting silo connects to the others' ports to learn whether they run.
        options.ConnectionTransport = ConnectionTransportType.TcpSocket;
    }

    public void Configure(ISiloBuilder siloBuilder)
    {
        IConfiguration configuration = siloBuilder.Configuration;
        string name = configuration["Orleans:Name"]!;
        int[] seedPorts = SeedPorts(configuration);
        // With its own clustering, Orleans waits for the first silo before it starts the others.
        string[] founders = seedPorts.Length == 0 ? ["Primary"] : [.. seedPorts.Select((_, n) => $"Secondary_{n}")];
        siloBuilder.AddTestStore(configuration[RootKey]!, name, founders);
        if (seedPorts.Length == 0 && name == "Primary")
            siloBuilder.Services.AddSingleton<IConfigurationValidator, PrimaryCheck>();
        if (seedPorts.Length == 0) return;
        siloBuilder.Services.PostConfigure<OrleansRaftSiloOptions>(options =>
        {
            options.Seeds = AsSeeds(seedPorts);
            options.SeedPort = seedPorts.ElementAtOrDefault(Array.IndexOf(founders, name));
        });
    }

    public void Configure(IConfiguration configuration, IClientBuilder clientBuilder)
    {
        IServiceCollection services = clientBuilder.AddMissingStoreClient().Services;
        ServiceDescriptor? gateways = services.FirstOrDefault(s => s.ServiceType == typeof(IGatewayListProvider));
        if (SeedPorts(configuration) is { Length: > 0 } seedPorts)
            clientBuilder.UseOrleansRaftClustering(AsSeeds(seedPorts));
        // The first list of gateways is the test cluster's, and the last registration of a service counts.
        else if (gateways is not null)
            services.Add(gateways);
    }

    private static int[] SeedPorts(IConfiguration configuration) =>
        configuration.GetValue<int?>(FirstSeedPortKey) is { } first
            ? [.. Enumerable.Range(first, Math.Max(1, configuration.GetValue<int>("InitialSilosCount")))]
            : [];

    private static string AsSeeds(int[] ports) => string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));

    /// <summary>
    /// A primary that restarts has an empty membership table, so it would wait for ever for the nodes that still run.
    /// If a silo is down, the start does not wait, and the test may be restarting them all.
    /// </summary>
    private sealed class PrimaryCheck(RunningSilo own) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            if (own.DoesAnotherNodeRun && !own.IsAnotherDown)
                throw new OrleansConfigurationException("The primary silo of this TestCluster cannot restart while the "
                    + "other silos run, because the membership table has ended with it. Set "
                    + "Options.UseTestClusterMembership to false on the builder, or use an InProcessTestCluster.");
        }
    }

    private sealed class KeepTestClustering : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.Services.AddSingleton<WithoutSeeds>();
    }
}
