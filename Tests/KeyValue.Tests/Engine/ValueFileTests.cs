using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>The files of large values, below the rows of one replica.</summary>
public sealed class ValueFileTests
{
    private const int ValueBytes = 4000;

    [Fact]
    public async Task A_checkpoint_caches_a_large_value_only_if_its_predecessor_was_read()
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.Model);
        using var rows = (DiskRows)store.Create();
        await SaveAsync(store, rows, round: 1, "read", "unread");
        Assert.False(rows.IsInMemory(ColumnFamily.Default, "read"u8, needsValue: true));

        IRowFetch fetch = rows.BeginFetch();
        fetch.AddKey(ColumnFamily.Default, "read"u8, needsValue: true);
        await fetch.Start()!;
        Assert.True(rows.TryGet(ColumnFamily.Default, "read"u8, out _, out _));
        await SaveAsync(store, rows, round: 2, "read", "unread");
        Assert.True(rows.IsInMemory(ColumnFamily.Default, "read"u8, needsValue: true));
        Assert.False(rows.IsInMemory(ColumnFamily.Default, "unread"u8, needsValue: true));
        Assert.True(rows.IsInMemory(ColumnFamily.Default, "unread"u8, needsValue: false));
    }

    [Theory]
    [InlineData(FeatureLevel.Release080, 0)]
    [InlineData(FeatureLevel.ValueFiles, 1)]
    public async Task Value_files_are_written_only_once_the_previous_release_cannot_return(int level, int files)
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.RocksDb);
        store.Level = FeatureLevel.Of(level);
        using var rows = (DiskRows)store.Create();
        await SaveAsync(store, rows, round: 1, "a");
        Assert.Equal(files, store.Access!.Engine.Values.List().Count);
    }

    [Fact]
    public Task A_view_keeps_the_files_of_its_values_until_it_is_disposed() => ReadReplacedValueAsync(default);

    [Fact]
    public async Task Garbage_that_was_tolerated_is_collected_once_the_disk_is_short()
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.RocksDb);
        using var rows = (DiskRows)store.Create();
        await SaveAsync(store, rows, round: 1, "a", "b", "c", "d");
        await SaveAsync(store, rows, round: 2, "a", "b");
        Assert.False(await store.Access!.Values.CollectAsync());

        store.Access.Values.SetDiskShort(true);
        Assert.True(await store.Access.Values.CollectAsync());
        long bytes = new DirectoryInfo(store.RowsFolder).GetFiles("*.values").Single().Length;
        Assert.InRange(bytes, 4 * ValueBytes, 5 * ValueBytes);
    }

    [Fact]
    public async Task A_real_file_that_is_damaged_or_missing_fails_the_read()
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.RocksDb);
        using var rows = (DiskRows)store.Create();
        await SaveAsync(store, rows, round: 1, "a", "b");
        string path = Assert.Single(Directory.GetFiles(store.RowsFolder, "*.values"));
        using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            file.Position = ValueBytes / 2;
            file.Write("damage"u8);
            file.SetLength(ValueBytes + 100);
        }
        Assert.Contains("wrong checksum", ReadFailure("a"));
        Assert.Contains("is too short", ReadFailure("b"));
        await store.Access!.Engine.Values.DeleteAsync(Assert.Single(store.Access.Engine.Values.List()));
        Assert.Contains("is missing", ReadFailure("a"));

        string ReadFailure(string key)
        {
            Exception failure = Record.Exception(() => rows.TryGet(ColumnFamily.Default, Bytes.Of(key), out _, out _));
            Assert.True(EngineDamage.IsIn(failure));
            return failure.Message;
        }
    }

    [Fact]
    public async Task A_real_file_holds_text_compressed()
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.RocksDb);
        using var rows = (DiskRows)store.Create();
        byte[] text = Bytes.Of(string.Concat(Enumerable.Range(0, 5000).Select(line => $"{{\"line\":{line % 50}}}")));
        rows.Set(ColumnFamily.Default, "a"u8, text, new RowHeader(1));
        await SaveAsync(store, rows, round: 1);
        Assert.InRange(new DirectoryInfo(store.RowsFolder).GetFiles("*.values").Single().Length, 1, text.Length / 4);
        Assert.True(rows.TryGet(ColumnFamily.Default, "a"u8, out ReadOnlySpan<byte> value, out _));
        Assert.Equal(text, value.ToArray());
    }

    [Fact]
    public async Task The_forms_of_version_0_9_0_are_read()
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.RocksDb);
        IValueFiles files = store.Access!.Engine.Values;
        files.Append(3, 0, Convert.FromHexString(
            "4F5256414C554501930B9A6A2200000000012C0100000000000001000000611F7801004B507878787878"));
        StoredRow row = EngineFormat.ReadStoredRow(Convert.FromHexString("AC8280808080808080010764030822"), out _);
        var value = new ByteBuffer();
        ValueFormat.ReadValue(files, ColumnFamily.Default, "a"u8, row, value);
        Assert.Equal((new RowHeader(300, 7), new string('x', 100)), (row.Header, Bytes.Text(value.ToArray())));

        ValueTable table = ValueTable.Decode(Convert.FromHexString("0101AC020380206501"));
        Assert.Equal((300, true), (table.DataBytes, table.HasShrunk));
        Assert.Equal([new ValueFileUse(3, 4096, 101, 1)], table.Files);
    }

    internal static async Task ReadReplacedValueAsync(FaultPoints faults)
    {
        await using RowsUnderTest store = await OpenAsync(RowsKind.Model, faults);
        using var rows = (DiskRows)store.Create();
        await SaveAsync(store, rows, round: 1, "a");
        IValueFiles files = store.Access!.Engine.Values;
        ulong first = Assert.Single(files.List());
        using (IRowView view = rows.View())
        {
            await SaveAsync(store, rows, round: 2, "a");
            Assert.True(await store.Access.Values.CollectAsync());
            // The view cannot see a later file, so it must not keep one.
            await SaveAsync(store, rows, round: 3, "a");
            await SaveAsync(store, rows, round: 4, "a");
            for (int round = 0; round < 2; round++) await store.Access.Values.CollectAsync();
            Assert.InRange(files.List().Count, 1, 2);
            using IRowCursor cursor = view.Cursor(ColumnFamily.Default);
            Assert.True(cursor.Find("a"u8));
            Assert.Equal(ValueOf(round: 1), cursor.Value.ToArray());
        }
        await store.Access.Values.CollectAsync();
        Assert.DoesNotContain(first, files.List());
    }

    private static async Task<RowsUnderTest> OpenAsync(RowsKind kind, FaultPoints faults = default)
    {
        RowsUnderTest store = await RowsUnderTest.OpenAsync(kind, cacheBytes: 1 << 20, faults);
        store.Level = FeatureLevel.Highest;
        return store;
    }

    private static byte[] ValueOf(int round)
    {
        byte[] value = new byte[ValueBytes];
        new Random(round).NextBytes(value);
        return value;
    }

    private static async Task SaveAsync(RowsUnderTest store, DiskRows rows, int round, params string[] keys)
    {
        foreach (string key in keys)
            rows.Set(ColumnFamily.Default, Bytes.Of(key), ValueOf(round), new RowHeader((ulong)round));
        RowSaving saving = store.BeginSaving(rows)!;
        await RowsUnderTest.WriteAsync(saving);
        rows.EndSaving(saving);
    }
}
