using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Web.Tests;

/// <summary>Starts the programs with <c>--http</c>.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ProgramTests : IDisposable
{
    private const string Admin = "the-token-of-an-administrator";
    private const string Data = "the-token-of-a-user-of-data";

    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
    private readonly int _port = Ports.FreePort();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [ProgramFact("curl")]
    public async Task The_curl_lines_of_the_manual_print_what_it_shows()
    {
        using var embedded = ShellProcess.Start(
            ProgramFiles.Find("Embedded"), ["--data", _directory, "--http", $"{_port}"]);
        await embedded.SendAsync("wait");
        Assert.NotNull(await embedded.ReadLineAsync(Wait.Deadline));
        string manual = File.ReadAllText(Path.Combine(ProgramFiles.Repository!, "docs/use/http.md"));
        MatchCollection examples = Regex.Matches(
            manual, @"^\$ ((?:.*\\\n)*.*)\n((?:[^$`].*\n)*)", RegexOptions.Multiline);
        Assert.Equal(Regex.Count(manual, @"^(\$ )?curl", RegexOptions.Multiline), examples.Count);
        foreach (Match example in examples)
        {
            string command = example.Groups[1].Value.Replace("localhost:8080", $"127.0.0.1:{_port}");
            using Process curl = Process.Start(new ProcessStartInfo("sh", ["-c", command])
            {
                RedirectStandardOutput = true,
                Environment = { ["no_proxy"] = "*" },
            })!;
            foreach (string shown in example.Groups[2].Value.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                string? line;
                do line = await curl.StandardOutput.ReadLineAsync().WaitAsync(Wait.Deadline);
                while (line is "" or ":");
                Assert.Matches($"^{Regex.Escape(shown).Replace("\u2026", ".*")}$", line);
            }
            if (command.Contains("/watch")) curl.Kill(entireProcessTree: true);
            else Assert.Equal("", (await curl.StandardOutput.ReadToEndAsync().WaitAsync(Wait.Deadline)).Trim());
        }
    }

    [Fact]
    public async Task A_silo_without_protection_listens_on_loopback_alone()
    {
        using SiloProcess silo = await StartSiloAsync(
            "--listen-any", "--secret-file", Write("secret", "none"), "--admin-token-file", Write("admin", Admin));
        Assert.Equal([IPAddress.Loopback], IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
            .Where(listener => listener.Port == _port).Select(listener => listener.Address));
        using var api = new Api($"http://127.0.0.1:{_port}");
        Assert.Equal("204", (await api.SendAsync("PUT /v1/kv/a", "1")).Result);
        Assert.Equal(401, (await api.SendAsync("POST /v1/actions/split", """{"key":"m"}""")).Status);
        Assert.Equal(0, await silo.TerminateAsync());
    }

    [Fact]
    public async Task A_silo_applies_its_tokens_and_its_TLS()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=silo", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], false));
        using X509Certificate2 own = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        string certificate = Write("silo.crt", own.ExportCertificatePem());
        using SiloProcess silo = await StartSiloAsync("--tls-cert", certificate, "--tls-ca", certificate,
            "--tls-key", Write("silo.key", key.ExportPkcs8PrivateKeyPem()), "--tls-silo-names", "silo",
            "--admin-token-file", Write("admin", Admin), "--data-token-file", Write("data", Data));

        using Api stranger = Connect(null), api = Connect(own);
        await Assert.ThrowsAsync<HttpRequestException>(() => stranger.SendAsync("GET /v1/scan", null, Bearer(Admin)));
        Assert.Equal("401 AccessDenied not-written", (await api.SendAsync("GET /v1/scan")).Result);
        Assert.Equal(401, (await api.SendAsync("GET /metrics", null, Bearer("wrong"))).Status);
        Assert.Equal(204, (await api.SendAsync("PUT /v1/kv/a", "1", Bearer(Data))).Status);
        Assert.Equal(403, (await api.SendAsync("POST /v1/backup", null, Bearer(Data))).Status);
        Assert.Equal(200, (await api.SendAsync("POST /v1/backup", null, Bearer(Admin))).Status);
        Assert.Contains("certificateEnd", (await api.SendAsync("GET /v1/cluster", null, Bearer(Data))).Text);

        Api Connect(X509Certificate2? shown) => new($"https://127.0.0.1:{_port}", new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions =
            {
                RemoteCertificateValidationCallback = (_, server, _, _) => own.Equals(server),
                LocalCertificateSelectionCallback = (_, _, _, _, _) => shown!,
            },
        });
    }

    private static string Bearer(string token) => $"Authorization: Bearer {token}";

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Combine(_directory, name), text);
        return Path.Combine(_directory, name);
    }

    private async Task<SiloProcess> StartSiloAsync(params string[] more)
    {
        var silo = SiloProcess.Start("one", ProgramFiles.Command(ProgramFiles.Find("Silo"),
        [
            "--name", "one", "--nodes", "one", "--data", Path.Combine(_directory, "store"), "--http", $"{_port}",
            "--silo-port", $"{Ports.FreePort()}", "--gateway-port", $"{Ports.FreePort()}", .. more,
        ]), Path.Combine(_directory, "log"));
        await silo.Ready.WaitAsync(Wait.Deadline);
        return silo;
    }
}
