using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Storage;
using Orleans.Storage;

namespace Orleans.Raft.Bench;

/// <summary>One of three silos that have our providers and Orleans' ADO.NET ones, with the binary serializer.</summary>
internal sealed record ApplicationSilo(
    int Number, int SiloPort, int GatewayPort, int PrimaryPort, string Data, string Database, bool HasStreams)
{
    public const string StepName = "application-silo";
    public const string RaftStorage = "Orleans.Raft";
    public const string MovingStorage = "moving";

    /// <summary>Fills the table that <see cref="MovingStorage"/> moves in from.</summary>
    public const string AdoNetStorage = "ado.net";
    public const int Count = ApplicationProcesses.Count;

    /// <summary>The ADO.NET stream providers by name. The fastest one is measured.</summary>
    public static IReadOnlyDictionary<string, (int Connections, int Queues)> AdoNetStreams { get; } =
        new (int Connections, int Queues)[] { (8, 3), (24, 3), (24, 8) }
            .ToDictionary(setting => $"ADO.NET, {setting.Queues} queues, {setting.Connections} connections a silo");

    public bool HasIndex { get; init; }

    public bool HasFeed { get; init; }

    /// <summary>Runs the silo until its standard input ends, which it does when the parent process dies.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        IHost host = new HostBuilder().UseOrleans(Configure).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationProcesses.Ready);
        await Task.Factory.StartNew(Console.In.ReadToEnd, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
    }

    public static string Tune(string connection, string pool) =>
        $"{connection};Pooling=true;Max Auto Prepare=16;No Reset On Close=true;Enlist=false;{pool}";

    private static string NameOf(int number) => $"silo-{number}";

    private void Configure(ISiloBuilder silo)
    {
        silo.UseLocalhostClustering(SiloPort, GatewayPort, new IPEndPoint(IPAddress.Loopback, PrimaryPort));
        silo.Configure<SiloOptions>(options => options.SiloName = NameOf(Number));
        silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
        silo.Services.AddSingleton<PlacementStrategy, HashBasedPlacement>();
        silo.AddOrleansRaft(raft =>
        {
            raft.Nodes = [.. Enumerable.Range(0, Count).Select(number => new NodeName(NameOf(number)))];
            raft.OpenStorage = (node, context) =>
                NodeStorage.OpenOwnedAsync(new LocalDisk(Path.Combine(Data, node.Value)), context);
            // The first writes wait until the store has formed.
            raft.Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(25) };
        });
        silo.AddOrleansRaftGrainStorage(RaftStorage);
        if (HasStreams) AddStreams(silo);
        if (HasFeed)
            silo.AddOrleansRaftGrainStorage("PubSubStore").AddOrleansRaftStreams("feed").AddStateFeed<FedState>("feed");
        if (!HasIndex) return;
        silo.AddStateIndex<IndexedState>("number", state => state.Number, unique: true)
            .AddAdoNetGrainStorage(AdoNetStorage, Connect).AddAdoNetGrainStorage(MovingStorage, Connect)
            .MoveIntoOrleansRaft(MovingStorage);

        void Connect(AdoNetGrainStorageOptions options) => (options.Invariant, options.ConnectionString) =
            ("Npgsql", Tune(Database, "Maximum Pool Size=8;Multiplexing=true"));
    }

    /// <summary>No provider reads its queues until it is measured, so that polling does not slow the others.</summary>
    private void AddStreams(ISiloBuilder silo)
    {
        silo.AddOrleansRaftGrainStorage("PubSubStore").AddOrleansRaftStreams(RaftStorage, configureOrleans: Hold);
        foreach ((string name, (int connections, int queues)) in AdoNetStreams)
        {
            silo.AddAdoNetStreams(name, (SiloAdoNetStreamConfigurator streams) =>
            {
                streams.ConfigureAdoNet(options => options.Configure(ado =>
                    (ado.Invariant, ado.ConnectionString) =
                        ("Npgsql", Tune(Database, $"Maximum Pool Size={connections}"))));
                streams.ConfigurePartitioning(queues);
                streams.ConfigurePullingAgent(options => options.Configure(agent =>
                    (agent.BatchContainerBatchSize, agent.GetQueueMsgsTimerPeriod) =
                        (64, TimeSpan.FromMilliseconds(20))));
                Hold(streams);
            });
        }

        static void Hold(ISiloPersistentStreamConfigurator streams) => streams.ConfigureLifecycle(
            options => options.Configure(life => life.StartupState = StreamLifecycleOptions.RunState.AgentsStopped));
    }
}
