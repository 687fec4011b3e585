using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>What the clusters of a run share.</summary>
internal sealed class LineageWorld(int seed, FaultPoints faults, Action<string>? trace)
{
    private int _keys;

    /// <summary>Never started. It owns the scheduler and the time.</summary>
    public StoreCluster Root { get; } = new(new StoreClusterOptions { Seed = (ulong)seed, Nodes = 1 });

    public Random Random { get; } = new(seed);

    public FaultPoints Faults => faults;

    public Destination Share { get; } = new() { HasFaults = false };

    /// <summary>Whether the applications write.</summary>
    public bool IsBusy { get; set; }

    public string? Violation { get; private set; }

    public string NewKey() => $"{(char)('0' + Random.Next(70))}-{++_keys}";

    public void Note(string what) => trace?.Invoke($"{Root.Time.Now.TotalSeconds,8:F3} {what}");

    public void Require(bool holds, string violation) => Violation ??= holds ? null : violation;

    public bool OneIn(int count) => Random.Next(count) == 0;
}

/// <summary>A cluster of one node and one or two silos, for as long as its disk exists.</summary>
internal sealed class Region
{
    public Region(LineageWorld world, string name, BackupSettings settings, Region? copyOf = null)
    {
        (World, Name, Settings, Groups) = (world, name, settings, copyOf?.Groups ?? world.Random.Next(1, 3));
        Cluster = new StoreCluster(new StoreClusterOptions
        {
            Seed = (ulong)world.Random.Next(), Nodes = 1, Groups = Groups, Beside = world.Root,
            Engine = StoreClusterOptions.InMemory, Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(2) },
        });
        if (copyOf is not null) Cluster.Disks[Node] = copyOf.Cluster.Disks[Node].Clone(world.Random.Next());
        Client = Cluster.CreateClient();
    }

    public LineageWorld World { get; }

    public string Name { get; }

    public required string Seeds { get; init; }

    public BackupSettings Settings { get; set; }

    public StoreCluster Cluster { get; }

    public KvClient Client { get; }

    /// <summary>Empty while the cluster is down.</summary>
    public List<RegionSilo> Silos { get; } = [];

    public Dictionary<string, RegionSilo> Locks { get; } = [];

    /// <summary>What the cluster sees while its share is not mounted.</summary>
    public SortedDictionary<string, byte[]> MountPoint { get; } = new(StringComparer.Ordinal);

    public bool IsAway { get; set; }

    public bool WasDemoted { get; set; }

    /// <summary>Whether it, or a store that it comes from, was promoted.</summary>
    public bool IsOfPromotion { get; set; }

    /// <summary>Its identity when it was last at rest.</summary>
    public Guid? Store { get; set; }

    /// <summary>The keys that it must have: inherited ones, and acknowledged writes.</summary>
    public HashSet<string> Keys { get; } = [];

    public bool IsUp => Silos is not [];

    public bool Serves => IsIn(ServingPhase.Serving);

    private int Groups { get; }

    private NodeName Node => Cluster.Names[0];

    public bool IsIn(ServingPhase phase) => IsUp && Silos.TrueForAll(silo => silo.State.Phase == phase);

    public void Start()
    {
        Cluster.StartNode(Node);
        Silos.Add(new RegionSilo(this, "a", Settings));
        // Sometimes a person forgets the source on the second silo.
        if (World.OneIn(2))
            Silos.Add(new RegionSilo(this, "b", World.OneIn(4) ? Settings with { RestoreFrom = null, Follow = null } : Settings));
    }

    public void Restart(RegionSilo silo)
    {
        silo.Kill();
        Silos[Silos.IndexOf(silo)] = new RegionSilo(this, silo.Name, Settings);
    }

    public void Crash()
    {
        Silos.ForEach(silo => silo.Kill());
        Silos.Clear();
        Cluster.CrashNode(Node);
    }

    /// <summary>The store is away for a while, and the silos keep running.</summary>
    public void InterruptStore(TimeSpan time)
    {
        Cluster.CrashNode(Node);
        Cluster.RunFor(time);
        Cluster.StartNode(Node);
    }

    public T? Read<T>(RecordRow<T> row) where T : class => Cluster.Run(() => row.ReadAsync(Client, default)).Record;

    public HashSet<string> ReadKeys() => Cluster.Run(async () => await Client.ScanAsync(default, "~"u8.ToArray())
        .Select(row => Encoding.ASCII.GetString(row.Key.Span)).ToHashSetAsync());

    public override string ToString() => Name;
}
