using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>What the engine assumes about RocksDB's blob files.</summary>
public sealed class BlobFileTests : IAsyncLifetime
{
    private const int Rows = 400, ValueBytes = 32 << 10;
    private const long DataBytes = (long)Rows * ValueBytes;

    private readonly LocalDisk _disk = new(Directory.CreateTempSubdirectory("blobs-").FullName);
    private readonly Dictionary<int, int> _versions = [];
    private IRowEngine _engine = null!;

    private string Folder => Path.Combine(_disk.FullPath, "rows");

    public async Task InitializeAsync() => _engine = await RocksDbEngine.Instance.OpenAsync(_disk, 96 << 20);

    public async Task DisposeAsync()
    {
        await _engine.DisposeAsync();
        await _disk.DisposeAsync();
        Directory.Delete(_disk.FullPath, recursive: true);
    }

    /// <summary>Closing flushes nothing, so it loses what a killed process would.</summary>
    [Fact]
    public async Task Large_values_are_written_once_and_are_durable_with_their_pointers()
    {
        await WriteAsync(Enumerable.Range(0, Rows));
        await _engine.DisposeAsync();
        Assert.InRange(BytesOf("*.blob"), DataBytes, 1.01 * DataBytes);
        Assert.InRange(BytesOf("*.sst") + BytesOf("*.log"), 1, DataBytes / 100);

        await InitializeAsync();
        RequireRows(_engine.Latest, _versions);
    }

    [Fact]
    public async Task A_damaged_value_fails_gets_and_cursors()
    {
        await WriteAsync(Enumerable.Range(0, Rows));
        await _engine.DisposeAsync();
        string file = Assert.Single(Directory.GetFiles(Folder, "*.blob"));
        byte[] content = await File.ReadAllBytesAsync(file);
        content[content.Length / 3] ^= 1;
        await File.WriteAllBytesAsync(file, content);
        await InitializeAsync();

        Assert.True(EngineDamage.IsIn(Record.Exception(() => RequireRows(_engine.Latest, _versions))));
        Assert.True(EngineDamage.IsIn(Record.Exception(() =>
        {
            for (int row = 0; row < Rows; row++) _engine.Latest.Get(KeyOf(row), new ByteBuffer());
        })));
    }

    [Fact]
    public async Task A_missing_blob_file_is_damage()
    {
        await WriteAsync(Enumerable.Range(0, Rows));
        await _engine.DisposeAsync();
        File.Delete(Assert.Single(Directory.GetFiles(Folder, "*.blob")));
        Exception? failure = await Record.ExceptionAsync(async () =>
        {
            await InitializeAsync();
            _engine.Latest.Get(KeyOf(0), new ByteBuffer());
        });
        Assert.IsType<CorruptionException>(failure);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_collection_frees_replaced_values_and_keeps_those_that_rows_or_snapshots_need()
    {
        await WriteAsync(Enumerable.Range(0, Rows));
        using IEngineReader snapshot = _engine.Snapshot();
        Dictionary<int, int> ofSnapshot = new(_versions);
        // Each batch leaves a few values in its file that no later batch replaces.
        for (int batch = 1; batch <= 12; batch++) await WriteAsync(Enumerable.Range(5 * batch, Rows - (5 * batch)));

        await Wait.UntilAsync(() => BytesOf("*.blob") < (2 * DataBytes) + (32 << 20));
        RequireRows(snapshot, ofSnapshot);
        RequireRows(_engine.Latest, _versions);
        await _engine.DisposeAsync();
        await InitializeAsync();
        RequireRows(_engine.Latest, _versions);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_space_of_deleted_values_returns_although_others_share_their_files()
    {
        const int Kept = 10;
        await WriteAsync(Enumerable.Range(0, Rows));
        await Wait.UntilAsync(() => _engine.Status.DiskBytes > DataBytes);
        using (IEngineBatch batch = _engine.CreateBatch())
        {
            batch.DeleteRange(KeyOf(Kept), [255]);
            await _engine.WriteAsync(batch, isDurable: true);
        }
        _engine.Reclaim(KeyOf(Kept), [255]);
        await Wait.UntilAsync(() => BytesOf("*.blob") < 2 * Kept * ValueBytes);
        RequireRows(_engine.Latest, _versions.Where(row => row.Key < Kept).ToDictionary());
    }

    private static byte[] KeyOf(int row) => Bytes.Of($"key-{row:D5}");

    private static byte[] ValueOf(int row, int version)
    {
        byte[] value = new byte[ValueBytes];
        new Random((version * Rows) + row).NextBytes(value);
        return value;
    }

    private static void RequireRows(IEngineReader reader, Dictionary<int, int> versions)
    {
        int rows = 0;
        using IEngineCursor cursor = reader.Cursor([0], [255]);
        for (bool found = cursor.SeekAtOrAfter([]); found; found = cursor.MoveNext(), rows++)
        {
            Assert.Equal(KeyOf(rows), cursor.Key.ToArray());
            Assert.True(cursor.Value.Span.SequenceEqual(ValueOf(rows, versions[rows])), $"row {rows} has changed");
        }
        Assert.Equal(versions.Count, rows);
    }

    private long BytesOf(string pattern) =>
        new DirectoryInfo(Folder).GetFiles(pattern).Sum(file => file.Exists ? file.Length : 0);

    private async Task WriteAsync(IEnumerable<int> rows)
    {
        using IEngineBatch batch = _engine.CreateBatch();
        foreach (int row in rows)
        {
            _versions[row] = _versions.GetValueOrDefault(row) + 1;
            batch.Put(KeyOf(row), ValueOf(row, _versions[row]));
        }
        await _engine.WriteAsync(batch, isDurable: true);
    }
}
