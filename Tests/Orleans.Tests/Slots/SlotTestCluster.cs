using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;
using Orleans.Raft.Storage.PostgreSql;
using Orleans.Raft.Testing;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Silos that share slots. The slots' storage and the registry outlive every silo.</summary>
internal sealed class SlotTestCluster : IAsyncDisposable
{
    public static readonly NodeName[] Slots = [new("slot-1"), new("slot-2"), new("slot-3")];

    private readonly Func<NodeName, ISlotDatabase>? _connect;

    private SlotTestCluster(int silos, bool inDirectories, Func<NodeName, ISlotDatabase>? connect,
        Action<ISiloBuilder>? configure)
    {
        Databases = Slots.Select((slot, i) => (slot, i)).ToDictionary(pair => pair.slot,
            pair => new SimulatedDatabase(pair.i + 1) { Description = $"the database of {pair.slot}" });
        if (!inDirectories) _connect = connect ?? (slot => Databases[slot].Connect());
        Silos = new RaftTestCluster
        {
            Silos = silos,
            Configure = raft =>
            {
                raft.Nodes = [];
                raft.Slots = [.. Databases.Keys.Select(slot => new SlotOptions(slot, $"db-{slot}"))];
                raft.OpenStorage = OpenAsync;
            },
            ConfigureSilo = silo =>
            {
                Registry.AddTo(silo);
                configure?.Invoke(silo);
                // The test decides which silos are dead, because on a slow machine every silo hangs now and then.
                silo.Configure<ClusterMembershipOptions>(membership =>
                    membership.ProbeTimeout = membership.MaxProbeTimeout = RaftTestCluster.Deadline);
            },
        };
    }

    public RaftTestCluster Silos { get; }

    public SharedGrainStorage Registry { get; } = new();

    /// <summary>Slots can be opened once this task completes.</summary>
    public Task OpeningGate { get; set; } = Task.CompletedTask;

    /// <summary>The simulated database of each slot, unless the slots are stored elsewhere. A silo that starts is
    /// configured with slots of these names.</summary>
    public Dictionary<NodeName, SimulatedDatabase> Databases { get; }

    /// <param name="inDirectories">Whether the slots are directories instead of databases. Only one silo at a time can
    /// lock a directory.</param>
    /// <param name="connect">Connects to a slot's database; null to use a simulated one.</param>
    public static async Task<SlotTestCluster> StartAsync(int silos, bool inDirectories = false,
        Func<NodeName, ISlotDatabase>? connect = null, Action<ISiloBuilder>? configure = null)
    {
        var cluster = new SlotTestCluster(silos, inDirectories, connect, configure);
        try
        {
            await cluster.Silos.InitializeAsync();
            // The first silo to start may have taken all slots.
            await cluster.SettleAsync();
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
        return cluster;
    }

    public async ValueTask DisposeAsync() => await Silos.DisposeAsync();

    /// <summary>Waits until the slots are spread evenly over all silos, and all their replicas run.</summary>
    public async Task SettleAsync()
    {
        await RaftTestCluster.WaitAsync("the slots are even",
            () => Counts(Silos.SiloNames) is var counts && counts.Sum() == Slots.Length && counts[^1] - counts[0] <= 1);
        await RaftTestCluster.WaitAsync("all replicas of all slots live", AllLiveAsync);
    }

    /// <summary>Kills a silo, and makes the others declare it dead.</summary>
    public async Task KillAsync(NodeName silo)
    {
        SiloAddress address = Silos.AddressOf(silo);
        await Silos.KillAsync(silo);
        await Silos.DeclareDeadAsync(address);
    }

    /// <summary>The silos among <paramref name="silos"/> that host a slot.</summary>
    public NodeName[] HostsOf(NodeName slot, IEnumerable<NodeName> silos) =>
        [.. silos.Where(silo => Silos.NodesOf(silo).Find(slot) is not null)];

    /// <summary>How many slots each silo hosts, in ascending order.</summary>
    public int[] Counts(IEnumerable<NodeName> silos) =>
        [.. silos.Select(silo => Silos.NodesOf(silo).Hosted.Count).Order()];

    public async Task<bool> AllLiveAsync() => RaftTestCluster.AreAllLive(await Silos.Administration.GetStatusAsync());

    private async Task<INodeStorage> OpenAsync(NodeName slot, StorageContext context)
    {
        await OpeningGate;
        if (_connect is null) return await NodeStorage.OpenOwnedAsync(Silos.OpenDisk(slot), context);
        return await DatabaseStorage.OpenAsync(_connect(slot), new DatabaseStorageOptions
        {
            Scheduler = context.Scheduler,
            Time = context.Time,
            Logger = context.Logger,
        });
    }
}
