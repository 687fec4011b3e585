using System.IO.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Client;

/// <summary>A client's certificates and token, kept up to date with their files. The token is sent once for each
/// connection, and is never part of a grain call.</summary>
internal sealed class ClientSecurity : IDisposable
{
    private readonly Reloaded<OwnToken> _token;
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
        AuthorityTls? authority = given.UsesTls ? new AuthorityTls(given, isSilo: false) : null;
        var token = SettingSource.OfSecret(nameof(given.Token), given.Token, given.TokenFile);
        _token = new("tokens", [token], files => new OwnToken(TokenList.Parse(token, files[0]).FirstOrDefault()));
        if (authority is not null && token.IsSet && given.TlsSiloNames is null)
            throw new SecuritySettingException(nameof(given.TlsSiloNames), "is missing; list the names in the silos' "
                + "certificates, so that the token is sent to nobody else");
        ClusterSecret secret = _token.Value.Keys is null ? given.ReadSecret() : ClusterSecret.Missing;
        SharedKey[] secrets = [.. secret.Accepted.Select(text => SharedKey.Of(text, isSecret: true))];
        Tls = new ClusterTls(authority, () => _token.Value.Keys ?? secrets, ClosingState.OfClient(secret.ListsNone));
        IsPlain = !Tls.HasCredentials && !token.IsSet;
        if (authority is null && given.TokenFile is null) return;
        _timer = new ReloadTimer(() =>
        {
            authority?.Refresh(logger);
            _token.Refresh(logger);
        });
    }

    public ClusterTls Tls { get; }

    /// <summary>Whether the client has no certificate, secret or token.</summary>
    public bool IsPlain { get; }

    /// <summary>The last failure to connect that may be due to TLS, the token or a restore; null if there was none.</summary>
    public string? Problem => _problem;

    /// <summary>The last TLS or token failure that a retry cannot fix; null after a success.</summary>
    public string? Refusal => _refusal;

    /// <summary>The cluster id of the last gateway that belonged to another cluster; null if none did.</summary>
    public string? OtherCluster => _otherCluster;

    private OrleansTie Tie => IsPlain
        ? ClientConnections.Tie with { WithoutIt = "this client cannot say why a silo refuses it" }
        : ClientConnections.Tie;

    /// <summary>Why a silo has asked this client to connect later; null if none has since the last call.</summary>
    public string? TakeStartState() => Interlocked.Exchange(ref _startState, null);

    /// <summary>If Orleans' connections cannot be extended, a client with TLS or a token refuses to start.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton(Create).AddSingleton(provider =>
            new GatewayRefusals.HandledByLibrary(() => provider.GetRequiredService<ClientSecurity>().Refusal));
        GatewayRefusals.AddTo(services);
        if (ClientConnections.Tie.Member is not null)
            ClientConnections.Protect<ClientSecurity>(services, (security, pipeline) => security.Protect(pipeline));
        else
            services.AddSingleton(provider =>
                OrleansTie.CheckOf([provider.GetRequiredService<ClientSecurity>().Tie])(provider));
    }

    public void Protect(IConnectionPipeline pipeline)
    {
        pipeline.Use((connection, next) => TlsSteps.ConnectAsync(connection, Tls, next,
            why => throw Fail(connection, why, isRefusal: connection.Handshake!.HasRefused)));
        pipeline.Use(GreetAsync);
    }

    public void Dispose() => _timer?.Dispose();

    private static ClientSecurity Create(IServiceProvider services)
    {
        try
        {
            return new ClientSecurity(services.GetRequiredService<IOptions<OrleansRaftClientSecurityOptions>>(),
                services.GetRequiredService<ILoggerFactory>());
        }
        catch (SecuritySettingException refusal)
        {
            RefusalExit.OfClient(refusal);
            throw;
        }
    }

    private async Task GreetAsync(IPeerConnection connection, Func<Task> next)
    {
        if (connection.Handshake?.Key is not null) _refusal = null;
        IDuplexPipe transport = connection.Transport;
        var input = new CheckedReader(transport.Input, () => RequireAdmissionAsync(connection, transport.Input));
        connection.Transport = new DuplexPipe(input, transport.Output);
        try
        {
            if (_token.Value.Text is { } token && connection.Handshake?.Key is null)
                await SendTokenAsync(connection, transport, token);
            await next();
        }
        catch (InvalidOperationException failure) when (ForeignCluster.IdIn(failure) is { } id)
        {
            _otherCluster = id;
            throw;
        }
        // In TLS 1.3 the client's handshake ends before the server has checked the client's certificate.
        catch (Exception failure) when (connection.Handshake is { Key: null } && !input.HasPassed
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

    private async Task SendTokenAsync(IPeerConnection connection, IDuplexPipe transport, string token)
    {
        if (connection.Handshake is null)
        {
            await GatewayGreeting.WriteAsync(transport.Output, "");
            await RequireWelcomeAsync(connection, transport.Input);
        }
        await GatewayGreeting.WriteAsync(transport.Output, token);
    }

    private async Task RequireAdmissionAsync(IPeerConnection connection, PipeReader input)
    {
        if (await RequireWelcomeAsync(connection, input) && await GatewayGreeting.ReadAsync(input, CancellationToken.None) is { } state)
            throw Fail(connection, _startState = GatewayGreeting.Printable(state), isRefusal: false);
    }

    /// <returns>Whether the gateway has sent an empty greeting.</returns>
    private async Task<bool> RequireWelcomeAsync(IPeerConnection connection, PipeReader input)
    {
        string? greeting = await GatewayGreeting.ReadAsync(input, CancellationToken.None);
        return greeting is { Length: > 0 }
            ? throw Fail(connection, GatewayGreeting.Printable(greeting), isRefusal: true)
            : greeting is "";
    }

    private ConnectionFailedException Fail(IPeerConnection connection, string why, bool isRefusal)
    {
        _log.NotConnected(connection.RemoteEndPoint, why);
        string problem = _problem = $"No connection to the silo at {connection.RemoteEndPoint}: {why}.";
        if (isRefusal) _refusal = problem;
        return new ConnectionFailedException(problem);
    }

    private sealed record OwnToken(string? Text)
    {
        /// <summary>Null unless the token gives TLS by itself.</summary>
        public SharedKey[]? Keys { get; } =
            Text is not null && SecretText.IsToken(Text) ? [SharedKey.Of(new SecretText(Text), isSecret: false)] : null;

        public override string ToString() => nameof(OwnToken);
    }
}
