using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Client;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The security settings of the programs.</summary>
public sealed class SecuritySettingsTests : IDisposable
{
    private const string Token = "hunter2-hunter2-hunter2";

    private readonly TestAuthority _authority = new();

    [Theory]
    [InlineData(false, null, true), InlineData(true, null, false), InlineData(true, $"data-{Token}", true)]
    public void Certificates_close_a_cluster_unless_a_client_needs_nothing(bool isOptional, string? token, bool isClosed)
    {
        OrleansRaftSiloSecurityOptions options = _authority.Options("silo-1");
        (options.TlsOptionalClientCert, options.AdminToken, options.DataToken) = (isOptional, Token, token);

        using var security = new SiloSecurity(options, NullLogger.Instance);

        Assert.Equal(isClosed, security.IsClosedByCertificates);
    }

    [Theory]
    [InlineData("AdminToken must hold", "AdminToken=hunter2")]
    [InlineData("AdminToken must hold", "AdminToken=")]
    [InlineData("AdminToken must hold", $"AdminToken=#{Token}")]
    [InlineData("AdminToken must be a single value", $"AdminToken:0={Token}")]
    [InlineData("AdminTokens is not a setting", $"AdminTokens={Token}")]
    [InlineData("(--admin-token-file) names a file that does not exist", $"AdminTokenFile={Token}")]
    [InlineData("both set", $"AdminToken={Token}", "AdminTokenFile=tokens")]
    [InlineData("needs an administrator", $"DataToken={Token}")]
    [InlineData("AdminToken has too", $"AdminToken={Token}", $"DataToken={Token}")]
    [InlineData("needs TLS", "AdminNames=ops")]
    [InlineData("without 'CN='", "AdminNames=CN=ops")]
    [InlineData("(--tls-cert) is missing", $"TlsPassword={Token}")]
    [InlineData("(--tls-ca) is missing", "TlsCert=silo.pem")]
    [InlineData("openssl rand -hex 32", $"Secret={Token}")]
    [InlineData("Secret must hold", "Secret=")]
    [InlineData("Secret must hold", $"Secret={Token} {Token}")]
    [InlineData("Secret must hold", $"Secret={Token}{Token},hunter2")]
    [InlineData("holds a token", "Secret=ort1_hunter2hunter2hunter2hunter2hunter2")]
    [InlineData("Secrets is not a setting", $"Secrets={Token}{Token}")]
    [InlineData("(--secret-file) names a file that does not exist", $"SecretFile={Token}")]
    public void A_wrong_setting_is_refused_without_showing_a_secret(string expected, params string[] settings)
    {
        IConfiguration given = new ConfigurationBuilder()
            .AddCommandLine([.. settings.Append("Name=silo-1").Select(setting => $"OrleansRaft:{setting}")]).Build();
        Assert.Null(SiloSettings.Read(given, out IReadOnlyList<string> problems));
        Assert.Contains(expected, Assert.Single(problems));
        Assert.DoesNotContain("hunter2", problems[0]);
    }

    [Theory]
    [InlineData("--admin-token", Token)]
    [InlineData("--secret", Token)]
    [InlineData($"--tls-password={Token}")]
    public void A_secret_on_a_command_line_is_refused_without_showing_it(params string[] arguments)
    {
        StrictCommandLine.Parse(new SiloArguments().Root, arguments, out string? silo);
        var tool = new KvArguments();
        StrictCommandLine.Parse(tool.Root, tool.Split(arguments), out string? kv);
        Assert.Contains("-file", silo);
        Assert.Contains("no option", kv);
        Assert.DoesNotContain("hunter2", silo + kv);
    }

    [Fact]
    public void Access_rules_with_TLS_require_the_silo_names_to_be_configured()
    {
        OrleansRaftSiloSecurityOptions options = _authority.Options("silo-1");
        (options.AdminNames, options.DataNames) = ("ops", "*.shop.example");
        var rules = new AccessRules(options);
        string[] names = ["OPS", "a.shop", "devops", "silo-1"];
        Assert.Equal([Access.Administration, Access.Data, Access.None, Access.None],
            names.Select(name => rules.OfName(_authority.Issue(name))));
        options.TlsSiloNames = null;
        Assert.Contains("TlsSiloNames",
            Assert.Throws<SecuritySettingException>(() => new AccessRules(options)).Message);
    }

    [Theory]
    [InlineData("127.0.0.1", "::1", null, null)]
    [InlineData("192.0.2.1", "127.0.0.1", null, "listen on 192.0.2.1 without a secret")]
    [InlineData("127.0.0.1", "0.0.0.0", null, "listen on 0.0.0.0 without a secret")]
    [InlineData("192.0.2.1", "0.0.0.0", "OrleansRaft:Secret=none", null)]
    [InlineData("192.0.2.1", "0.0.0.0", "OrleansRaftSecret=none", null)]
    [InlineData("127.0.0.1", "::1", $"OrleansRaft:AdminToken={Token}", "UseOrleansRaftSecurity")]
    [InlineData("127.0.0.1", "::1", $"OrleansRaftSecret={Token}", "UseOrleansRaftSecurity")]
    public void A_silo_with_only_the_store_does_not_start_open_or_with_settings_that_it_would_ignore(
        string silo, string gateway, string? setting, string? refusal)
    {
        var report = new ProtectionReport(Options.Create(new EndpointOptions
        {
            AdvertisedIPAddress = IPAddress.Parse(silo),
            GatewayListeningEndpoint = new IPEndPoint(IPAddress.Parse(gateway), 1),
        }), new ConfigurationBuilder().AddCommandLine(setting is null ? [] : [setting]).Build());
        if (refusal is not null)
        {
            Assert.Contains(refusal,
                Assert.Throws<OrleansConfigurationException>(() => report.Participate(null!)).Message);
            return;
        }
        report.Participate(null!);
        Assert.Equal(setting is null ? null : SiloProtection.OpenByChoice, report.Protection.Notice);
    }

    [Theory]
    [InlineData("{0}\n")]
    [InlineData("\uFEFF{0}\r\n\r\n")]
    [InlineData(" {0} , {0}")]
    public void A_secret_in_a_file_is_the_same_however_an_editor_has_saved_it(string form)
    {
        const string Secret = Token + Token;
        string file = _authority.Write(string.Format(System.Globalization.CultureInfo.InvariantCulture, form, Secret));
        Assert.Equal(new SecretText(Secret).Id, Assert.Single(SecretSetting.Read("Secret", null, file).Accepted).Id);
    }

    [Fact]
    public void A_file_that_stays_empty_withdraws_its_last_token_even_if_the_other_file_is_missing()
    {
        (string admin, string data) = (_authority.Write(Token), _authority.Write($"{Token}-data"));
        var rules = new AccessRules(new() { AdminTokenFile = admin, DataTokenFile = data });
        File.WriteAllText(admin, "");
        File.Delete(data);
        rules.Refresh(NullLogger.Instance);
        Assert.Equal(Access.Administration, rules.OfToken(AccessRules.Hash(Token)));
        rules.Refresh(NullLogger.Instance);
        Assert.Equal((Access.None, Access.None), (rules.OfToken(AccessRules.Hash(Token)), rules.Everybody));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_silo_program_and_kv_use_TLS_and_a_token_without_a_clients_certificate()
    {
        OrleansRaftTlsOptions tls = _authority.Options("silo-1");
        (string token, int[] ports) = (_authority.Write(Token), ReservedPorts.Next(2));
        using ProgramProcess silo = ProgramProcess.Start("Silo", "--name", "a", "--nodes", "a", "--groups", "1",
            "--data", _authority.NewPath(), "--silo-port", $"{ports[0]}", "--gateway-port", $"{ports[1]}",
            "--log-segment", "1", "--tls-cert", tls.TlsCert!, "--tls-key", tls.TlsKey!, "--tls-ca", _authority.Ca,
            "--tls-silo-names", "silo-1", "--tls-optional-client-cert", "--admin-token-file", token);
        Assert.Equal("ready a", await silo.ReadLineAsync());
        await WaitForControllerAsync(ports[1]);
        string[] kv = ["--gateways", $"127.0.0.1:{ports[1]}", "--tls-ca", _authority.Ca, "--tls-silo-names", "silo-1"];

        Assert.StartsWith("ERR AccessDenied: balance: The silo refused", await RunKvAsync([.. kv, "balance", "off"]));
        Assert.Contains("OK", await RunKvAsync([.. kv, "--token-file", token, "balance", "off"]));
        Assert.Contains($"certificate_end={TestAuthority.EndAfter(100):yyyy-MM-dd}",
            await RunKvAsync([.. kv, "status"]));
    }

    public void Dispose() => _authority.Dispose();

    private static async Task<string> RunKvAsync(string[] arguments)
    {
        (_, string output, string errors) = await ProgramProcess.RunAsync("Client", arguments);
        return output + errors;
    }

    /// <summary>Waits until the controller answers over TLS, which can take longer than kv waits.</summary>
    private async Task WaitForControllerAsync(int gateway)
    {
        using IHost host = SecuredCluster.PatientClient(client => SecuredCluster.UseGateway(client, gateway)
            .UseOrleansRaftSecurity(security => security.TlsCa = _authority.Ca)).Build();
        await host.StartAsync().WaitAsync(RaftTestCluster.Deadline);
        IClusterAdministration administration = host.Get<IClusterAdministration>();
        Assert.Equal(AdministrationStatus.Done, (await administration.AdministerAsync(new ListNodesRequest())).Status);
        Assert.Single((await administration.GetStatusAsync()).Nodes);
        await host.StopAsync();
    }
}
