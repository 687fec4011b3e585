using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Options;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which certificates each port of a silo accepts, and which certificate it presents.</summary>
[Collection(nameof(SecuredCluster))]
public sealed class TlsPortTests(SecuredCluster cluster)
{
    private (string Name, int Number)[] Ports =>
        [("silo", cluster.SiloPorts[0]), ("gateway", cluster.Gateways[0]), ("seed", cluster.Seeds[0])];

    [Fact]
    public async Task Every_port_refuses_plain_text_a_missing_certificate_and_another_authority()
    {
        using var other = new TestAuthority();
        OrleansRaftTlsOptions foreign = other.Options("silo-9");
        foreign.TlsCa = cluster.Authority.Ca;
        foreach ((string, int) port in Ports)
        {
            await RequireRefusedAsync(port, null, "does not use TLS");
            await RequireRefusedAsync(port, new OrleansRaftClientSecurityOptions { TlsCa = foreign.TlsCa },
                "showed no certificate");
            await RequireRefusedAsync(port, foreign, "does not lead to a root");
        }
    }

    [Fact]
    public async Task Silos_link_directly_with_TLS_and_a_client_cannot_even_with_a_ticket()
    {
        DirectLinks links = cluster.Silos[0].Get<DirectLinks>();
        SiloAddress other = cluster.Silos[1].Get<ILocalSiloDetails>().SiloAddress;
        await RaftTestCluster.WaitAsync("the silos are linked", () => links.IsInUse(other));
        ClusterTls tls = TlsOf(cluster.Authority.Equip(new OrleansRaftClientSecurityOptions(), "shop"));
        using Stream client = await Task.Run(() =>
            LinkDialer.Connect(new("127.0.0.1", cluster.Seeds[0]), tls, links.Invite(other)!.Ticket, default));
        Assert.Equal(0, await client.ReadAsync(new byte[1]).AsTask().WaitAsync(RaftTestCluster.Deadline));
    }

    [Fact]
    public async Task A_client_without_TLS_is_told_that_it_needs_it()
    {
        await Assert.ThrowsAsync<ConnectionFailedException>(() => cluster.ConnectAsync(_ => { }));
        await cluster.Log.WaitForAsync("No connection", "it accepts only TLS");
    }

    [Fact]
    public async Task The_silo_port_refuses_a_clients_certificate()
    {
        await RequireRefusedAsync(Ports[0], cluster.Authority.Options("shop"), "none of its names");
        await RequireRefusedAsync(Ports[0], cluster.Authority.Options("silo-8", onlyUse: TlsCertificates.ClientUse),
            "lacks serverAuth");
    }

    [Fact]
    public async Task A_client_trusts_only_silos_with_the_configured_authority_and_names()
    {
        using var other = new TestAuthority();
        OrleansRaftTlsOptions picky = cluster.Authority.Options("shop");
        picky.TlsSiloNames = "silo-1";
        Assert.Contains("is not a silo's", (await Assert.ThrowsAsync<AuthenticationException>(() =>
            OpenAsync(cluster.Seeds[0], Begin(picky)))).Message);
        // The client's own certificate is valid. Otherwise the silo might refuse the connection before the client does.
        await Assert.ThrowsAsync<ConnectionFailedException>(() =>
            cluster.ConnectAsync(tls => cluster.Authority.Equip(tls, "shop").TlsCa = other.Ca));
        await cluster.Log.WaitForAsync("No connection", "'silo-0", "is not trusted");
    }

    [Theory]
    [InlineData("Request")]
    [InlineData("Frame")]
    public async Task A_client_cannot_write_through_the_seeds_port(string kind)
    {
        using SeedStream stream = await OpenAsync(cluster.Seeds[0], Begin(cluster.Authority.Options(kind)));
        await stream.SendAsync(Hello());
        Assert.Equal(SeedMessageKind.Answer, (await stream.ReadAsync(CancellationToken.None)).Kind);
        await stream.SendAsync(new SeedMessage(Enum.Parse<SeedMessageKind>(kind), 2,
            SeedCodec.Encode(new GroupRequest(RequestKind.Write, default))));
        await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(CancellationToken.None));
        await cluster.Log.WaitForAsync("seed port", $"'{kind}", "may only read");
    }

    [Fact]
    public async Task A_running_silo_presents_a_new_certificate_on_every_port_and_reports_its_expiry()
    {
        OrleansRaftTlsOptions used = cluster.Silos[0].Get<IOptions<OrleansRaftSiloSecurityOptions>>().Value;
        OrleansRaftTlsOptions next = cluster.Authority.Options("silo-0", days: 200);
        File.Move(next.TlsCert!, used.TlsCert!, overwrite: true);
        File.Move(next.TlsKey!, used.TlsKey!, overwrite: true);
        await RaftTestCluster.WaitAsync("the silo has the new certificate", () => Task.FromResult(
            cluster.Silos[0].Get<SiloNodes>().Host.Protection.CertificateEnd == TestAuthority.EndAfter(200)));
        foreach ((_, int port) in Ports)
        {
            TlsHandshake handshake = Begin(used)!;
            using SeedStream stream = await OpenAsync(port, handshake);
            Assert.Equal(TestAuthority.EndAfter(200), handshake.Peer!.NotAfter);
        }
    }

    private static SeedMessage Hello() =>
        new(SeedMessageKind.Hello, 1, new SeedHello("orleans-raft", null, null, [], false, []).Encode());

    private static TlsHandshake? Begin(OrleansRaftTlsOptions? options) =>
        options is null ? null : TlsOf(options).Begin(TlsPeer.Silo);

    private static ClusterTls TlsOf(OrleansRaftTlsOptions options) =>
        new(new AuthorityTls(options, isSilo: false), () => [], new ClosingState(Closing.Closed));

    private static async Task<SeedStream> OpenAsync(int port, TlsHandshake? tls)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return await SeedStream.OverAsync(socket, tls, isServer: false, CancellationToken.None);
    }

    private async Task RequireRefusedAsync((string Name, int Number) port, OrleansRaftTlsOptions? options, string why)
    {
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            using SeedStream stream = await OpenAsync(port.Number, Begin(options));
            await stream.SendAsync(Hello());
            await stream.ReadAsync(CancellationToken.None);
        });
        Assert.True(SeedStream.IsBroken(failure), failure.ToString());
        await cluster.Log.WaitForAsync("Refused a connection from 127.0.0.1:", $"to the {port.Name} port", why);
    }
}
