using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;
using Orleans.Runtime;
using Orleans.TestingHost;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Three silos and a client in one process. Each silo has real storage in a temporary directory.</summary>
public sealed class RaftTestCluster : IAsyncLifetime
{
    /// <summary>How long to wait for something that must happen, even on a very slow machine.</summary>
    public static readonly TimeSpan Deadline = Processes.Wait.Deadline;

    /// <summary>Options for calls that must succeed.</summary>
    internal static readonly KvClientOptions Patient = new() { Timeout = TimeSpan.FromMinutes(1) };

    private static readonly TimeSpan StopDeadline = Deadline;

    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-").FullName;
    private readonly ConcurrentDictionary<NodeName, InProcessSiloHandle> _restarted = [];
    private readonly ConcurrentDictionary<NodeName, bool> _killed = [];
    private InProcessTestCluster? _cluster;

    /// <summary>The names that the test host gives to the silos.</summary>
    public static IReadOnlyList<NodeName> Names { get; } = [new("Silo_0"), new("Silo_1"), new("Silo_2")];

    /// <summary>How many silos there are. With more than <see cref="Names"/>, not every silo has a replica of each
    /// group.</summary>
    internal int Silos { get; init; } = Names.Count;

    /// <summary>Changes the options of the store on every silo.</summary>
    internal Action<OrleansRaftOptions>? Configure { get; init; }

    /// <summary>Changes the configuration of every silo.</summary>
    internal Action<ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Changes the configuration of the client, after the client library was added.</summary>
    internal Action<IClientBuilder>? ConfigureClient { get; init; }

    /// <summary>Opens the directory of a node.</summary>
    internal IDisk OpenDisk(NodeName node) => new LocalDisk(Path.Combine(_directory, node.Value));

    public IKeyValueStore Store => Client.ServiceProvider.GetRequiredService<IKeyValueStore>();

    public IClusterAdministration Administration => Client.ServiceProvider.GetRequiredService<IClusterAdministration>();

    public IClusterClient Client => Cluster.Client;

    private InProcessTestCluster Cluster => _cluster
        ?? throw new InvalidOperationException("The cluster is not started.");

    internal NodeName[] SiloNames => [.. Enumerable.Range(0, Silos).Select(i => new NodeName($"Silo_{i}"))];

    public async Task InitializeAsync()
    {
        var builder = new InProcessTestClusterBuilder((short)Silos);
        builder.Options.AssumeHomogenousSilosForTesting = false;
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) =>
        {
            silo.AddOrleansRaft(raft =>
            {
                raft.Nodes = SiloNames;
                raft.LogSegmentBytes = 4 << 20;
                raft.OpenStorage = (name, context) => NodeStorage.OpenOwnedAsync(OpenDisk(name), context);
                Configure?.Invoke(raft);
            });
            silo.Services.AddHostedService<DirectoryStopper>();
            silo.Configure<GrainDirectoryOptions>(cache => cache.CacheSize = 10_000);
            ConfigureSilo?.Invoke(silo);
        });
        builder.ConfigureClient(client =>
        {
            client.AddOrleansRaftClient(options => options.Client = Patient);
            client.Configure<GatewayOptions>(gateways =>
                gateways.GatewayListRefreshPeriod = TimeSpan.FromMilliseconds(500));
            ConfigureClient?.Invoke(client);
        });
        _cluster = builder.Build();
        await _cluster.DeployAsync();
        foreach (NodeName name in SiloNames) await NodesOf(name).Serving.WaitAsync(Deadline);
    }

    public async Task DisposeAsync()
    {
        // If a silo cannot stop, only this test fails, and the others continue.
        await Cluster.StopAllSilosAsync().WaitAsync(StopDeadline);
        // Orleans' test cluster does not keep track of silos that were started again.
        foreach (InProcessSiloHandle silo in _restarted.Values.Where(silo => silo.IsActive))
            await Cluster.StopSiloAsync(silo).WaitAsync(StopDeadline);
        await Cluster.DisposeAsync().AsTask().WaitAsync(StopDeadline);
        Directory.Delete(_directory, recursive: true);
    }

    internal IServiceProvider ServicesOf(NodeName silo) => HandleOf(silo).SiloHost.Services;

    /// <summary>The nodes that a silo hosts.</summary>
    internal SiloNodes NodesOf(NodeName silo) => ServicesOf(silo).GetRequiredService<SiloNodes>();

    /// <summary>The node that has the name of a silo.</summary>
    internal SiloNode NodeOf(NodeName silo) => NodesOf(silo).Find(silo)!;

    internal Router RouterOf(NodeName silo) => ServicesOf(silo).GetRequiredService<Router>();

    internal IGrainFactory GrainsOf(NodeName silo) => ServicesOf(silo).GetRequiredService<IGrainFactory>();

    /// <summary>Calls a silo's IKvGrain directly, without the checks that a client makes before it sends.</summary>
    internal IKvGrain KvGrainOn(NodeName silo) => ActivatorUtilities.CreateInstance<KvGrain>(ServicesOf(silo));

    internal SiloAddress AddressOf(NodeName silo) => HandleOf(silo).SiloAddress;

    /// <summary>The incarnations of a silo's replicas. They grow with every activation.</summary>
    internal ulong[] IncarnationsOf(NodeName silo) => [.. NodeOf(silo).Store!.Replicas.Select(r => r.Incarnation)];

    /// <summary>Ends a silo at once, so that its store crashes.</summary>
    public Task KillAsync(NodeName silo)
    {
        _killed[silo] = true;
        return Cluster.KillSiloAsync(HandleOf(silo));
    }

    /// <summary>Makes a running silo declare a killed one dead, instead of waiting until probes fail.</summary>
    internal Task DeclareDeadAsync(SiloAddress dead) => ServicesOf(SiloNames.First(silo => !_killed.ContainsKey(silo)))
        .GetRequiredService<IClusterMembershipService>().TryKill(dead);

    /// <summary>Starts a killed silo again and waits until it serves.</summary>
    public async Task StartAsync(NodeName silo)
    {
        InProcessSiloHandle handle = await InProcessTestCluster.StartSiloAsync(Cluster, IndexOf(silo), Cluster.Options);
        _restarted[silo] = handle;
        _killed.TryRemove(silo, out _);
        await NodesOf(silo).Serving.WaitAsync(Deadline);
    }

    /// <summary>Starts every killed silo again and waits until they serve.</summary>
    public Task StartKilledAsync() => Task.WhenAll(SiloNames.Where(_killed.ContainsKey).Select(StartAsync));

    /// <summary>Whether three nodes answer, and each has a replica of every group that leads or follows.</summary>
    public static bool AreAllLive(ClusterStatus status) => status.Nodes.Count(node => node.IsUp) == Names.Count
        && status.Groups.All(group => group.Leader is not null && status.Replicas.Count(replica =>
            replica.Group == group.Group && replica.Role is "leader" or "follower") == Names.Count);

    /// <summary>Waits for a condition.</summary>
    /// <returns>How long the condition took.</returns>
    public static async Task<TimeSpan> WaitAsync(string what, Func<Task<bool>> condition)
    {
        long start = Stopwatch.GetTimestamp();
        await Processes.Wait.UntilAsync(what, condition);
        return Stopwatch.GetElapsedTime(start);
    }

    public static Task<TimeSpan> WaitAsync(string what, Func<bool> condition) =>
        WaitAsync(what, () => Task.FromResult(condition()));

    /// <summary>Waits if there is none: on a slow machine, an election can begin at any time.</summary>
    public async Task<NodeName> LeaderOfFirstGroupAsync()
    {
        NodeName? leader = null;
        await WaitAsync("the first group has a leader",
            async () => (leader = (await Administration.GetStatusAsync()).Groups[0].Leader) is not null);
        return leader!.Value;
    }

    private InProcessSiloHandle HandleOf(NodeName silo) => _restarted.GetValueOrDefault(silo)
        ?? Cluster.Silos.First(s => s.Name == silo.Value);

    private int IndexOf(NodeName silo) => Array.IndexOf(SiloNames, silo);
}
