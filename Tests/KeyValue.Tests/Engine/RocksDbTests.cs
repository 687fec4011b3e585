using System.Runtime.InteropServices;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>What the engine assumes about real RocksDB.</summary>
public sealed class RocksDbTests : IAsyncLifetime
{
    private const int Rows = 4000;

    private readonly LocalDisk _disk = new(Directory.CreateTempSubdirectory("rocks-").FullName);
    private IRowEngine _engine = null!;

    private delegate void SetOptions(nint database, int count, string[] names, string[] values, ref nint error);

    private string Folder => Path.Combine(_disk.FullPath, "rows");

    private IEnumerable<string> NextFiles => Enumerable.Range(1, 60).Select(number => Path.Combine(Folder, $"{number:D6}.sst"));

    public async Task InitializeAsync() => _engine = await RocksDbEngine.Instance.OpenAsync(_disk, 1 << 20);

    public async Task DisposeAsync()
    {
        await _engine.DisposeAsync();
        await _disk.DisposeAsync();
        Directory.Delete(_disk.FullPath, recursive: true);
    }

    [Fact]
    public async Task An_ingested_file_is_durable_and_hidden_from_earlier_snapshots_and_others_are_deleted()
    {
        using IEngineReader before = _engine.Snapshot();
        using (IEngineFile file = _engine.CreateFile())
        {
            for (int i = 0; i < Rows; i++) file.Put(KeyOf(i), ValueOf(i));
            file.Finish();
            await _engine.IngestAsync(file);
        }
        Assert.Equal((0, Rows), (Count(before), Count(_engine.Latest)));
        using IEngineFile interrupted = _engine.CreateFile();
        interrupted.Put(KeyOf(Rows), []);
        // A crash would close the file too.
        interrupted.Finish();
        // Windows may list the ingested file's deleted name while RocksDB has the file open.
        Assert.InRange(Directory.GetFiles(Folder, "*.unfinished").Length, 1, OperatingSystem.IsWindows() ? 2 : 1);

        await ReopenAsync();
        Assert.Equal(Rows, Count(_engine.Latest));
        Assert.Equal(ValueOf(7), Get(KeyOf(7)));
        Assert.Empty(Directory.GetFiles(Folder, "*.unfinished"));
    }

    [Fact]
    public async Task A_key_is_known_to_be_missing_only_if_it_is_and_never_because_its_block_is_not_cached()
    {
        await FillAsync();
        await WriteAsync(batch => batch.Put(KeyOf(Rows), []), batch => batch.Delete(KeyOf(0)));
        Assert.True(IsKnownMissing(KeyOf(0)));
        IEnumerable<int> present = Enumerable.Range(1, Rows);
        Assert.DoesNotContain(present, key => IsKnownMissing(KeyOf(key)));

        await ReopenAsync();
        Assert.DoesNotContain(present, key => IsKnownMissing(KeyOf(key)));
        // These reads load the filters.
        for (int key = 1; key <= Rows; key += 100) Assert.NotEmpty(Get(KeyOf(key)));
        Assert.DoesNotContain(present, key => IsKnownMissing(KeyOf(key)));
        Assert.InRange(present.Count(key => IsKnownMissing([.. KeyOf(key), 0])), Rows * 9 / 10, Rows);
    }

    /// <summary>Closing flushes nothing, so it loses what a killed process would.</summary>
    [Fact]
    public async Task A_large_batch_skips_the_log_and_is_durable_in_its_order()
    {
        await WriteAsync(batch => batch.Put(KeyOf(0), [1]), batch => batch.Put(KeyOf(Rows), [1]));
        await FillAsync();
        await WriteAsync(batch => batch.Put(KeyOf(1), [2]));
        await _engine.DisposeAsync();
        Assert.InRange(new DirectoryInfo(Folder).GetFiles("*.log").Sum(file => file.Length), 1, 1000);
        Assert.Single(Directory.GetFiles(Folder, "*.sst"));

        await InitializeAsync();
        Assert.Equal(Rows + 1, Count(_engine.Latest));
        Assert.Equal(ValueOf(0), Get(KeyOf(0)));
        Assert.Equal([2], Get(KeyOf(1)));
    }

    [Testing.UnixFact]
    public async Task A_large_batch_fails_if_its_file_cannot_be_created()
    {
        foreach (string path in NextFiles) Directory.CreateDirectory(path);
        await Assert.ThrowsAsync<DiskException>(FillAsync);
        Assert.NotNull(_engine.Status.Failure);
    }

    [Testing.LinuxFact, Trait(Tier.Name, Tier.All)]
    public async Task A_large_batch_whose_file_meets_a_full_disk_is_written_once_there_is_room()
    {
        foreach (string path in NextFiles) File.CreateSymbolicLink(path, "/dev/full");
        Task write = FillAsync();
        await Wait.UntilAsync(() => write.IsCompleted || _engine.Status.Wait is { IsForSpace: true });
        foreach (string path in NextFiles.Where(path => new FileInfo(path).LinkTarget is not null)) File.Delete(path);
        await write.WaitAsync(TimeSpan.FromMinutes(1));
        await _engine.DisposeAsync();
        Assert.Contains("No space left on device", await File.ReadAllTextAsync(Path.Combine(Folder, "LOG")));
        await InitializeAsync();
        Assert.Equal(Rows, Count(_engine.Latest));
    }

    /// <summary>RocksDB's error names the folder, whose name makes it look like that of a quota.</summary>
    [Testing.UnixFact, Trait(Tier.Name, Tier.All)]
    public async Task A_large_batch_is_written_again_if_its_failed_file_needs_a_reopening()
    {
        await _engine.DisposeAsync();
        string folder = Directory.CreateDirectory($"{Folder}: Disk quota exceeded").FullName;
        _engine = new RocksRowEngine(Database.Open(folder, 1 << 20, creates: true), flushes: true);
        foreach (string path in NextFiles) Directory.CreateDirectory(Path.Combine(folder, Path.GetFileName(path)));
        await FillAsync().WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(Rows, Count(_engine.Latest));
        Assert.Contains(new DirectoryInfo(folder).GetFiles("*.log"), log => log.Length > 256 * Rows);
    }

    /// <summary>A restart may give a new state the space of one that was deleted.</summary>
    [Fact]
    public async Task An_earlier_range_deletion_does_not_hide_an_ingested_file()
    {
        await FillAsync();
        await WriteAsync(batch => batch.DeleteRange([0], [255]));
        await ReopenAsync();
        using IEngineFile file = _engine.CreateFile();
        file.Put(KeyOf(7), ValueOf(8));
        file.Finish();
        await _engine.IngestAsync(file);
        await ReopenAsync();
        Assert.Equal(1, Count(_engine.Latest));
        Assert.Equal(ValueOf(8), Get(KeyOf(7)));
    }

    [Fact]
    public async Task A_damaged_file_fails_gets_and_cursors_instead_of_hiding_or_changing_rows()
    {
        await FillAsync();
        // Opening moves the rows from RocksDB's log into its files.
        await ReopenAsync();
        await _engine.DisposeAsync();
        string file = Directory.GetFiles(Folder, "*.sst").MaxBy(path => new FileInfo(path).Length)!;
        byte[] content = await File.ReadAllBytesAsync(file);
        content[content.Length / 3] ^= 1;
        await File.WriteAllBytesAsync(file, content);
        await InitializeAsync();

        Assert.True(EngineDamage.IsIn(Record.Exception(() => Count(_engine.Latest))));
        Assert.True(EngineDamage.IsIn(Record.Exception(() =>
        {
            for (int i = 0; i < Rows; i++) Assert.Equal(ValueOf(i), Get(KeyOf(i)));
        })));

        // A merge of files meets the damage too, and stops the writes.
        await WriteAsync(batch => batch.Put(KeyOf(0), []), batch => batch.Put(KeyOf(Rows), []));
        _engine.Reclaim([0], [255]);
        await Wait.UntilAsync(() => _engine.Status.Failure is not null);
        Assert.True(EngineDamage.IsIn(_engine.Status.Failure));
    }

    [Fact]
    public async Task A_folder_that_has_lost_its_list_of_files_is_refused_and_left_alone()
    {
        await FillAsync();
        await _engine.DisposeAsync();
        File.Delete(Path.Combine(Folder, "CURRENT"));
        string[] files = Directory.GetFiles(Folder);
        await Assert.ThrowsAsync<CorruptionException>(InitializeAsync);
        Assert.Equal(files, Directory.GetFiles(Folder));
    }

    [Fact]
    public async Task Closing_ends_open_snapshots_and_cursors_and_frees_the_folder()
    {
        await FillAsync();
        using IEngineReader snapshot = _engine.Snapshot();
        using IEngineCursor cursor = snapshot.Cursor([0], [255]);
        Assert.True(cursor.SeekAtOrAfter([]));
        await ReopenAsync();
        Assert.Throws<FencedException>(() => cursor.MoveNext());
        Assert.Throws<FencedException>(() => snapshot.Get(KeyOf(0), new ByteBuffer()));
        Assert.Equal(Rows, Count(_engine.Latest));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_space_of_a_deleted_range_returns_and_a_snapshot_keeps_its_rows_until_then()
    {
        await FillAsync();
        await ReopenAsync();
        await Wait.UntilAsync(() => _engine.Status.DiskBytes > 200 * Rows);
        using (IEngineReader snapshot = _engine.Snapshot())
        {
            await WriteAsync(batch => batch.DeleteRange(KeyOf(10), [255]));
            Assert.Equal((Rows, 10), (Count(snapshot), Count(_engine.Latest)));
        }
        _engine.Reclaim([0], [255]);
        await Wait.UntilAsync(() => _engine.Status.DiskBytes < 20 * Rows);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_space_of_a_deleted_range_returns_even_if_the_engine_is_closed_before()
    {
        await FillAsync();
        await ReopenAsync();
        byte[] longEnd = [.. KeyOf(Rows), .. new byte[4000]];
        await WriteAsync(batch => batch.DeleteRange(KeyOf(10), longEnd));
        _engine.Reclaim(KeyOf(10), longEnd);
        // The request is noted before any later write.
        await WriteAsync();
        await File.WriteAllBytesAsync(Path.Combine(Folder, "reclaim-by-a-stranger"), []);
        await ReopenAsync();
        await Wait.UntilAsync(() => _engine.Status.DiskBytes is > 0 and < 20 * Rows
            && Directory.GetFiles(Folder, "reclaim-*").Length == 1);
        Assert.Equal(10, Count(_engine.Latest));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_write_waits_while_RocksDB_stops_writes_and_then_takes_effect()
    {
        await FillAsync();
        await _engine.DisposeAsync();
        // Opening moves the rows into one file of level 0, which is too few for a compaction.
        Database database = Database.Open(Folder, 1 << 20, creates: false);
        _engine = new RocksRowEngine(database, flushes: false);
        SetOption(database, "level0_stop_writes_trigger", "1");
        Task write = WriteAsync(batch => batch.Put(KeyOf(Rows), [1]));
        await Wait.UntilAsync(() => write.IsCompleted || _engine.Status is { SlowsWrites: true, Wait: not null });
        Assert.False(write.IsCompleted);

        SetOption(database, "level0_stop_writes_trigger", "36");
        await write;
        Assert.Equal((Rows + 1, null), (Count(_engine.Latest), _engine.Status.Failure));
    }

    [Fact]
    public async Task The_database_is_reopened_only_while_no_snapshot_is_open_and_keeps_its_rows()
    {
        await FillAsync();
        await _engine.DisposeAsync();
        Database database = Database.Open(Folder, 1 << 20, creates: false);
        _engine = new RocksRowEngine(database, flushes: false);
        await WriteAsync(batch => batch.Put(KeyOf(Rows), [1]));
        using (IEngineReader snapshot = _engine.Snapshot())
        {
            Assert.False(database.TryReopen());
            Assert.Equal(Rows + 1, Count(snapshot));
        }
        await Wait.UntilAsync(database.TryReopen);
        await WriteAsync(batch => batch.Delete(KeyOf(0)));
        Assert.Equal(Rows, Count(_engine.Latest));
    }

    [Testing.WindowsFact]
    public async Task Opening_waits_for_a_program_that_reads_a_file()
    {
        await FillAsync();
        await _engine.DisposeAsync();
        using FileStream reader = File.OpenRead(Path.Combine(Folder, "CURRENT"));
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is DiskException refusal && refusal.Message.Contains(Folder, StringComparison.Ordinal)) reader.Dispose();
        };
        await InitializeAsync();
        Assert.False(reader.CanRead);
        Assert.Equal(Rows, Count(_engine.Latest));
    }

    [Testing.WindowsFact]
    public async Task Writes_continue_after_a_program_has_held_the_file_of_a_flush()
    {
        await _engine.DisposeAsync();
        Database database = Database.Open(Folder, 1 << 20, creates: false);
        _engine = new RocksRowEngine(database, flushes: true);
        var writer = new BatchWriter(database);
        List<FileStream> held = [.. Enumerable.Range(1, 60).Select(number =>
            File.Create(Path.Combine(Folder, $"{number:D6}.sst"), bufferSize: 0, FileOptions.DeleteOnClose))];
        Task writing = Task.Run(() =>
        {
            for (int first = 0; first < 6 * Rows; first += Rows)
            {
                using var batch = (RocksBatch)_engine.CreateBatch();
                for (int i = first; i < first + Rows; i++) batch.Put(KeyOf(i), ValueOf(i));
                writer.Write(batch, isDurable: true);
            }
        });
        await Wait.UntilAsync(() => writing.IsCompleted || writer.Present?.What == "RocksDB to be opened again");
        held.ForEach(file => file.Dispose());
        await writing;
        Assert.Equal(6 * Rows, Count(_engine.Latest));
    }

    [Theory]
    [InlineData("IO error: While appending to file: /d/000012.log: Disk quota exceeded", DiskFailure.Full)]
    [InlineData("IO error: While appending to file: /d/000012.log: Quota exceeded", DiskFailure.Full)]
    [InlineData("IO error: No space left on device: While fsync: /d/1.sst: No space left on device", DiskFailure.Full)]
    [InlineData("Corruption: IO error: While open a file: /d/1.sst: Too many open files in file /d/M", DiskFailure.Io)]
    public void A_shortage_is_no_damage(string status, DiskFailure kind) =>
        Assert.Equal(kind, Assert.IsType<DiskException>(RocksStatus.ToException(status, "/d")).Failure);

    [Theory]
    [InlineData(64, 20)]
    [InlineData(1024, 128)]
    [InlineData(ulong.MaxValue, 1000)]
    public void RocksDB_keeps_only_a_part_of_the_files_that_the_process_may_open(ulong limit, int files) =>
        Assert.Equal(files, OpenFileLimit.Within(limit));

    private static void SetOption(Database database, string name, string value)
    {
        nint library = NativeLibrary.Load("rocksdb", typeof(Database).Assembly, DllImportSearchPath.AssemblyDirectory), error = 0;
        Marshal.GetDelegateForFunctionPointer<SetOptions>(NativeLibrary.GetExport(library, "rocksdb_set_options"))(
            database.Handle, 1, [name], [value], ref error);
        Native.Check(error, database.Directory);
    }

    private static byte[] KeyOf(int number) => Bytes.Of($"key-{number:D5}");

    private static byte[] ValueOf(int number)
    {
        byte[] value = new byte[256];
        new Random(number).NextBytes(value);
        return value;
    }

    private static int Count(IEngineReader reader)
    {
        int count = 0;
        using IEngineCursor cursor = reader.Cursor([0], [255]);
        for (bool found = cursor.SeekAtOrAfter([]); found; found = cursor.MoveNext()) count++;
        return count;
    }

    private bool IsKnownMissing(byte[] key)
    {
        var value = new ByteBuffer();
        return _engine.Latest.TryGetFromMemory(key, value) && value.Length == 0;
    }

    private byte[] Get(byte[] key)
    {
        var value = new ByteBuffer();
        _engine.Latest.Get(key, value);
        return value.ToArray();
    }

    private Task FillAsync() => WriteAsync(batch =>
    {
        for (int i = 0; i < Rows; i++) batch.Put(KeyOf(i), ValueOf(i));
    });

    private async Task WriteAsync(params Action<IEngineBatch>[] changes)
    {
        using IEngineBatch batch = _engine.CreateBatch();
        foreach (Action<IEngineBatch> change in changes) change(batch);
        await _engine.WriteAsync(batch, isDurable: true);
    }

    private async Task ReopenAsync()
    {
        await _engine.DisposeAsync();
        await InitializeAsync();
    }
}
