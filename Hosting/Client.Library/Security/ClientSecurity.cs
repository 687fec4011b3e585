using System.IO.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Grains.Interfaces;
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

    private OrleansTie Tie => IsPlain
        ? ClientConnections.Tie with { WithoutIt = "this client cannot say why a silo refuses it" }
        : ClientConnections.Tie;

    /// <summary>Why a silo has asked this client to connect later; null if none has since the last call.</summary>
    public string? TakeStartState() => Interlocked.Exchange(ref _startState, null);

    /// <summary>If Orleans' connections cannot be extended, a client with TLS or a token refuses to start.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<ClientSecurity>().AddSingleton<GatewayRefusals.HandledByLibrary>();
        if (ClientConnections.Tie.Member is not null)
            ClientConnections.Protect<ClientSecurity>(services, (security, pipeline) => security.Protect(pipeline));
        else
            services.AddSingleton(provider =>
                OrleansTie.CheckOf([provider.GetRequiredService<ClientSecurity>().Tie])(provider));
    }

    public void Protect(IConnectionPipeline pipeline)
    {
        if (Tls is { } tls)
            pipeline.ConnectWithTls(tls, (connection, why) =>
                throw Fail(connection, why, isRefusal: connection.Handshake!.HasRefused));
        pipeline.Use(GreetAsync);
    }

    public void Dispose() => _timer?.Dispose();

    private async Task GreetAsync(IPeerConnection connection, Func<Task> next)
    {
        IDuplexPipe transport = connection.Transport;
        var input = new CheckedReader(transport.Input, () => RequireAdmissionAsync(connection, transport.Input));
        connection.Transport = new DuplexPipe(input, transport.Output);
        try
        {
            if (_tokens.Value is [string token, ..]) await SendTokenAsync(connection, transport, token);
            await next();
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

    private async Task SendTokenAsync(IPeerConnection connection, IDuplexPipe transport, string token)
    {
        if (Tls is null)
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
}
