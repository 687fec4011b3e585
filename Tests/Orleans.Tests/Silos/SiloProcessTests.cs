using System.Globalization;
using System.Text.RegularExpressions;
using Orleans.Raft.Backups;
using Orleans.Raft.Client;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the silo and the kv tool as processes.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class SiloProcessTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("silo-").FullName;
    private readonly int _siloPort = FreePort();
    private readonly int _gatewayPort = FreePort();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_killed_silo_keeps_its_data_and_refuses_to_start_with_other_nodes()
    {
        using (ProgramProcess silo = ProgramProcess.Start("Silo", Arguments("silo-1")))
        {
            Assert.Equal("ready silo-1", await silo.ReadLineAsync());
            Assert.Equal((0, "OK\n", ""), await KvAsync("put", "a", "1 2"));
            silo.Kill();
        }
        using (ProgramProcess silo = ProgramProcess.Start("Silo", Arguments("silo-1")))
        {
            Assert.Equal("ready silo-1", await silo.ReadLineAsync());
            Assert.Equal((0, "1 2\n", ""), await KvAsync("get", "a"));
            Assert.Equal((0, "OK\n", ""), await KvAsync("put", "--cf", "lock", "a", "3"));
            (int code, _, string errors) = await ProgramProcess.RunAsync("Silo", Arguments("silo-1"));
            Assert.Equal(2, code);
            Assert.StartsWith("ERR PortInUse: OrleansRaft:SiloPort (--silo-port) is ", errors,
                StringComparison.Ordinal);
            // Another silo of the same name is refused, even if its data is in another directory.
            (code, _, errors) = await ProgramProcess.RunAsync("Silo", "--name", "silo-1", "--nodes", "silo-1", "--data",
                Path.Combine(_directory, "other"), "--membership", Path.Combine(_directory, "membership.json"),
                "--silo-port", $"{FreePort()}", "--gateway-port", $"{FreePort()}");
            Assert.Equal(2, code);
            Assert.StartsWith(
                $"ERR NameTaken: a silo named silo-1 is already running at 127.0.0.1:{_siloPort} on host ",
                OneLine(errors), StringComparison.Ordinal);
            Assert.Equal((0, "3\n", ""), await KvAsync("get", "--cf", "lock", "a"));
            silo.Kill();
        }
        (int exitCode, string output, string reason) =
            await ProgramProcess.RunAsync("Silo", Arguments("silo-1,silo-2,silo-3"));
        Assert.Equal(2, exitCode);
        Assert.Empty(output);
        Assert.StartsWith("ERR Start: ", OneLine(reason), StringComparison.Ordinal);
        Assert.Contains("nodes", reason, StringComparison.Ordinal);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_that_lost_its_disk_starts_only_once_it_can_restore_its_backups()
    {
        string place = Directory.CreateDirectory(Path.Combine(_directory, "backups")).FullName;
        using (ProgramProcess silo =
            ProgramProcess.Start("Silo", [.. Arguments("silo-1"), "--backup-to", place, "--backup-every", "1s"]))
        {
            Assert.Equal("ready silo-1", await silo.ReadLineAsync());
            await using StoreClient client =
                await StoreClient.ConnectAsync(builder => builder.UseGatewayHosts($"127.0.0.1:{_gatewayPort}"));
            await client.Store.PutAsync("a", "1");
            DateTimeOffset written = TimeProvider.System.GetUtcNow();
            await RaftTestCluster.WaitAsync("there is a new backup", async () =>
                (await BackupRecords.Schedule.ReadAsync(client.Store, default)).Record?.Good?.Moment > written);
        }
        await ExpectRefusalAsync("cannot become a standby", "--follow", place);
        Directory.Delete(Path.Combine(_directory, "silo-1"), recursive: true);

        await ExpectRefusalAsync("There is no folder", "--restore-from", place + "-mistyped");
        await ExpectRefusalAsync("waits for its restore");
        using ProgramProcess restored = ProgramProcess.Start("Silo", [.. Arguments("silo-1"), "--restore-from", place]);
        Assert.Equal("ready silo-1", await restored.ReadLineAsync());
        Assert.Equal((0, "1\n", ""), await KvAsync("get", "a"));

        async Task ExpectRefusalAsync(string reason, params string[] options)
        {
            (int code, string output, string errors) =
                await ProgramProcess.RunAsync("Silo", [.. Arguments("silo-1"), .. options]);
            Assert.Equal((2, ""), (code, output));
            Assert.Contains(reason, errors, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_silo_without_a_gateway_serves_and_stops()
    {
        using ProgramProcess silo = ProgramProcess.Start("Silo", [.. Arguments("silo-1")[..^1], "0"]);
        Assert.Equal("ready silo-1", await silo.ReadLineAsync());
        silo.Terminate();
        Assert.Equal(0, (await silo.EndAsync()).ExitCode);
    }

    /// <summary>Orleans distinguishes the runs of a silo by their start times, in whole seconds.</summary>
    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_starts_again_after_its_machines_clock_was_set_back()
    {
        using (ProgramProcess silo = ProgramProcess.Start("Silo", Arguments("silo-1")))
        {
            Assert.Equal("ready silo-1", await silo.ReadLineAsync());
            silo.Terminate();
            Assert.Equal(0, (await silo.EndAsync()).ExitCode);
        }
        string file = Path.Combine(_directory, "membership.json");
        string rows = await File.ReadAllTextAsync(file);
        string later = Regex.Replace(rows, "(?<=@)[0-9]+", second =>
            (int.Parse(second.Value, CultureInfo.InvariantCulture) + 3600).ToString(CultureInfo.InvariantCulture));
        Assert.NotEqual(rows, later);
        await File.WriteAllTextAsync(file, later);
        using ProgramProcess again = ProgramProcess.Start("Silo", Arguments("silo-1"));
        Assert.Equal("ready silo-1", await again.ReadLineAsync());
    }

    [Theory]
    [InlineData("--name", "nobody")]
    [InlineData("--silo-port", "0")]
    [InlineData("--nonsense", "1")]
    [InlineData("--cluster-id", "")]
    [InlineData("--data", "--verbose")]
    public async Task Bad_options_exit_with_2_and_one_line_of_reason(string option, string value)
    {
        (int exitCode, string output, string errors) = await ProgramProcess.RunAsync("Silo", option, value);
        Assert.Equal(2, exitCode);
        Assert.Empty(output);
        Assert.StartsWith("ERR BadOption: ", OneLine(errors), StringComparison.Ordinal);
        Assert.Contains(option, errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_tool_says_that_no_silo_can_be_reached()
    {
        (int exitCode, string output, string errors) = await KvAsync("get", "a");
        Assert.Equal(2, exitCode);
        Assert.Empty(output);
        Assert.StartsWith("ERR Start: no silo of cluster ", OneLine(errors), StringComparison.Ordinal);
        (exitCode, _, errors) = await ProgramProcess.RunAsync("Client", "--gateways", "nowhere:0", "get", "a");
        Assert.Equal(2, exitCode);
        Assert.StartsWith("ERR BadOption: --gateways: 'nowhere:0' ", OneLine(errors), StringComparison.Ordinal);
        (exitCode, _, errors) = await ProgramProcess.RunAsync("Client", "--nonsense", "get", "a");
        Assert.Equal(2, exitCode);
        Assert.StartsWith("ERR BadOption: There is no option --nonsense.", OneLine(errors), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_tool_explains_itself_without_a_silo()
    {
        (int exitCode, string output, _) = await KvAsync("--help");
        Assert.Equal(0, exitCode);
        Assert.Matches(@"(?s)Usage:\s+kv \[options\].*--gateways.*Commands:\s+put +Sets", output);
        Assert.DoesNotContain("Orleans.Raft.Client", output, StringComparison.Ordinal);
        (exitCode, output, _) = await KvAsync("put", "--help");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("put K V", output, StringComparison.Ordinal);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_tool_gives_up_on_a_tunnel_with_another_port_and_on_another_cluster()
    {
        using ProgramProcess silo = ProgramProcess.Start("Silo", Arguments("silo-1"));
        Assert.Equal("ready silo-1", await silo.ReadLineAsync());
        await using var other = new ForwardedPort("127.0.0.1:0", _gatewayPort);
        (int exitCode, string output, string errors) = await ProgramProcess.RunAsync("Client",
            "--gateways", other.Entrance, "--connect-within", "2", "put", "a", "1");
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Matches($"^ERR Start: .* at {other.Entrance} within 2 s .* the same port number", OneLine(errors));

        (exitCode, _, errors) = await KvAsync("--cluster-id", "shop", "--connect-within", "3600", "get", "a");
        Assert.Equal(2, exitCode);
        Assert.Matches("belongs to cluster 'orleans-raft', not to 'shop'.* --cluster-id orleans-raft", OneLine(errors));
    }

    /// <summary>Other systems may have only one loopback address.</summary>
    [LinuxFact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_tool_works_through_a_tunnel_with_the_gateways_port()
    {
        using ProgramProcess silo = ProgramProcess.Start("Silo", Arguments("silo-1"));
        Assert.Equal("ready silo-1", await silo.ReadLineAsync());
        await using var same = new ForwardedPort($"127.0.0.2:{_gatewayPort}", _gatewayPort);
        Assert.Equal((0, "(nil)\n", ""),
            await ProgramProcess.RunAsync("Client", "--gateways", same.Entrance, "--connect-within", "3600", "get", "a"));
    }

    private string[] Arguments(string nodes) =>
    [
        "--name", "silo-1", "--nodes", nodes, "--data", _directory, "--silo-port", $"{_siloPort}", "--gateway-port",
            $"{_gatewayPort}",
    ];

    private Task<(int ExitCode, string Output, string Errors)> KvAsync(params string[] command) =>
        ProgramProcess.RunAsync("Client", ["--gateways", $"127.0.0.1:{_gatewayPort}", .. command]);

    private static string OneLine(string text)
    {
        Assert.Equal(text.Length - 1, text.IndexOf('\n', StringComparison.Ordinal));
        return text;
    }
}
