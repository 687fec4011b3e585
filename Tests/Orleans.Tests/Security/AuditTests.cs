using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;
using Orleans.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs the commands of <c>kv</c> with each kind of token, and reads the silos' audit log.</summary>
[Collection(nameof(SecuredCluster))]
public sealed class AuditTests(SecuredCluster cluster) : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("audit-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_request_to_the_controller_is_logged_once_with_its_certificate_token_and_user()
    {
        IHost admin = await ConnectAsync("ann", SecuredCluster.AdminToken);
        Assert.Equal("OK\n", await RunAsync(admin, "balance on"));
        Assert.StartsWith("ERR Refused", await RunAsync(admin, "node remove nobody"));
        await RunAsync(admin, "balance status\nnodes\ngroups\nstatus\nput plain 1\ndel plain\nrecover all");

        Assert.Equal(["balance on: done: the cluster", "node remove: Refused: nobody"], LinesOf("ann"));
        Assert.All(cluster.Log.With("action=", "'ann"), line => Assert.Matches(
            $"caller=\"127.0.0.1:\\d+ with .*'ann.* and an administrator's token\" "
            + $"user=\"{Regex.Escape(ShellContext.User)}\"", line));
    }

    [Fact]
    public async Task Changes_of_a_state_are_logged_without_their_values_and_a_key_cannot_forge_a_line()
    {
        await cluster.Silos[0].Services.GetRequiredKeyedService<IGrainStorage>("Default")
            .WriteStateAsync("text", GrainId.Create("memo", "first"), new GrainState<List<string>>(["a"]));
        IHost client = await ConnectAsync("bob", SecuredCluster.DataToken);
        Assert.Equal("OK\n", await RunAsync(client, """state put memo "x\"\naction=\"y" ["secret-of-a-state"]"""));
        Assert.StartsWith("MISMATCH", await RunAsync(client, "state del memo first --if-version 999999"));
        Assert.Equal("OK\n", await RunAsync(client, "state del memo first"));
        await RunAsync(client, "state get memo first\nstate put memo first {pin: secret-of-a-state}");

        const string Target = "service=default provider=Default state=text grain=memo/";
        Assert.Equal(
            [$@"state put: done: {Target}x\x22\x0aaction=\x22y", $"state del: Mismatch: {Target}first",
                $"state del: done: {Target}first"],
            LinesOf("bob"));
        Assert.Empty(cluster.Log.With("secret-of"));
    }

    [Fact]
    public async Task A_data_token_restores_some_keys_but_takes_no_backup_and_both_are_logged()
    {
        string file = Path.Combine(_directory, "backup");
        IHost client = await ConnectAsync("eve", SecuredCluster.DataToken);
        await RunAsync(client, "put saved/1 before");
        Assert.StartsWith("ERR AccessDenied", await RunAsync(client, $"backup '{file}'"));
        Assert.StartsWith("backed up", await RunAsync(await ConnectAsync("ops", token: null), $"backup '{file}'"));

        await RunAsync(client, $"put saved/1 after\nrestore '{file}' --prefix saved/");
        Assert.EndsWith("\nbefore\n", await RunAsync(client, $"restore '{file}' --prefix saved/ --yes\nget saved/1"));
        Assert.StartsWith("ERR AccessDenied", await RunAsync(client, $"restore '{file}'"));
        Assert.Equal(
            ["backup: AccessDenied: all keys", "restore --prefix: done: saved/", "restore: AccessDenied: all keys"],
                LinesOf("eve"));
    }

    /// <summary>The rows of the table of rights in security.md.</summary>
    [Fact]
    public async Task A_data_token_may_run_the_commands_that_the_manual_lists_for_it()
    {
        string[] ofData =
        [
            "status", "nodes", "groups", "top --count 1", "upgrade status", "backups", "streams", "reminders", "moves",
            "calls", "state types", $"export '{Path.Combine(_directory, "rows")}'",
        ];
        string[] ofAdministrators =
        [
            "balance status", "balance off", "split k", "merge g1 --with g2", "move g1 silo-0 silo-1",
                "transfer g1 silo-0",
            "groups add 1", "node drain silo-0", "upgrade finish", "check", "recover all",
        ];
        IHost client = await ConnectAsync("joe", SecuredCluster.DataToken);
        // This cluster has no standby, so these end before the write that needs an administrator.
        string[] ofStandbys = ["demote --yes", "promote --yes"];
        foreach (string command in ofData.Concat(ofStandbys).Concat(ofAdministrators))
        {
            string output = await RunAsync(client, command);
            Assert.True(output.Contains("ERR AccessDenied") == ofAdministrators.Contains(command),
                $"{command}: {output}");
        }
        Assert.Equal(["demote: Refused: the cluster", "promote: Refused: the cluster", "check: AccessDenied: all"],
            LinesOf("joe"));
    }

    [Fact]
    public async Task A_request_from_code_inside_a_silo_is_logged_too()
    {
        await cluster.Silos[1].Get<IClusterAdministration>().AdministerAsync(new RemoveNodeRequest(new("from-inside")));
        Assert.Contains("""outcome="Refused" caller="this silo" user="" """,
            Assert.Single(cluster.Log.With("action=", "from-inside")));
    }

    private static async Task<string> RunAsync(IHost client, string lines)
    {
        using var output = new MemoryStream();
        var options = new ShellOptions { Log = TextWriter.Null, StatusTimeout = RaftTestCluster.Deadline };
        var session = new ShellSession(client.Get<IKeyValueStore>(), client.Get<IClusterAdministration>(), null, null,
            options)
        {
            States = client.Get<IStateEditor>(),
            AuditLog = client.Get<IAuditLog>(),
        };
        await session.RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(lines)), output);
        return Encoding.UTF8.GetString(output.ToArray());
    }

    /// <summary>
    /// Its calls wait for their answers, so that a slow machine causes no repeats, which would add lines.
    /// </summary>
    private Task<IHost> ConnectAsync(string name, string? token) => cluster.ConnectWithoutTimeoutsAsync(name, token);

    private IEnumerable<string> LinesOf(string name) => cluster.Log.With("action=", $"'{name}")
        .Select(line => Regex.Replace(
            line, """\Aaction="(.*)" outcome="(.*)" caller=".*" user=".*" target="(.*)" \z""", "$1: $2: $3"))
        // A silo answers so if the controller takes too long for one attempt.
        .Where(line => !line.Contains(": unknown: "));
}
