namespace Orleans.Raft.Silo;

/// <summary>Where a silo keeps its replicas.</summary>
internal sealed record StorageSettings
{
    /// <summary>The directory in which each silo of this machine has a subdirectory named after it.</summary>
    public required string Data { get; init; }

    /// <summary>The slots that silos share; null if this silo's replicas are in <see cref="Data"/>.</summary>
    public IReadOnlyList<Slot>? Slots { get; init; }

    public required int LogSegmentBytes { get; init; }

    public required long SnapshotLogBytes { get; init; }

    public long? MemoryLimitBytes { get; init; }

    /// <summary>If false, writes are acknowledged before they are on the disk.</summary>
    public bool FlushToDisk { get; init; } = true;

    public static StorageSettings Read(SettingsReader reader)
    {
        var settings = new StorageSettings
        {
            Data = reader.Text("Data", "./data"),
            Slots = reader.Slots(),
            LogSegmentBytes = (reader.Number("LogSegment", 32, 1, 1024) ?? 0) << 20,
            SnapshotLogBytes = (reader.Number("SnapshotAfter", 32, 1, 1 << 20) ?? 0L) << 20,
            MemoryLimitBytes =
                (long?)reader.Number("MemoryLimit", null, OrleansRaftSiloOptions.LeastMemoryLimit, int.MaxValue) << 20,
            FlushToDisk = !reader.Flag("NoFsync"),
        };
        reader.Check("Data", !string.IsNullOrWhiteSpace(settings.Data), "a directory");
        return settings;
    }
}
