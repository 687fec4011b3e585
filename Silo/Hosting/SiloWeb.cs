using System.Net;
using System.Net.Security;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.Web;
using Refusal = Orleans.Raft.Web.Refusal;

namespace Orleans.Raft.Silo;

/// <summary>
/// Serves the dashboard and the API with the certificates and the access rules of the silo's gateway.
/// </summary>
internal sealed class SiloWeb(SiloSecurity security, IEnumerable<string> hosts) : Gate
{
    private readonly SecurityLog _log = new(security.Logger);

    protected override IEnumerable<string> Hosts => hosts;

    protected override string HostsSetting => "the silo's option Hosts (--hosts)";

    /// <param name="endpoint">Is replaced by loopback if callers without a token or certificate could use data.</param>
    public static Task<WebServer> StartAsync(IServiceProvider services, IPEndPoint endpoint, IEnumerable<string> hosts)
    {
        var security = services.GetRequiredService<SiloSecurity>();
        if (security.Secret.Current is null && security.Rules.Everybody != Access.None
            && security.Tls is not { Authority: not null, Clients: TlsPeer.Certified })
            endpoint = new IPEndPoint(
                IPAddress.IsLoopback(endpoint.Address) ? endpoint.Address : IPAddress.Loopback, endpoint.Port);
        return WebServer.StartAsync(services, new SiloWeb(security, hosts), endpoint,
            services.GetRequiredService<ILoggerFactory>(), listener =>
            {
                if (security.Certificates is null) return;
                listener.UseHttps(new TlsHandshakeCallbackOptions
                {
                    OnConnection = connection => new(Begin(security, connection)),
                });
            });
    }

    public override string Describe(HttpContext context) =>
        $"{base.Describe(context)} with {CallerOf(context).Credentials}";

    public override Task<CallerRights> FindRightsAsync(HttpContext context)
    {
        Access access = CallerOf(context).Access;
        return Task.FromResult(new CallerRights(
            MayWrite: access >= Access.Data, MayAdminister: access >= Access.Administration, MaySignOut: false));
    }

    protected override bool Identify(HttpContext context, Right right)
    {
        GatewayCaller caller = CallerOf(context);
        (Access needed, string role) = right switch
        {
            Right.None => (Access.None, ""),
            Right.Read => (Access.Read, "a token"),
            Right.Write => (Access.Data, "the token of an application or an administrator"),
            _ => (Access.Administration, "an administrator's token or certificate"),
        };
        bool hasToken = caller.OfToken != Access.None;
        if (caller.Access >= needed)
        {
            // So 'kv secret' can name the callers that a closing or a new secret would cut off.
            if (right != Right.None && (caller.Key is { IsSecret: true } || (!hasToken && security.Tls.AllowsPlain)))
                security.Tls.Callers.Note(
                    new Caller("HTTP", context.Connection.RemoteIpAddress, IsPlain: !hasToken, caller.Key));
            return hasToken;
        }
        if (!hasToken && TokenOf(context) is not null && security is { Secret.Current: not null, Rules.Stored: null })
            throw new Refusal(503, "Unavailable", "This silo cannot read the cluster's tokens yet.");
        _log.RefusedCall($"{context.Connection.RemoteIpAddress} with {caller.Credentials}", "an HTTP request",
            $"a caller with {role}");
        throw new Refusal(hasToken ? 403 : 401, "AccessDenied", $"This needs {role}, and the request has "
            + $"{caller.Credentials}. " + (security.Secret.Current is null
                ? "Callers of another account, and those behind a proxy, need one even on this machine. Give the silo "
                    + "a secret, and make a token with 'kv token'."
                : "'kv token' makes one."));
    }

    private static SslServerAuthenticationOptions Begin(SiloSecurity security, TlsHandshakeCallbackContext connection)
    {
        if (security.Tls.Authority is null)
            return new() { ServerCertificateContext = security.Certificates!.Certificates.Own };
        // With a secret, a browser needs only a token.
        TlsHandshake handshake =
            security.Tls.Begin(security.Secret.Current is null ? security.Tls.Clients : TlsPeer.Anybody);
        connection.Connection.Features.Set(handshake);
        return handshake.AsServer(new SslServerAuthenticationOptions());
    }

    private GatewayCaller CallerOf(HttpContext context)
    {
        TlsHandshake? tls = context.Features.Get<TlsHandshake>();
        // Whatever protects the other ports of a silo without a secret does not cover a proxy on its machine.
        bool isTrusted = tls is not null ? security.Trusts(tls)
            : security.Tls.AllowsPlain && (security.Secret.Current is null || security.Tls.ChecksAccounts
                ? IsOwnAccount(context)
                : IsOnLoopback(context));
        return new GatewayCaller(security.Rules, address: null, tls, TokenOf(context), isTrusted);
    }

    private static string? TokenOf(HttpContext context)
    {
        const string Scheme = "Bearer ";
        return (string?)context.Request.Headers.Authorization is { } header
            && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? header[Scheme.Length..].Trim() : null;
    }
}
