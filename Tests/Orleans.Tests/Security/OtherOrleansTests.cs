using System.Diagnostics;
using System.Text;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs the programs on a copy of Orleans that lacks the names which dotnet/orleans#10074 removes.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class OtherOrleansTests : IDisposable
{
    private static readonly string[] s_removed =
        ["SiloConnectionOptions", "ClientConnectionOptions", "SocketConnectionOptions", "ServicesKey"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("other-orleans-");
    private readonly int[] _ports = ReservedPorts.Next(2);

    [Fact]
    public async Task An_open_silo_serves_a_plain_client_with_a_warning()
    {
        using ProgramProcess silo = StartSilo("--secret-file", WriteSecret("none"));
        Assert.Equal("ready a", await silo.ReadLineAsync());
        using ProgramProcess kv = Start("Client", "--gateways", $"127.0.0.1:{_ports[1]}", "put", "a", "1");
        Assert.Equal("OK", await kv.ReadLineAsync());
        silo.Kill();
        Assert.Contains("the gateway does not limit large calls", (await silo.EndAsync()).Errors);
    }

    [LinuxFact]
    public Task A_silo_that_would_serve_only_its_own_account_does_not_start() =>
        RequireRefusedAsync(StartSilo(), "other accounts");

    [Fact]
    public Task A_silo_with_access_rules_does_not_start() =>
        RequireRefusedAsync(StartSilo("--admin-token-file", WriteToken()), "SiloConnectionOptions");

    [Fact]
    public Task A_standby_does_not_start() =>
        RequireRefusedAsync(StartSilo("--follow", _folder.CreateSubdirectory("backups").FullName), "SiloConnectionOptions");

    [Fact]
    public Task A_client_with_a_token_does_not_start() => RequireRefusedAsync(
        Start("Client", "--gateways", $"127.0.0.1:{_ports[1]}", "--token-file", WriteToken(), "get", "a"), "ClientConnectionOptions");

    [Fact]
    public async Task Neither_a_silo_nor_a_client_starts_with_TLS()
    {
        using var authority = new TestAuthority();
        OrleansRaftTlsOptions files = authority.Options("silo-1");
        string[] tls = ["--tls-cert", files.TlsCert!, "--tls-key", files.TlsKey!, "--tls-ca", authority.Ca];
        await RequireRefusedAsync(StartSilo(tls), "SiloConnectionOptions");
        await RequireRefusedAsync(Start("Client", ["--gateways", $"127.0.0.1:{_ports[1]}", .. tls, "get", "a"]), "ClientConnectionOptions");
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task RequireRefusedAsync(ProgramProcess started, string name)
    {
        using ProgramProcess program = started;
        (int exitCode, _, string errors) = await program.EndAsync();
        Assert.NotEqual(0, exitCode);
        Assert.Matches($"does not work with Orleans.*{name}", errors);
    }

    private string WriteSecret(string secret)
    {
        string file = Path.Combine(_folder.FullName, "secret");
        File.WriteAllText(file, secret);
        return file;
    }

    private string WriteToken()
    {
        string file = Path.Combine(_folder.FullName, "token");
        File.WriteAllText(file, SecuredCluster.AdminToken);
        return file;
    }

    private ProgramProcess StartSilo(params string[] options) => Start("Silo",
    [
        "--name", "a", "--nodes", "a", "--groups", "1", "--engine", "Memory", "--log-segment", "1",
        "--data", Path.Combine(_folder.FullName, "data"), "--silo-port", $"{_ports[0]}", "--gateway-port", $"{_ports[1]}", .. options,
    ]);

    private ProgramProcess Start(string project, params string[] arguments)
    {
        var program = new FileInfo(ProgramFiles.Find(project));
        string copy = _folder.CreateSubdirectory(project).FullName;
        // A precompiled assembly also holds hashes of its names, so this takes the ordinary build.
        foreach (string file in Directory.GetFiles(Path.Combine(program.DirectoryName!, "..", "net10.0")))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        foreach (string file in Directory.GetFiles(copy).Where(file => Path.GetFileName(file) is "Orleans.Core.dll" or "Orleans.Runtime.dll"))
        {
            // Only the first letter changes, because other names can share the end of a name.
            File.WriteAllBytes(file, Encoding.Latin1.GetBytes(s_removed.Aggregate(Encoding.Latin1.GetString(File.ReadAllBytes(file)),
                (text, name) => text.Replace($"{name}\0", $"X{name[1..]}\0", StringComparison.Ordinal))));
        }
        ProcessStartInfo start = ProgramFiles.Command(Path.Combine(copy, program.Name), arguments);
        LifeLine.Tie(start);
        return ProgramProcess.Start(start);
    }
}
