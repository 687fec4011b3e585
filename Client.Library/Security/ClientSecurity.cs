using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Seeds;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Client;

/// <summary>A client's certificates and token, kept up to date with their files. The token is sent once for each
/// connection, and is never part of a grain call.</summary>
internal sealed class ClientSecurity : IDisposable
{
    private readonly Reloaded<string[]> _tokens;
    private readonly SecurityLog _log;
    private readonly ReloadTimer? _timer;
    private volatile string? _problem;
    private volatile string? _refusal;
    private volatile string? _otherCluster;
    private string? _startState;

    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    public ClientSecurity(IOptions<OrleansRaftClientSecurityOptions> options, ILoggerFactory loggers)
    {
        OrleansRaftClientSecurityOptions given = options.Value;
        ILogger logger = loggers.CreateLogger(SecurityLog.Category);
        _log = new SecurityLog(logger);
        Tls = given.UsesTls ? new ClusterTls(given, isSilo: false) : null;
        var token = SettingSource.OfSecret(nameof(given.Token), given.Token, given.TokenFile);
        _tokens = new("tokens", [token], files => TokenList.Parse(token, files[0]));
        if (Tls is not null && token.IsSet && given.TlsSiloNames is null)
            throw new SecuritySettingException(nameof(given.TlsSiloNames), "is missing; list the names in the silos' "
                + "certificates, so that the token is sent to nobody else");
        IsPlain = Tls is null && !token.IsSet;
        if (IsPlain) return;
        _timer = new ReloadTimer(() =>
        {
            Tls?.Refresh(logger);
            _tokens.Refresh(logger);
        });
    }

    /// <summary>The client's TLS settings; null if traffic is not encrypted.</summary>
    public ClusterTls? Tls { get; }

    /// <summary>Whether the client has neither TLS nor a token.</summary>
    public bool IsPlain { get; }

    /// <summary>The last failure to connect that may be due to TLS, the token or a restore; null if there was none.</summary>
    public string? Problem => _problem;

    /// <summary>The last TLS or token failure that a retry cannot fix; null if there was none.</summary>
    public string? Refusal => _refusal;

    /// <summary>The cluster id of the last gateway that belonged to another cluster; null if none did.</summary>
    public string? OtherCluster => _otherCluster;

    /// <summary>Why a silo has asked this client to connect later; null if none has since the last call.</summary>
    public string? TakeStartState() => Interlocked.Exchange(ref _startState, null);

    public void Protect(IConnectionBuilder builder)
    {
        if (Tls is { } tls)
            builder.ConnectWithTls(tls, (connection, why) =>
                throw Fail(connection, why, isRefusal: connection.Features.Get<TlsHandshake>()!.HasRefused));
        builder.Use(next => connection => GreetAsync(connection, next));
    }

    public void Dispose() => _timer?.Dispose();

    private async Task GreetAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        IDuplexPipe transport = connection.Transport;
        var input = new CheckedReader(transport.Input, () => RequireAdmissionAsync(connection, transport.Input));
        connection.Transport = new DuplexPipe(input, transport.Output);
        try
        {
            if (_tokens.Value is [string token, ..]) await SendTokenAsync(connection, transport, token);
            await next(connection);
        }
        catch (InvalidOperationException failure) when (ForeignCluster.IdIn(failure) is { } id)
        {
            _otherCluster = id;
            throw;
        }
        // In TLS 1.3 the client's handshake ends before the server has checked the client's certificate.
        catch (Exception failure) when (Tls is not null && !input.HasPassed
            && failure is IOException or OperationCanceledException)
        {
            throw Fail(connection, "the connection ended after the TLS handshake, which happens if the client's "
                + "certificate is missing or not trusted, or if this port is not the silo's gateway", isRefusal: false);
        }
        finally
        {
            connection.Transport = transport;
        }
    }

    private async Task SendTokenAsync(ConnectionContext connection, IDuplexPipe transport, string token)
    {
        if (Tls is null)
        {
            await GatewayGreeting.WriteAsync(transport.Output, "");
            await RequireWelcomeAsync(connection, transport.Input);
        }
        await GatewayGreeting.WriteAsync(transport.Output, token);
    }

    private async Task RequireAdmissionAsync(ConnectionContext connection, PipeReader input)
    {
        if (await RequireWelcomeAsync(connection, input) && await GatewayGreeting.ReadAsync(input, CancellationToken.None) is { } state)
            throw Fail(connection, _startState = Printable(state), isRefusal: false);
    }

    /// <returns>Whether the gateway has sent an empty greeting.</returns>
    private async Task<bool> RequireWelcomeAsync(ConnectionContext connection, PipeReader input)
    {
        string? greeting = await GatewayGreeting.ReadAsync(input, CancellationToken.None);
        return greeting is { Length: > 0 } ? throw Fail(connection, Printable(greeting), isRefusal: true) : greeting is "";
    }

    private static string Printable(string text) => string.Concat(text.Where(letter => !char.IsControl(letter)));

    private ConnectionFailedException Fail(ConnectionContext connection, string why, bool isRefusal)
    {
        _log.NotConnected(connection.RemoteEndPoint, why);
        string problem = _problem = $"No connection to the silo at {connection.RemoteEndPoint}: {why}.";
        if (isRefusal) _refusal = problem;
        return new ConnectionFailedException(problem);
    }
}
