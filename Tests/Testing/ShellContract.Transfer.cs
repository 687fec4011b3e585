using System.Text;
using Orleans.Raft.KeyValue;
using Xunit;

namespace Orleans.Raft.Testing;

public abstract partial class ShellContract
{
    [Theory]
    [InlineData("tsv")]
    [InlineData("ndjson")]
    [InlineData("csv")]
    [InlineData("json")]
    [InlineData("gz")]
    public async Task An_export_of_any_bytes_imports_to_an_identical_export(string format)
    {
        const int Seed = 4711;
        var random = new Random(Seed);
        List<Task> puts = [];
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
        {
            for (int value = 0; value < 256; value++)
            {
                byte[] bytes = [(byte)value];
                puts.Add(Host.Store.PutAsync(bytes, bytes, family));
            }
            for (int number = 0; number < 60; number++)
            {
                puts.Add(Host.Store.PutAsync(RandomBytes(random, 3, 30), RandomBytes(random, 0, 200), family));
            }
            byte[][] special = [[.. "\uFEFF"u8], [.. "(nil)"u8], [.. "# no comment"u8], [.. " 'a' \"b\" "u8],
                [.. "象🐘\u0085\u2028"u8],
                [.. "\uFFFF\uFDD0"u8]];
            foreach (byte[] bytes in special)
            {
                puts.Add(Host.Store.PutAsync(bytes, bytes, family));
            }
        }
        await Task.WhenAll(puts);
        int rows = puts.Count;
        string first = PathOf($"first.{format}");
        string second = PathOf($"second.{format}");

        Assert.Matches($@"\Aexported {rows} rows in \d+\.\d\d s \(\d+ rows/s\)\n\z",
            (await RunAsync($"export {first}")).Output);
        await DeleteAllAsync();
        Assert.Matches($@"\Aimported {rows} rows in \d+\.\d\d s \(\d+ rows/s\)\n\z",
            (await RunAsync($"import {first}")).Output);
        await ExpectAsync([$"scan \\x00 \\x01 --cf write"], "\\x00\t\\x00", "(1 rows)");
        (_, int exitCode) = await RunAsync($"export {second}");

        Assert.Equal(0, exitCode);
        Assert.True(File.ReadAllBytes(first).AsSpan().SequenceEqual(File.ReadAllBytes(second)),
            $"seed {Seed}: the exports differ");
        Assert.Equal(2, Directory.GetFiles(Folder).Length);
    }

    [Theory]
    [InlineData("rows.tsv")]
    [InlineData("rows.ndjson")]
    public async Task An_expiring_key_keeps_its_time_to_live_and_a_held_lock_is_not_exported(string name)
    {
        await RunAsync("put a 1 --ttl 86400", "put b 2", "put c 3 --ttl 7200 --cf lock",
            "put ~orleans/locks/s/l held --allow-reserved");
        Assert.StartsWith("exported 3 rows", (await RunAsync($"export {PathOf(name)}")).Output);
        await DeleteAllAsync();
        Assert.StartsWith("imported 3 rows", (await RunAsync($"import {PathOf(name)}")).Output);
        Assert.InRange((await Host.Store.ReadAsync("a"u8.ToArray()))!.TimeLeft!.Value.TotalHours, 23, 24);
        Assert.Null((await Host.Store.ReadAsync("b"u8.ToArray()))!.TimeLeft);
        VersionedValue? locked = await Host.Store.ReadAsync("c"u8.ToArray(), new ReadOptions(ColumnFamily.Lock));
        Assert.InRange(locked!.TimeLeft!.Value.TotalHours, 1, 2);
    }

    [Fact]
    public async Task An_import_leaves_out_the_rows_that_a_restore_leaves_out()
    {
        File.WriteAllText(PathOf("rows.tsv"), "a\t1\n~orleans/locks/s/l\theld\n");
        Assert.StartsWith("imported 1 rows", (await RunAsync($"import {PathOf("rows.tsv")}")).Output);
        await ExpectAsync(["get a", "get ~orleans/locks/s/l"], "1", "(nil)");
    }

    [Theory]
    [InlineData("~orleans/streams/s/p/000/reader")]
    [InlineData("~orleans/stream-providers/s/p")]
    public async Task An_import_refuses_the_rows_of_streams_unless_it_may_leave_them_out(string key)
    {
        File.WriteAllText(PathOf("rows.tsv"), $"a\t1\n{key}\tx\n");
        Assert.Matches("line 2.*--without-streams",
            await ExpectErrorAsync("Reserved", $"import {PathOf("rows.tsv")} --allow-reserved"));
        await ExpectAsync(["get a"], "(nil)");

        Assert.StartsWith("imported 1 rows", (await RunAsync($"import {PathOf("rows.tsv")} --without-streams")).Output);
        await ExpectAsync(["get a", $"get {key}"], "1", "(nil)");
    }

    [Fact]
    public async Task An_import_can_be_repeated_but_replaces_no_newer_state_without_its_flag()
    {
        const string State = "~orleans/grains/s/p/cart/items/000/ann";
        string import = $"import {PathOf("rows.tsv")}";
        File.WriteAllText(PathOf("rows.tsv"), $"a\told\n{State}\told\n");
        Assert.Equal(0, (await RunAsync(import, import)).ExitCode);
        await ExpectAsync([$"batch put a new put {State} new --allow-reserved"], "OK");

        Assert.Contains(State, await ExpectErrorAsync("Reserved", import));
        await ExpectAsync(["get a", $"get {State}"], "new", "new");

        Assert.Equal(0, (await RunAsync($"{import} --allow-reserved")).ExitCode);
        await ExpectAsync([$"get {State}", $"del {State} --allow-reserved"], "old", "OK");
    }

    [Fact]
    public async Task An_import_keeps_the_version_of_a_providers_row_that_the_store_has()
    {
        const string Same = "~orleans/grains/s/p/cart/items/000/bob", Expiring = "~orleans/cache/s/k";
        await ExpectAsync([$"put {Same} v --allow-reserved", $"put {Expiring} v --ttl 600 --allow-reserved"], "OK", "OK");
        string before = (await RunAsync($"stat {Same}")).Output;
        File.WriteAllText(PathOf("rows.tsv"), $"{Same}\tv\n{Expiring}\tv\n");

        Assert.StartsWith("imported 2 rows", (await RunAsync($"import {PathOf("rows.tsv")}")).Output);

        Assert.Equal(before, (await RunAsync($"stat {Same}")).Output);
        Assert.DoesNotContain("expires_in", (await RunAsync($"stat {Expiring}")).Output);
        await ExpectAsync([$"batch del {Same} del {Expiring} --allow-reserved"], "OK");
    }

    [Fact]
    public async Task Exports_have_the_documented_form()
    {
        await ExpectAsync([@"put 'a b' 'x\y'\t", "put \\xff \\xfe --cf lock", "put k '' --cf write"], "OK", "OK", "OK");
        string tsv = PathOf("rows.tsv");
        string json = PathOf("rows.txt");
        await RunAsync($"export {tsv}", $"export {json} --format ndjson");
        Assert.Equal("a b\tx\\\\y\\t\n\\xff\t\\xfe\tlock\nk\t\twrite\n", File.ReadAllText(tsv));
        Assert.Equal("""
            {"key":"a b","value":"x\\y\t","cf":"default"}
            {"key_b64":"/w==","value_b64":"/g==","cf":"lock"}
            {"key":"k","value":"","cf":"write"}

            """, File.ReadAllText(json));
    }

    [Theory]
    [InlineData("no tab here", "no tab")]
    [InlineData("k\tv\tlock\tmore", "three columns")]
    [InlineData("k\tv\tdefault\tttl=0", "number of seconds")]
    [InlineData("k\tv\tdefault\tttl=1000000000000", "number of seconds")]
    [InlineData("k\tv\trows", "'rows'")]
    [InlineData("k\tv\\q", "bad escape")]
    [InlineData("\\x1\tv", "two hexadecimal digits")]
    public Task A_file_with_a_bad_tsv_line_changes_nothing(string line, string reason) =>
        ExpectBadLineAsync("rows.tsv", ["a\t1", "b\t2", line, "c\t3"], "BadLine", reason);

    [Theory]
    [InlineData("k", "not JSON")]
    [InlineData("[]", "not a JSON object")]
    [InlineData("{\"key\":\"k\"}", "no value")]
    [InlineData("{\"value\":\"v\"}", "no key")]
    [InlineData("{\"key\":\"k\",\"value\":1}", "not a string")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\",\"value_b64\":\"\"}", "repeats")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\",\"ttl\":\"1\"}", "'ttl'")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\",\"cf\":\"rows\"}", "'rows'")]
    [InlineData("{\"key\":\"k\",\"value_b64\":\"*\"}", "not base64")]
    [InlineData("{\"key\":\"k\",\"value\":\"\\ud800\"}", "not valid text")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\"} x", "not JSON")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\"", "not JSON")]
    public Task A_file_with_a_bad_ndjson_line_changes_nothing(string line, string reason) => ExpectBadLineAsync("rows.ndjson",
        ["{\"key\":\"a\",\"value\":\"1\"}", "{\"key\":\"b\",\"value_b64\":\"Mg==\"}", line,
            "{\"key\":\"c\",\"value\":\"3\"}"],
        "BadLine", reason);

    [Fact]
    public async Task A_file_with_a_row_that_the_store_refuses_changes_nothing()
    {
        await ExpectBadLineAsync("rows.tsv", ["a\t1", "b\t2", "\tv", "c\t3"], "EmptyKey", "");
        await ExpectBadLineAsync("rows.tsv", ["a\t1", "b\t2", new string('k', 5000) + "\tv", "c\t3"], "KeyTooLarge",
            "");
    }

    [Fact]
    public async Task Import_keeps_the_last_row_of_a_repeated_key()
    {
        string[] lines = [.. Enumerable.Range(0, 2000).Select(number => $"k{number % 7}\t{number}")];
        File.WriteAllLines(PathOf("rows.tsv"), lines);
        Assert.StartsWith("imported 2000 rows in ", (await RunAsync($"import {PathOf("rows.tsv")}")).Output);
        string[] rows = [.. Enumerable.Range(0, 7).Select(key =>
            $"k{key}\t{Enumerable.Range(0, 2000).Last(number => number % 7 == key)}")];
        await ExpectAsync(["scan k l"], [.. rows, "(7 rows)"]);
    }

    [Fact]
    public async Task Files_from_windows_are_read()
    {
        File.WriteAllText(PathOf("rows.tsv"), "\uFEFFa\t1\r\nb\t2\tlock\r\nc\t3", new UTF8Encoding(false));
        File.WriteAllText(PathOf("rows.jsonl"), "\uFEFF{\"key\":\"d\",\"value\":\"4\"}\r\n", new UTF8Encoding(false));
        await RunAsync($"import {PathOf("rows.tsv")}", $"import {PathOf("rows.jsonl")}");
        await ExpectAsync(["scan '' ''", "get b --cf lock"], "a\t1", "c\t3", "d\t4", "(3 rows)", "2");
    }

    [Fact]
    public async Task A_value_comes_from_a_file_byte_for_byte()
    {
        byte[] value = [.. "{\"folder\":\"C:\\\\temp\\n\"}\r\n"u8, .. Enumerable.Range(0, 256).Select(item => (byte)item)];
        File.WriteAllBytes(PathOf("value"), value);
        File.WriteAllBytes(PathOf("large"), new byte[(1 << 20) + 1]);
        await ExpectAsync([$"put k --file {PathOf("value")}"], "OK");
        Assert.Equal(value, (await RunBytesAsync("get k --raw"u8.ToArray())).Output);

        // The value comes from standard input, after the line with the command.
        Assert.Equal("OK\n"u8.ToArray(), (await RunBytesAsync([.. "put l --cf lock --file -\n"u8, .. value])).Output);
        Assert.Equal(value, (await RunBytesAsync("get l --raw --cf lock"u8.ToArray())).Output);

        await ExpectErrorAsync("ValueTooLarge", $"put k --file {PathOf("large")}");
        await ExpectErrorAsync("FileFailed", $"put k --file {Folder}");
        Assert.Equal(value, (await RunBytesAsync("get k --raw"u8.ToArray())).Output);
    }

    [Fact]
    public async Task Import_and_export_refuse_a_directory()
    {
        await ExpectErrorAsync("FileFailed", $"import {Folder}");
        await ExpectErrorAsync("FileFailed", $"export {Folder}");
        Assert.Contains("nothing.tsv", await ExpectErrorAsync("FileNotFound", $"import {PathOf("nothing.tsv")}"));
    }

    private async Task ExpectBadLineAsync(string file, string[] lines, string code, string reason)
    {
        await DeleteAllAsync();
        File.WriteAllText(PathOf(file), string.Join('\n', lines) + "\n");
        string output = await ExpectErrorAsync(code, $"import {PathOf(file)}");
        Assert.Contains($"'{PathOf(file)}', line 3: ", output);
        Assert.Contains(reason, output);
        Assert.Contains("nothing was written", output);
        await ExpectAsync(["scan '' ''"], "(0 rows)");
    }

    private async Task DeleteAllAsync()
    {
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
        {
            var keys = new List<ReadOnlyMemory<byte>>();
            var options = new ScanOptions(family);
            IKeyValueStore store = Host.Store.ForProviders();
            await foreach (KeyValueEntry entry in store.ScanAsync(default, default, options)) keys.Add(entry.Key);
            await Task.WhenAll(keys.Select(key => store.DeleteAsync(key, family)));
        }
    }
}
