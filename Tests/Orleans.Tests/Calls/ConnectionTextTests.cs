using System.CommandLine;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Client;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests wrong connection strings, wherever they can be given. The message says what is wrong, but shows no
/// value of the connection string.</summary>
public sealed class ConnectionTextTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("connections-").FullName;

    public static TheoryData<string> Wrong { get; } =
    [
        "",
        "Username=secret",
        "Host=db;Prot=secret",
        "Host=db;Prot=",
        "x=",
        "secret",
        "Host=db;Port=secret",
        "Host=db;SSL Mode=secret",
        "Host=db;Password='secret",
        "Host=db;Password=a;secret=b",
    ];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Wrong))]
    public void A_wrong_connection_string_of_a_silo_is_refused_without_showing_it(string text)
    {
        IConfiguration given = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            [$"{SiloSettings.Section}:Name"] = "silo-1",
            [$"{SiloSettings.Section}:Clustering"] = "postgresql",
            [$"{SiloSettings.Section}:Database"] = text,
        }).Build();
        Assert.Null(SiloSettings.Read(given, out IReadOnlyList<string> problems));
        RequireHidden(Assert.Single(problems), "--database");
    }

    [Theory]
    [MemberData(nameof(Wrong))]
    public void A_wrong_connection_string_of_a_slot_is_refused_without_showing_it(string text)
    {
        string path = Path.Combine(_directory, "slots.json");
        string quoted = JsonSerializer.Serialize(text);
        File.WriteAllText(path, $$"""{"slot-1": {"connection": {{quoted}} } }""");
        Assert.Null(SlotFile.Read(path, out string problem));
        RequireHidden(problem, "slot-1");
    }

    [Theory]
    [MemberData(nameof(Wrong))]
    public void A_wrong_connection_string_of_the_kv_tool_is_refused_without_showing_it(string text)
    {
        var arguments = new KvArguments();
        ParseResult parsed = arguments.Root.Parse([$"--database={text}", "status"]);
        RequireHidden(Assert.Throws<ArgumentException>(() => arguments.Read(parsed)).Message, "--database");
    }

    [Theory]
    [InlineData("get a --gateways X --cf lock --verbose", "--gateways X --verbose -- get a --cf lock")]
    [InlineData("--no-color get --timeout=9 a", "--no-color --timeout=9 -- get a")]
    [InlineData("wait whole --timeout 9 --help", "-- wait whole --timeout 9 --help")]
    [InlineData("scan --prefix --verbose", "-- scan --prefix --verbose")]
    [InlineData("put a -- --gateways", "-- put a -- --gateways")]
    public void The_kv_tool_takes_its_options_after_the_command_too(string typed, string arranged) =>
        Assert.Equal(arranged, string.Join(' ', new KvArguments().Split(typed.Split(' '))));

    private static void RequireHidden(string problem, string place)
    {
        Assert.Contains(place, problem, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", problem, StringComparison.Ordinal);
    }
}
