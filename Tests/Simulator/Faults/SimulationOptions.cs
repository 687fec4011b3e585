using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>What to simulate. The seed draws all that is left open, mostly as a silo has it by default.</summary>
public sealed record SimulationOptions
{
    /// <summary>The features beside which the store's own clients make few calls.</summary>
    internal const Features Workloads = Features.States | Features.Streams | Features.Shipping;

    internal static readonly Features[] EachFeature = Enum.GetValues<Features>()[1..];

    public ulong Seed { get; init; } = 1;

    public int Nodes { get; init; } = 5;

    public int Groups { get; init; } = 4;

    public int Clients { get; init; } = 16;

    /// <summary>The features that the run has with any seed.</summary>
    public Features With { get; init; }

    /// <summary>The features that are not drawn. The run has them only if <see cref="With"/> names them.</summary>
    public Features Without { get; init; }

    /// <summary>Whether an application takes the place of most calls of the store's own clients.</summary>
    internal bool HasApplication => Has(Features.States) || Has(Features.Streams);

    /// <summary>How long faults and load go on, in simulated time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The nodes' kind of storage; null to draw it from the seed.</summary>
    public SimulatedStorage? Storage { get; init; }

    public SimulatedStorage StorageUsed => Storage
        ?? (!With.HasFlag(Features.Platform) && Draw(nameof(Storage)) < 25 ? SimulatedStorage.Databases : SimulatedStorage.Disks);

    /// <summary>Null to draw it from the seed.</summary>
    public EngineLayout? Engine { get; init; }

    public EngineLayout EngineUsed => Engine
        ?? Draw(nameof(Engine)) switch { < 55 => EngineLayout.Disk, < 90 => EngineLayout.Mixed, _ => EngineLayout.Memory };

    /// <summary>The kinds of faults that may occur, if they apply to the storage. Default all.</summary>
    public IReadOnlyList<FaultKind> Faults { get; init; } = Enum.GetValues<FaultKind>();

    /// <summary>The numbers of the scheduled faults to keep; null to keep all.</summary>
    public IReadOnlySet<int>? Keep { get; init; }

    /// <summary>The deliberate bug that all nodes have; null for none.</summary>
    internal FaultPoint? Bug { get; init; }

    /// <summary>The arguments that repeat this run. They name all that was drawn.</summary>
    public string Arguments => $"--seed {Seed} --nodes {Nodes} --groups {Groups} --seconds {Duration.TotalSeconds:R}"
        + $" --storage {FaultSchedule.NameOf(StorageUsed)} --engine {FaultSchedule.NameOf(EngineUsed)} --features {FeatureNames}"
        + (NamesFaults ? $" --faults {List(Faults.Select(FaultSchedule.NameOf))}" : "")
        + (Bug is { } bug ? $" --bug {bug}" : "")
        + (Keep is null ? "" : $" --keep {List(Keep.Order())}");

    internal string FeatureNames => List(EachFeature.Where(Has).Select(FaultSchedule.NameOf));

    private bool NamesFaults => Faults.Count < Enum.GetValues<FaultKind>().Length;

    /// <summary>Whether this run has one feature.</summary>
    public bool Has(Features feature) => (feature != Features.Platform || StorageUsed == SimulatedStorage.Disks)
        && (With.HasFlag(feature) || (!Without.HasFlag(feature) && Draw($"{feature}") < PercentOf(feature)));

    private static string List<T>(IEnumerable<T> items) => string.Join(',', items) is { Length: > 0 } list ? list : "none";

    private int PercentOf(Features feature) => feature switch
    {
        Features.Platform when NamesFaults => Faults.Any(kind => kind >= FaultKind.Stop) ? 100 : 0,
        Features.Platform => 75,
        // Indexes and chunks are checked in backups.
        Features.Backups when Has(Features.States) => 100,
        // Each load keeps groups from becoming idle, or takes calls away from the checked history.
        _ => 25,
    };

    /// <summary>A number below 100. It depends on nothing else, so naming one choice changes no other.</summary>
    private uint Draw(string choice) =>
        BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{Seed} {choice}"))) % 100;
}
