using System.IO.Compression;
using System.Text;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Shell.Tests;

/// <summary>Tests imports of files as editors, Windows and spreadsheets save them.</summary>
public sealed class ImportFileTests : ShellTests
{
    private static readonly string[] s_stored = ["AD\tAndorra", "AT\tÖsterreich", "ES\tEspaña", "(3 rows)"];

    private const string Tsv = "AD\tAndorra\nAT\tÖsterreich\nES\tEspaña\n";
    private const string Json = """
        [
         { "key": "AD", "value": "Andorra" },
         { "key": "AT",
           "value": "Österreich" }, { "key": "ES", "value": "Espa\u00f1a" }
        ]
        """;

    private readonly FakeCluster _cluster = new();

    public static TheoryData<string, string, string> Understood => new()
    {
        { "utf-16", "rows.tsv", Tsv },
        { "utf-16BE", "rows.tsv", Tsv },
        { "utf-32", "rows.tsv", Tsv },
        { "utf-16", "rows.csv", "key,value\r\nAD,Andorra\r\nAT,Österreich\r\nES,España\r\n" },
        { "utf-8", "rows.tsv", Tsv.Replace('\n', '\r') },
        { "utf-8", "rows.tsv", "AD\tAndorra\rAT\tÖsterreich\r\nES\tEspaña\n" },
        { "utf-8", "rows.csv", "Countries\r\rkey;value\r" + Tsv.Replace('\t', ';').Replace('\n', '\r') },
        { "utf-8", "rows.tsv", Tsv + "\n\n \n\t\n" },
        { "utf-8", "rows.tsv", "\r\n" + Tsv.Replace("\n", "\r\n\r\n") },
        { "utf-8", "rows.csv", "key,value\r\n\"AD\",\"Andorra\"\r\n\"AT\",Österreich\r\n\r\n,\r\nES,España" },
        { "utf-8", "rows.csv", "\"Value\";\" KEY \";;\nAndorra;AD;;\nÖsterreich;AT\nEspaña;ES;;\n" },
        { "utf-8", "rows.txt", "key;value;cf\nAD;Andorra;\nAT;Österreich;default\nES;España\n" },
        { "utf-8", "rows.csv", "key, value\n\"AD\", \"Andorra\"\n  \nAT , Österreich\nES, España\n" },
        { "utf-8", "rows.tsv", Tsv.Replace("\n", "\t\n") },
        { "utf-8", "rows.csv", "sep=;\r\nkey;value\r\nAD;Andorra\r\nAT;Österreich\r\nES;España\r\n" },
        { "utf-8", "rows.csv", "key,value\rAD,Andorra\rAT,Österreich\rES,España\r" },
        { "utf-16", "rows.csv", "key\tvalue\r\n" + Tsv },
        { "utf-8", "rows.csv", "Countries\t\n\t\n\"Key\"\t\"Value\"\n" + Tsv },
        { "utf-8", "rows.csv", Tsv },
        { "utf-8", "rows.txt", "Countries\nkey\tvalue\n" + Tsv },
        { "utf-8", "rows.csv", "[3] \"Countries\nas of,May\n,\nkey,value\n" + Tsv.Replace('\t', ',') },
        { "utf-8", "rows.csv", "sep=|\nCountries|\nkey|value\n" + Tsv.Replace('\t', '|') },
        { "utf-8", "rows.json", Json },
        { "utf-16", "rows.ndjson", Json },
        { "utf-8", "rows.txt", Json.Trim('[', ']', '\n').Replace("},", "}") },
        { "utf-8", "rows.ndjson",
            "\n{\"key\":\"AD\",\"value\":\"Andorra\"}\r\n\r\n{\"key\":\"AT\",\"value\":\"Österreich\"}\n"
                + "{\"value_b64\":\"RXNwYcOxYQ==\",\"key\":\"ES\"}" },
    };

    [Theory]
    [MemberData(nameof(Understood))]
    public async Task A_file_gives_the_same_rows_however_it_was_saved(string encoding, string name, string text)
    {
        Encoding saved = Encoding.GetEncoding(encoding);
        byte[] bytes = [.. saved.GetPreamble(), .. saved.GetBytes(text)];
        File.WriteAllBytes(PathOf(name), bytes);
        await ExpectRowsAsync($"import {PathOf(name)}");

        using (var packed = new GZipStream(File.Create(PathOf(name + ".gz")), CompressionLevel.Fastest))
            packed.Write(bytes);
        await ExpectRowsAsync($"import {PathOf(name)}.gz");
    }

    [Theory]
    [InlineData("windows-1252")]
    [InlineData("cp1252")]
    [InlineData("utf-16le")]
    [InlineData("utf-16be")]
    public async Task An_option_selects_an_encoding_that_cannot_be_detected_automatically(string name)
    {
        Encoding legacy = name.EndsWith("1252", StringComparison.Ordinal) ? Encoding.Latin1 : Encoding.GetEncoding(name);
        File.WriteAllBytes(PathOf("rows.tsv"), legacy.GetBytes(Tsv));
        string refused = await ExpectErrorAsync("BadLine", $"import {PathOf("rows.tsv")}");
        Assert.Contains("; nothing was written", refused);
        Assert.Contains("--encoding ", refused);
        await ExpectRowsAsync($"import {PathOf("rows.tsv")} --encoding {name}");
    }

    public static TheoryData<string, byte[], string, string> NotUnderstood => new()
    {
        { "rows.tsv", [.. "AD\tAndorra\nAT\t"u8, 0xD6, .. "sterreich\n"u8], "",
            @"line 2: character 4, \xd6, is not UTF-8; " },
        { "rows.tsv", [.. "AD\tAndorra\nAT\t"u8, 0xC3], "", @"line 2: character 4, \xc3, is not UTF-8; " },
        { "rows.tsv", [0xFF, 0xFE, (byte)'a', 0, (byte)'\t', 0, 0, 0xD8, (byte)'b', 0], "",
            "line 1: character 3 is no text in utf-16" },
        { "rows.tsv", [.. "a\t"u8, 0x82, (byte)'\n'], "--encoding shift_jis",
            "line 1: character 3 is no text in shift_jis" },
        { "rows.xlsx", [.. "PK\x03\x04"u8, 0, 0, 0xFF], "", "save a workbook as CSV, and unpack an archive" },
        { "rows.tsv", [0xEF, 0xBB, 0xBF, .. "a\tb\rc\t"u8, 0xD6], "", @"line 2: character 3, \xd6, is not UTF-8; " },
        { "rows.csv", [.. "key,value\r\na,"u8, 0xD6], "", @"line 2: character 3, \xd6, is not UTF-8; " },
        { "rows.json", [.. "[\n{\"key\":\""u8, 0xD6, .. "\"}]"u8], "", @"line 2: character 9, \xd6, is not UTF-8; " },
        { "rows.tsv", [.. "a\tb\nc\td\0\n"u8], "", "line 2: a zero byte is not text" },
        { "rows.gz", [0x1F, 0x8B, 8, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9], "", "line 1: the compressed file is damaged" },
        { "rows.csv", [.. "Countries\nname,code\na,b\n"u8], "", "line 1: the first line must name the columns" },
        { "rows.csv", [.. "Countries\n\nkey,value\na,b,c\n"u8], "", "line 4: more columns" },
        { "rows.csv", [.. "key,value,note\na,b,c\n"u8], "", "line 1: unknown column 'note'" },
        { "rows.csv", [.. "key,value\na,b\n\"c\",\"d\ne,f\n"u8], "", "line 3: a quote is not closed" },
        { "rows.csv", [.. "key,value\na,b,c\n"u8], "", "line 2: more columns than the first line names" },
        { "rows.csv", [.. "key,value\na\n"u8], "", "line 2: no value" },
        { "rows.csv", [.. "key,value,cf\na,b,rows\n"u8], "", "line 2: 'rows' is not a column family" },
        { "rows.json", [.. "[{\"key\":\"a\",\"value\":\"b\"},\n{\"key\":\"c\",\"value\":\"d\",\"note\":\"e\"}]"u8], "",
            "line 2: unknown name 'note'" },
        { "rows.json", [.. "[{\"key\":\"a\",\"value\":\"b\"},\n{\"key\":\"c\",\"value\":\"d\"}"u8], "", "line 2: not JSON" },
        { "rows.tsv", [.. "\nvalue\tkey\nb\ta\n"u8], "", "line 2: this line looks like the names of the columns" },
        { "rows.json", [.. "{\"rows\":[{\"key\":\"a\",\"value\":\"b\"}],\"error\":{}}"u8], "", "has failed" },
        { "rows.json", [.. "{\"rows\":[{\"key\":\"a\",\"value\":\"b\"}]"u8], "", "line 1: not JSON" },
        { "rows.json", [.. "{\"rows\":{}}"u8], "", "'rows' is not an array" },
        { "rows.json", [.. "{\"rows\":[[]]}"u8], "", "not a JSON object" },
        { "rows.json", [.. "{\"key\":\"a\",\"found\":false}"u8], "", "no value" },
        { "rows.json", [.. "// rows\n[]"u8], "", "line 1: not JSON" },
        { "rows.json", [.. "[\n[1]]"u8], "", "line 2: not a JSON object" },
    };

    [Theory]
    [MemberData(nameof(NotUnderstood))]
    public async Task A_file_that_cannot_be_read_changes_nothing(
        string name, byte[] bytes, string options, string reason)
    {
        File.WriteAllBytes(PathOf(name), bytes);
        string output = await ExpectErrorAsync("BadLine", $"import {PathOf(name)} {options}");
        Assert.Contains(reason, output);
        Assert.Contains("nothing was written", output);
        Assert.Equal(0, _cluster.Puts);
    }

    [Fact]
    public async Task A_truncated_compressed_file_changes_nothing()
    {
        byte[] whole = Pack(string.Concat(Enumerable.Repeat(Tsv, 10_000)));
        foreach (int length in new[] { 2, 20, whole.Length / 2, whole.Length - 8, whole.Length - 1 })
        {
            File.WriteAllBytes(PathOf("cut.gz"), whole[..length]);
            Assert.Contains("cut short", await ExpectErrorAsync("BadLine", $"import {PathOf("cut.gz")}"));
        }
        Assert.Equal(0, _cluster.Puts);
    }

    [Fact]
    public async Task A_compressed_file_may_have_several_streams()
    {
        File.WriteAllBytes(PathOf("rows.gz"), [.. Pack(Tsv[..5]), .. Pack(Tsv[5..])]);
        await ExpectRowsAsync($"import {PathOf("rows.gz")}");
    }

    [Fact]
    public async Task A_line_that_is_too_long_is_refused()
    {
        File.WriteAllText(PathOf("rows.tsv"), "a\tb\nc\t" + new string('d', TransferFormats.LineMaxBytes));
        Assert.Contains("line 2: the line is longer",
            await ExpectErrorAsync("BadLine", $"import {PathOf("rows.tsv")}"));
    }

    [Fact]
    public async Task With_the_bytes_encoding_a_file_may_hold_any_bytes()
    {
        File.WriteAllBytes(PathOf("rows.tsv"), [.. "\uFEFFa\t"u8, 0xFF, 0, 0xD6, .. "\rb\r\n"u8]);
        await RunAsync($"import {PathOf("rows.tsv")} --encoding bytes");
        await ExpectAsync(["get a"], @"\xff\x00\xd6\x0db");
    }

    [Fact]
    public async Task A_refusal_says_how_to_store_the_text_and_how_to_store_the_bytes()
    {
        File.WriteAllBytes(PathOf("rows.tsv"), [.. "caf"u8, 0xE9, .. "\t1\n"u8]);
        string refused = await ExpectErrorAsync("BadLine", $"import {PathOf("rows.tsv")}");
        Assert.Contains(@"line 1: character 4, \xe9, is not UTF-8; to store the text in UTF-8, ", refused);
        Assert.Contains("as in --encoding windows-1252; to store the bytes of a tsv file as they are, add --encoding bytes",
            refused);
        await RunAsync($"import {PathOf("rows.tsv")} --encoding windows-1252");
        await ExpectAsync(["scan '' ''"], "café\t1", "(1 rows)");
        await RunAsync("del café");
        await RunAsync($"import {PathOf("rows.tsv")} --encoding bytes");
        await ExpectAsync(["scan '' ''"], "caf\\xe9\t1", "(1 rows)");
    }

    [Fact]
    public async Task The_bytes_encoding_is_refused_for_a_file_that_is_not_tsv()
    {
        File.WriteAllBytes(PathOf("rows.csv"), [.. "key,value\na,"u8, 0xE9, (byte)'\n']);
        string refused = await ExpectErrorAsync("BadOption", $"import {PathOf("rows.csv")} --encoding bytes");
        Assert.Contains("is read as csv; name the encoding", refused);
        Assert.Equal(0, _cluster.Puts);
    }

    [Fact]
    public async Task A_tsv_file_with_a_header_needs_its_format()
    {
        File.WriteAllText(PathOf("rows.tsv"), "Key\tValue\nAD\t\"Andorra\"\n");
        Assert.Contains("line 1: this line looks like the names of the columns; add --format csv",
            await ExpectErrorAsync("BadLine", $"import {PathOf("rows.tsv")}"));
        Assert.Equal(0, _cluster.Puts);
        using var log = new StringWriter();
        var session = new ShellSession(_cluster, _cluster, null, null, new ShellOptions { Log = log });
        Assert.Equal(0, await session.ExecuteAsync(["import", PathOf("rows.tsv"), "--format", "tsv"], Stream.Null));
        Assert.Contains("--format csv", log.ToString());
        await ExpectAsync(["get Key", "get AD"], "Value", "\"Andorra\"");
        await RunAsync($"import {PathOf("rows.tsv")} --format csv");
        await ExpectAsync(["get AD"], "Andorra");
    }

    [Fact]
    public async Task A_tsv_file_with_quoted_fields_needs_its_format_and_an_export_does_not()
    {
        File.WriteAllText(PathOf("rows.tsv"), "\n\"AD\"\t\"An \"\"d\"\"\"\r\n\"AT\"\t\"a\tb\"\t\"lock\"\r\n");
        Assert.Contains("line 2: the fields are in quotes; add --format csv",
            await ExpectErrorAsync("BadLine", $"import {PathOf("rows.tsv")}"));
        Assert.Equal(0, _cluster.Puts);
        await RunAsync($"import {PathOf("rows.tsv")} --format csv");
        await ExpectAsync(["get AD"], "An \"d\"");

        var exported = new System.Buffers.ArrayBufferWriter<byte>();
        new TsvFormat().Append(exported, new TransferRow(default, "\"q\""u8.ToArray(), "\"v\""u8.ToArray()));
        File.WriteAllBytes(PathOf("rows.tsv"), exported.WrittenSpan);
        await RunAsync($"import {PathOf("rows.tsv")}");
        await ExpectAsync(["get '\"q\"'"], "\"v\"");
    }

    [Theory]
    [InlineData("Countries\t2026\n\nKey\tValue\nAD\tAndorra\n",
        "line 3 of '.*' looks like a spreadsheet's column names")]
    [InlineData("AD\tfirst\nAT\tb\nAD\tAndorra\n", "line 3 of '.*' repeats the key of an earlier row")]
    [InlineData("AD\t1\nAD\t2\nAD\tAndorra\n", "2 rows of '.*' repeat the key of an earlier row, first in line 2")]
    [InlineData("AD\tAndorra\nAD\tanother row\tlock\n", @"\A\z")]
    public async Task A_title_or_a_repeated_key_gets_a_note(string text, string note)
    {
        File.WriteAllText(PathOf("rows.tsv"), text);
        using var log = new StringWriter();
        var session = new ShellSession(_cluster, _cluster, null, null, new ShellOptions { Log = log });
        Assert.Equal(0, await session.ExecuteAsync(["import", PathOf("rows.tsv")], Stream.Null));
        Assert.Matches(note, log.ToString());
        await ExpectAsync(["get AD"], "Andorra");
    }

    [Fact]
    public void The_search_for_repeated_keys_says_when_it_has_reached_its_limit()
    {
        var keys = new RepeatedKeys(maxKeys: 2);
        foreach ((int line, byte key) in "abca"u8.ToArray().Index())
            keys.Add(new(default, new[] { key }, default), line + 1);
        Assert.Collection(keys.Describe("f"),
            note => Assert.Contains("line 4", note), note => Assert.Contains("only the first 2 keys", note));
    }

    [Fact]
    public async Task The_rows_of_json_output_and_of_the_HTTP_API_are_imported()
    {
        await RunAsync(@"put \xff \xfe", "put a b");
        using var scan = System.Text.Json.JsonDocument.Parse((await RunAsync("scan '' '' --json")).Output);
        File.WriteAllText(PathOf("rows.json"),
            $$"""{{scan.RootElement.GetProperty("rows")}} {"keyBase64":"/Q==","value":"c","version":7}""");
        await RunAsync(@"del \xff", "del a");
        await LinesAsync($"import {PathOf("rows.json")}");
        await ExpectAsync(["scan '' ''"], "a\tb", "\\xfd\tc", "\\xff\t\\xfe", "(3 rows)");
    }

    [Theory]
    [InlineData("rows.json")]
    [InlineData("rows.ndjson")]
    public async Task The_whole_output_of_scan_and_get_is_imported(string name)
    {
        await RunAsync(@"put \xff \xfe", "put a b", "put c d");
        string printed = (await RunAsync("scan b '' --json", "get a --json", "scan x y --json")).Output;
        File.WriteAllText(PathOf(name), printed + """{"stamp":"s","rows":[{"key":"e","value":"f"}],"next":"ZQ"}""");
        await RunAsync("del --range '' ''");
        await LinesAsync($"import {PathOf(name)}");
        await ExpectAsync(["scan '' ''"], "a\tb", "c\td", "e\tf", "\\xff\t\\xfe", "(4 rows)");
    }

    [Theory]
    [InlineData("rows.csv")]
    [InlineData("rows.tsv")]
    public async Task An_export_keeps_a_row_that_looks_like_a_header(string name)
    {
        await RunAsync("put a ''\nput key value\nput z 1");
        await RunAsync($"export {PathOf(name)}");
        await RunAsync("del a\ndel key\ndel z");
        await RunAsync($"import {PathOf(name)}");
        await ExpectAsync(["scan '' ''"], "a\t", "key\tvalue", "z\t1", "(3 rows)");
    }

    /// <summary>The files are longer than the readers' buffers, which then end inside characters and lines.</summary>
    [Theory]
    [InlineData("rows.tsv", "", "k\t", "")]
    [InlineData("rows.csv", "key,value\r\n", "k,", "")]
    [InlineData("rows.json", "", "{\"key\":\"k\",\"value\":\"", "\"}")]
    public async Task Long_text_is_read_whole_and_a_byte_that_is_no_text_is_refused_with_its_line(
        string name, string header, string before, string after)
    {
        const int Rows = 6;
        var random = new Random(11);
        string value = string.Concat(random.GetItems(["é", "象", "🐘", "\uFEFF", "\uFFFD", "a"], 40_000));
        string rows = header + string.Concat(Enumerable.Repeat($"{before}{value}{after}\r\n", Rows));
        foreach (byte bad in new byte[] { 0xFF, 0 })
        {
            File.WriteAllBytes(PathOf(name), [.. Encoding.UTF8.GetBytes(rows + before), bad]);
            Assert.Contains($", line {Rows + (header == "" ? 1 : 2)}: ",
                await ExpectErrorAsync("BadLine", $"import {PathOf(name)}"));
        }
        File.WriteAllText(PathOf(name), rows);
        await LinesAsync($"import {PathOf(name)}");
        await ExpectAsync(["get k"], value);
    }

    protected override Task<ShellHost> StartHostAsync() =>
        Task.FromResult(new ShellHost(_cluster, _cluster, Faults: null, Nodes: null));

    protected override Task StopHostAsync() => Task.CompletedTask;

    private static byte[] Pack(string text)
    {
        using var file = new MemoryStream();
        using (var packed = new GZipStream(file, CompressionLevel.NoCompression))
            packed.Write(Encoding.UTF8.GetBytes(text));
        return file.ToArray();
    }

    private async Task ExpectRowsAsync(string import)
    {
        (string output, int exitCode) = await RunAsync(import);
        Assert.StartsWith("imported 3 rows in ", output);
        Assert.Equal(0, exitCode);
        await ExpectAsync(["scan '' ''", "del AD", "del AT", "del ES"], [.. s_stored, "OK", "OK", "OK"]);
    }
}
