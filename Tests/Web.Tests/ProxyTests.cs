using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Web.Tests;

/// <summary>Puts nginx with <c>deploy/nginx/orleans-raft.conf</c> before the <c>Silo</c> program.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ProxyTests : IDisposable
{
    private const string Name = "raft.example", Token = "Authorization: Bearer a-made-up-secret-of-enough-characters";

    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
    private readonly int _siloPort = Ports.FreePort(), _port = Ports.FreePort();
    private readonly X509Certificate2 _certificate = CreateCertificate();
    private Process? _nginx;

    private string Host => $"Host: {Name}:{_port}";

    public void Dispose()
    {
        _nginx?.Kill();
        _nginx?.WaitForExit();
        _nginx?.Dispose();
        _certificate.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [ProgramFact("nginx")]
    public async Task The_documented_nginx_keeps_keys_and_serves_a_browser()
    {
        ProcessStartInfo command = SiloCommand("--http", $"{_siloPort}", "--hosts", $"other.example, {Name}");
        command.Environment["OrleansRaft__Secret"] = Token.Split(' ')[^1];
        using var silo = SiloProcess.Start("one", command, Path.Combine(_directory, "log"));
        await silo.Ready.WaitAsync(Wait.Deadline);
        using Api api = await StartNginxAsync();

        Assert.Equal(401, (await api.SendAsync("GET /v1/kv/x", null, Host)).Status);
        await WriteKeysAsync(api);
        string large = new('v', 1 << 20), origin = $"Origin: https://{Name}:{_port}";
        string writes = $$"""{"writes":[{"key":"x","value":"{{large}}"},{"key":"y","value":"{{large}}"}]}""";
        Assert.Equal("200", (await api.SendAsync("POST /v1/txn", writes, Host, Token, origin)).Result);
        Assert.Equal("200", (await api.SendAsync("GET /", null, Host)).Result);
        Assert.Equal(403,
            (await api.SendAsync("PUT /v1/kv/x", "1", Host, Token, "Origin: http://evil.example")).Status);

        using HttpResponseMessage watch = await api.OpenAsync("GET /v1/watch?prefix=w", null, Host, Token);
        using var events = new StreamReader(await watch.Content.ReadAsStreamAsync());
        await Wait.UntilAsync(async () => await events.ReadLineAsync().WaitAsync(Wait.Deadline) == "event: start");
    }

    /// <summary>Here nginx runs under the silo's own account, which the silo would serve.</summary>
    [ProgramFact("nginx")]
    public async Task The_documented_nginx_does_not_open_a_silo_that_has_no_secret()
    {
        using var silo = SiloProcess.Start("one", SiloCommand("--http", $"{_siloPort}", "--hosts", Name),
            Path.Combine(_directory, "log"));
        await silo.Ready.WaitAsync(Wait.Deadline);
        using Api api = await StartNginxAsync();
        Assert.Equal(401, (await api.SendAsync("GET /v1/kv/x", null, Host)).Status);
        Assert.Equal(401, (await api.SendAsync("PUT /v1/kv/x", "1", Host)).Status);
        using var direct = new Api($"http://127.0.0.1:{_siloPort}");
        Assert.Equal("204", (await direct.SendAsync("PUT /v1/kv/x", "1", Host)).Result);
        Assert.Contains("--hosts", (await direct.SendAsync("PUT /v1/kv/x", "1", "Host: evil.example")).Text);
    }

    [Theory]
    [InlineData("http://raft.example", true)]
    [InlineData("raft.example:8080", true)]
    [InlineData("raft.example", false)]
    public async Task A_silo_refuses_hosts_that_would_have_no_effect(string hosts, bool hasHttp)
    {
        using var silo = SiloProcess.Start("one",
            SiloCommand(["--hosts", hosts, .. hasHttp ? new[] { "--http", $"{_siloPort}" } : []]),
            Path.Combine(_directory, "log"));
        Assert.Contains("ERR BadOption: OrleansRaft:Hosts (--hosts)",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => silo.Ready.WaitAsync(Wait.Deadline))).Message);
    }

    private async Task WriteKeysAsync(Api api)
    {
        string[] paths =
        [
            "a/b", "a//b", "a///b/", "/a", "//", "http://example.org//x", "a%2F%2Fc", "a%252Fb", "a%3Fb%23c+d%20",
            "a/./b", "a/c/../b", string.Concat(Enumerable.Repeat("%C3%A9", 2048)),
        ];
        foreach (string path in paths)
            Assert.Equal((path, "204"), (path, (await api.SendAsync($"PUT /v1/kv/{path}", path, Host, Token)).Result));
        foreach (string path in paths)
            Assert.Equal(path, (await api.SendAsync($"GET /v1/kv/{path}", null, Host, Token)).Text);
        JsonArray rows = (await api.SendAsync("GET /v1/scan?end=~", null, Host, Token)).Json["rows"]!.AsArray();
        Assert.Equal(paths[..^1].Select(Uri.UnescapeDataString).Order(StringComparer.Ordinal),
            rows.Select(row => $"{row!["key"]}"));
    }

    private ProcessStartInfo SiloCommand(params string[] more) => ProgramFiles.Command(ProgramFiles.Find("Silo"),
    [
        "--name", "one", "--nodes", "one", "--data", Path.Combine(_directory, "store"),
        "--silo-port", $"{Ports.FreePort()}", "--gateway-port", $"{Ports.FreePort()}", .. more,
    ]);

    private static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest($"CN={Name}", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private async Task<Api> StartNginxAsync()
    {
        using ECDsa key = _certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(Path.Combine(_directory, $"{Name}.crt"), _certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_directory, $"{Name}.key"), key.ExportPkcs8PrivateKeyPem());
        string server = File.ReadAllText(Path.Combine(ProgramFiles.Repository!, "deploy/nginx/orleans-raft.conf"))
            .Replace("127.0.0.1:8080", $"127.0.0.1:{_siloPort}").Replace("listen 443 ", $"listen 127.0.0.1:{_port} ")
            .Replace("/etc/nginx/", $"{_directory}/");
        string folders = string.Concat(new[] { "client_body", "proxy", "fastcgi", "uwsgi", "scgi" }
            .Select(kind => $"{kind}_temp_path {kind}; "));
        string file = Path.Combine(_directory, "nginx.conf"), log = Path.Combine(_directory, "nginx.log");
        File.WriteAllText(file, "daemon off; master_process off; pid nginx.pid; events {}\n"
            + $"http {{ access_log off; {folders}\n{server}}}\n");
        // A single process keeps the user of the tests, and a kill leaves no worker behind.
        _nginx = Process.Start(InstalledProgram.Find("nginx")!, ["-p", _directory, "-c", file, "-e", log]);
        await Wait.UntilAsync(() =>
        {
            if (_nginx.HasExited) Assert.Fail(File.ReadAllText(log));
            return Task.FromResult(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Contains(new IPEndPoint(IPAddress.Loopback, _port)));
        });
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => _certificate.Equals(shown);
        return new Api($"https://127.0.0.1:{_port}", handler);
    }
}
