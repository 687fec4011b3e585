using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>The implementations of <see cref="IRows"/>.</summary>
public enum RowsKind
{
    Map,
    Model,
    RocksDb,
}

/// <summary>Makes rows of one kind, on an engine of their own, and stores them as a replica would.</summary>
internal sealed class RowsUnderTest : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("rows-").FullName;
    private readonly SimulatedDisk _logDisk = new();
    private IDisk? _disk;
    private NodeStorage _node = null!;

    public RowOwners Owners { get; } = new();

    /// <summary>Null for rows in memory.</summary>
    public EngineAccess? Access { get; private set; }

    /// <summary>The level at which checkpoints store the rows.</summary>
    public FeatureLevel Level { get; set; } = FeatureLevel.Of(FeatureLevel.Release080);

    public IReplicaStorage Storage { get; private set; } = null!;

    public static async Task<RowsUnderTest> OpenAsync(RowsKind kind, long cacheBytes, FaultPoints faults = default)
    {
        var rows = new RowsUnderTest();
        if (kind == RowsKind.Map) return rows;
        rows._node = await NodeStorage.OpenAsync(rows._logDisk, new NodeStorageOptions
        {
            Scheduler = TaskScheduler.Default,
            Time = TimeProvider.System,
            NewStoreId = Guid.NewGuid,
            SegmentBytes = 64 << 10,
        });
        rows.Storage = await rows._node.OpenReplicaAsync(new GroupId(1), new ReplicaId(1));
        rows._disk = kind == RowsKind.Model
            ? new SimulatedDisk()
            : new LocalDisk(rows._directory, new LocalDiskOptions { FlushToDisk = false });
        DiskEngine engine = kind == RowsKind.Model ? new SimulatedEngine() : RocksDbEngine.Instance;
        rows.Access = new EngineAccess(await engine.OpenAsync(rows._disk, 1 << 20), cacheBytes, rows.Owners, faults);
        return rows;
    }

    public IRows Create() => Access is null ? new MemoryRows(Owners) : new DiskRows(Access);

    /// <summary>Null for rows in memory.</summary>
    public RowSaving? BeginSaving(IRows rows) =>
        (rows as DiskRows)?.BeginSaving(() => Access!.Spaces.Create(Storage, isForInstallation: false), Level);

    public static Task WriteAsync(RowSaving saving) => saving.WriteAsync(() => [1], isDurable: true);

    public async ValueTask DisposeAsync()
    {
        if (Access is not null)
        {
            await Access.Engine.DisposeAsync();
            await _disk!.DisposeAsync();
            await _node.DisposeAsync();
        }
        Directory.Delete(_directory, recursive: true);
    }
}
