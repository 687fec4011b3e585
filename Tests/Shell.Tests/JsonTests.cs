using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Shell.Tests;

public sealed class JsonTests
{
    private readonly FakeCluster _cluster = new();

    [Theory]
    [InlineData("put a 1", """{"ok":true}""")]
    [InlineData("put k 1 --if-version 0", """{"ok":false,"key":"k","version":1}""", 3)]
    [InlineData("txn if x 1 put a 1", """{"ok":false,"key":"x","version":0}""", 3)]
    [InlineData("cas k x y", """{"ok":false,"found":true,"value":"é <v>"}""", 3)]

    [InlineData("get k", """{"key":"k","found":true,"value":"é <v>"}""")]
    [InlineData("get x", """{"key":"x","found":false}""")]
    [InlineData(@"get \xff", """{"keyBase64":"/w==","found":true,"valueBase64":"/gA="}""")]
    [InlineData("stat k", """{"key":"k","found":true,"version":1,"bytes":6,"expiresInSeconds":null}""")]
    [InlineData("count", """{"count":2}""")]
    [InlineData("scan '' ''", """{"rows":[{"key":"k","value":"é <v>"},{"keyBase64":"/w==","valueBase64":"/gA="}]}""")]
    [InlineData("scan '' l --keys-only", """{"rows":[{"key":"k"}]}""")]
    [InlineData("scan b a", """{"rows":[]}""")]
    [InlineData("del --prefix k", """{"ok":true,"deleted":1}""")]
    [InlineData("split m", """{"ok":true}""")]
    [InlineData("balance status", """{"state":"on","underWay":[],"recent":[]}""")]
    [InlineData("streams", """{"queues":[]}""")]
    [InlineData("streams dead", """{"deadLetters":[]}""")]
    [InlineData("calls", """{"targets":[]}""")]
    [InlineData("calls dead", """{"deadLetters":[]}""")]
    [InlineData("calls discard all", """{"ok":true,"deleted":0}""")]
    [InlineData("reminders", """{"reminders":[],"total":0}""")]
    [InlineData("moves", """{"moves":[]}""")]
    [InlineData("state indexes", """{"indexes":[]}""")]
    [InlineData("state collections", """{"types":[]}""")]
    [InlineData("state collections t k", """{"collections":[]}""")]
    [InlineData("state get t k", """{"version":0,"found":false}""")]
    [InlineData("backups", """{"backup":null,"chains":[]}""")]
    [InlineData("status --health", """{"health":[],"backup":null}""")]
    public async Task A_command_prints_one_document(string command, string document, int code = 0) => Assert.Equal(
        $"OK\nOK\n{document}\n0\n",
        await RunAsync($"put k 'é <v>'\nput \\xff \\xfe\\x00\n{command} --json\ncount --cf lock\n", code));

    [Theory]
    [InlineData("status", "replicas", "role", "leader")]
    [InlineData("nodes", "nodes", "node", "node-1")]
    [InlineData("groups", "groups", "group", "g1")]
    [InlineData("top", "nodes", "state", "up")]
    [InlineData("help", "commands", "name", "put")]
    public async Task Lists_hold_objects(string command, string list, string property, string value) => Assert.Contains(
        JsonElement.Parse(await RunAsync($"{command} --json\n")).GetProperty(list).EnumerateArray(),
        item => item.GetProperty(property).GetString() == value);

    [Theory]
    [InlineData("stauts --json", "UnknownCommand")]
    [InlineData("get --json", "BadArgument")]
    [InlineData("get k --json --raw", "BadOption")]
    [InlineData("get k --json --json", "BadOption")]
    [Testing.UnixData("export /dev/stdout --json", "BadOption")]
    [InlineData("backup - --json", "BadOption")]
    public async Task An_error_is_a_document_too(string line, string code) => Assert.Equal(code,
        JsonElement.Parse(await RunAsync($"{line}\n", 1)).GetProperty("error").GetProperty("code").GetString());

    [Fact]
    public async Task A_list_that_fails_halfway_is_closed_before_its_error() => Assert.Matches(
        """\AOK\nOK\n\{"rows":\[\],"error":\{"code":"Unavailable","message":"line 3, scan: [^\n]*"\}\}\n\z""",
        await RunAsync("kill node-1\nkill node-2\nscan '' '' --json\n", 1));

    [Theory]
    [InlineData("put k -- --json\nget k", "--json")]
    [InlineData("put k '--json'\nget k", "--json")]
    [InlineData("put k -- --help\nget k", "--help")]
    [InlineData("put k -h\nget k", "-h")]
    [InlineData("put '--json' v\ncount --prefix --json", "1")]
    [InlineData("put '--help' v\ncount --prefix --help", "1")]
    public async Task Values_that_look_like_the_options_stay_values(string lines, string printed) =>
        Assert.Equal($"OK\n{printed}\n", await RunAsync(lines));

    [Fact]
    public async Task Bench_keeps_its_errors_as_text() =>
        Assert.StartsWith("ERR BadArgument: ", await RunAsync("bench scan --json", 1));

    [Fact]
    public async Task A_long_scan_is_one_line_without_control_characters()
    {
        const string Value = "\e[2J\u009b\u007f\n象🐘";
        for (int number = 0; number < 3000; number++) await _cluster.PutAsync($"k{number}", Value);
        string line = (await RunAsync("scan '' '' --json"))[..^1];
        Assert.DoesNotContain(line, char.IsControl);
        Assert.Equal(Enumerable.Repeat(Value, 3000), JsonElement.Parse(line).GetProperty("rows").EnumerateArray()
            .Select(row => row.GetProperty("value").GetString()));
    }

    [Fact]
    public async Task A_watch_prints_a_document_for_each_change()
    {
        var output = new Pipe();
        using var lines = new StreamReader(output.Reader.AsStream());
        Task<int> watch = Session().ExecuteAsync(["watch", "--json", "--limit", "2"], output.Writer.AsStream());
        Assert.Equal("""{"kind":"start"}""", await lines.ReadLineAsync());
        await RunAsync("put k v\ndel k\n");
        Assert.Equal("""{"kind":"put","key":"k","version":1,"value":"v"}""", await lines.ReadLineAsync());
        Assert.StartsWith("""{"kind":"delete","key":"k","version":""", await lines.ReadLineAsync());
        Assert.Equal(0, await watch);
    }

    [Fact]
    public void A_nested_state_is_one_line_and_keeps_its_numbers_and_escapes()
    {
        var text = new StringBuilder();
        using var json = new JsonResult(part => text.Append(Encoding.UTF8.GetString(part)));
        json.Nested("state", "{\r\n\t\"a\":1.50,\"b\":\"\\ud800\u009b\"}"u8).EndDocument();
        Assert.Equal("""{"state":{"a":1.50,"b":"\ud800\u009B"}}""" + "\n", text.ToString());
    }

    private ShellSession Session() =>
        new(_cluster, _cluster, _cluster, _cluster, new ShellOptions { Log = TextWriter.Null });

    private async Task<string> RunAsync(string input, int expectedCode = 0)
    {
        using var output = new MemoryStream();
        int code = await Session().RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(input)), output);
        string text = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(code == expectedCode, text);
        return text;
    }
}
