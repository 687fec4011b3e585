using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>What to simulate.</summary>
public sealed record SimulationOptions
{
    public ulong Seed { get; init; } = 1;

    public int Nodes { get; init; } = 5;

    public int Groups { get; init; } = 4;

    public int Clients { get; init; } = 16;

    /// <summary>Whether most of the load is an application's: grain states, their indexes and their expiry.</summary>
    public bool States { get; init; }

    /// <summary>Whether producers, grains with staged events, queues' readers and subscribers run. Default false.</summary>
    public bool Streams { get; init; }

    /// <summary>Whether leaders let entries wait for the followers that their majority does not need, as silos with disks
    /// do. Default false.</summary>
    public bool LateFollowers { get; init; }

    /// <summary>Whether the store has a continuous backup, and a standby that is promoted in the end. Default false.</summary>
    public bool Shipping { get; init; }

    /// <summary>Whether an application takes the place of most calls of the store's own clients.</summary>
    internal bool HasApplication => States || Streams;

    /// <summary>How long faults and load go on, in simulated time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The nodes' kind of storage; null to draw it from the seed.</summary>
    public SimulatedStorage? Storage { get; init; }

    /// <summary>The storage of this run. About every third seed uses databases. The choice uses no random number, so a
    /// seed gives the same run whether its storage is drawn or named.</summary>
    public SimulatedStorage StorageUsed => Storage
        ?? ((Seed * 0x9e3779b97f4a7c15 >> 40) % 3 == 0 ? SimulatedStorage.Databases : SimulatedStorage.Disks);

    /// <summary>The engine of all nodes with disks; null to draw it from the seed.</summary>
    public StoreEngine? Engine { get; init; }

    /// <summary>
    /// Whether each start of a node draws its engine, so that groups mix them and nodes convert. Otherwise all nodes
    /// keep their rows in memory, which holds for every fourth seed.
    /// </summary>
    public bool MixesEngines => Engine is null && Seed % 4 != 0;

    /// <summary>The kinds of faults that may occur, if they apply to the storage. Default all.</summary>
    public IReadOnlyList<FaultKind> Faults { get; init; } = Enum.GetValues<FaultKind>();

    /// <summary>
    /// Whether the cluster repairs itself, and a platform stops and replaces its nodes. This holds for every third seed
    /// with disks, and for all with disks if a kind of the platform's is named.
    /// </summary>
    public bool PlaysPlatform => StorageUsed == SimulatedStorage.Disks && Faults.Any(kind => kind >= FaultKind.Stop)
        && (Seed % 3 == 2 || Faults.Count < Enum.GetValues<FaultKind>().Length);

    /// <summary>The numbers of the scheduled faults to keep; null to keep all.</summary>
    public IReadOnlySet<int>? Keep { get; init; }

    /// <summary>The deliberate bug that all nodes have; null for none.</summary>
    internal FaultPoint? Bug { get; init; }

    /// <summary>The arguments that repeat this run.</summary>
    public string Arguments
    {
        get
        {
            string arguments = $"--seed {Seed} --nodes {Nodes} --groups {Groups} --seconds {Duration.TotalSeconds:R}";
            if (Faults.Count < Enum.GetValues<FaultKind>().Length)
                arguments += " --faults "
                    + (Faults.Count == 0 ? "none" : string.Join(',', Faults.Select(FaultSchedule.NameOf)));
            if (Storage is { } storage) arguments += $" --storage {storage.ToString().ToLowerInvariant()}";
            if (Engine is { } engine) arguments += $" --engine {engine.ToString().ToLowerInvariant()}";
            if (States) arguments += " --states";
            if (Streams) arguments += " --streams";
            if (Shipping) arguments += " --shipping";
            if (LateFollowers) arguments += " --late-followers";
            if (Bug is { } bug) arguments += $" --bug {bug}";
            return Keep is null ? arguments : $"{arguments} --keep {(Keep.Count == 0 ? "none"
                : string.Join(',', Keep.Order()))}";
        }
    }
}
