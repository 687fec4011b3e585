using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Silo;

/// <summary>Where a silo keeps its replicas.</summary>
internal sealed record StorageSettings
{
    /// <summary>The directory in which each silo of this machine has a subdirectory named after it.</summary>
    public required string Data { get; init; }

    /// <summary>The silo's own directory, as in an application; null if it lies in <see cref="Data"/>.</summary>
    public string? Directory { get; init; }

    public bool StoresData { get; init; } = true;

    /// <summary>The slots that silos share; null if this silo's replicas are in <see cref="Data"/>.</summary>
    public IReadOnlyList<Slot>? Slots { get; init; }

    public required int LogSegmentBytes { get; init; }

    public required long SnapshotLogBytes { get; init; }

    public long? MemoryLimitBytes { get; init; }

    /// <summary>Null if the directory keeps its engine.</summary>
    public StoreEngine? Engine { get; init; }

    /// <summary>If false, writes are acknowledged before they are on the disk.</summary>
    public bool FlushToDisk { get; init; } = true;

    public string StoreDirectoryOf(NodeName silo) =>
        Directory is null ? Path.Combine(Data, silo.Value) : Path.Combine(Directory, "store");

    /// <summary>The directory with the silo's name belongs to the store alone.</summary>
    public string ClusteringDirectoryOf(NodeName silo) => Directory ?? Path.Combine(Data, $"{silo}.clustering");

    public static StorageSettings Read(SettingsReader reader, OrleansRaftOptions shared)
    {
        var settings = new StorageSettings
        {
            Data = reader.Text("Data", "./data"),
            Directory = reader.Has("DataDirectory") ? reader.Text("DataDirectory", "") : null,
            StoresData = shared.StoresData,
            Slots = reader.Slots(),
            LogSegmentBytes = shared.LogSegmentBytes,
            SnapshotLogBytes = shared.Replica.SnapshotLogBytes,
            MemoryLimitBytes = shared.Replica.MemoryLimitBytes,
            Engine = shared.Engine,
            FlushToDisk = !reader.Flag("NoFsync"),
        };
        reader.Check("Data", IsPath(settings.Data), "a directory");
        reader.Check("DataDirectory", settings.Directory is null || IsPath(settings.Directory), "a directory");
        reader.Check("StoresData", settings.StoresData || settings.Slots is null, "left out with Slots (--slots)");
        return settings;
    }

    public static bool IsPath(string text) => !string.IsNullOrWhiteSpace(text) && !text.Contains('\0', StringComparison.Ordinal);
}
