using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Raft.Client;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which peers a client sends its token to.</summary>
public sealed class ClientTokenTests
{
    private const string Token = SecuredCluster.AdminToken;

    [Theory]
    [InlineData("", true)]
    [InlineData("it accepts only TLS", false)]
    public async Task Without_TLS_the_token_is_sent_only_after_the_gateway_has_answered(string answer, bool isSent)
    {
        using ClientSecurity security = Create(new() { Token = Token });
        var builder = new ConnectionBuilder(null!);
        security.Protect(new MiddlewarePipeline(builder));
        var gateway = new Pipe();
        await GatewayGreeting.WriteAsync(gateway.Writer, answer);
        using var sent = new MemoryStream();
        await using var connection =
            new DefaultConnectionContext { Transport = new DuplexPipe(gateway.Reader, PipeWriter.Create(sent)) };
        Assert.Equal(isSent, await Record.ExceptionAsync(() => builder.Build()(connection)) is null);
        Assert.Equal(isSent, Encoding.UTF8.GetString(sent.ToArray()).Contains(Token));
    }

    [Fact]
    public void With_TLS_a_token_requires_the_silo_names_to_be_configured()
    {
        using var authority = new TestAuthority();
        Assert.Contains("TlsSiloNames", Assert.Throws<SecuritySettingException>(() =>
            Create(new() { Token = Token, TlsCa = authority.Ca })).Message);
    }

    private static ClientSecurity Create(OrleansRaftClientSecurityOptions options) =>
        new(Options.Create(options), NullLoggerFactory.Instance);
}
