using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <param name="MaySignOut">Whether the caller has a session that the application can end.</param>
/// <param name="Name">The name of the application's user.</param>
internal sealed record CallerRights(bool MayWrite, bool MayAdminister, bool MaySignOut, string? Name = null);

/// <summary>Decides whether a request may be served.</summary>
internal abstract class Gate
{
    /// <summary>A proxy on this machine makes every caller look local, but it leaves one of these.</summary>
    private static readonly string[] ProxyHeaders = ["Forwarded", "X-Forwarded-For", "X-Original-For", "X-Real-IP"];

    /// <summary>The names, beside IP addresses and localhost, that are known to lead to this server.</summary>
    protected virtual IEnumerable<string> Hosts => [];

    /// <summary>Where a user sets <see cref="Hosts"/>; null if nowhere.</summary>
    protected virtual string? HostsSetting => null;

    /// <summary>The policy that ASP.NET Core must check before <see cref="Admit"/>; null for none.</summary>
    public virtual string? PolicyOf(Right right) => null;

    /// <exception cref="Refusal">The request may not be served.</exception>
    public void Admit(HttpContext context, Route route)
    {
        if (!route.IsHarmless && IsFromAnotherSite(context.Request))
        {
            throw new Refusal(403, "AccessDenied", "Requests that another site makes through a browser are refused. "
                + "A proxy must forward the browser's Host header, with its port.");
        }
        bool isIdentified = Identify(context, route.Right);
        // Another site can point its own name at this server. It then has no credentials here, and no certificate.
        if (route.IsHarmless || isIdentified || context.Features.Get<ITlsConnectionFeature>() is not null) return;
        if (!IsOwn(context.Request.Host.Host)
            || context.Request.Headers["X-Original-Host"].Any(host => !IsOwn(new HostString(host).Host)))
        {
            throw new Refusal(403, "AccessDenied", HostsSetting is null
                ? "Callers must use an IP address, localhost or a name under .localhost."
                : "Anonymous callers must use HTTPS, an IP address, localhost, a name under .localhost, or a name in "
                    + $"{HostsSetting}.");
        }
    }

    /// <summary>Names a caller for the audit log.</summary>
    public virtual string Describe(HttpContext context)
    {
        ClaimsPrincipal user = context.User;
        string name = user.Identity?.Name ?? (user.FindFirst(ClaimTypes.NameIdentifier) ?? user.FindFirst("sub"))?.Value
            ?? "an HTTP client";
        return $"{name} at {context.Connection.RemoteIpAddress}";
    }

    /// <summary>Tells a caller that may read what else it may do, so that the dashboard offers only that.</summary>
    public virtual Task<CallerRights> FindRightsAsync(HttpContext context) =>
        Task.FromResult(new CallerRights(MayWrite: true, MayAdminister: true, MaySignOut: false));

    /// <summary>Ends the caller's session in the application.</summary>
    /// <exception cref="Refusal">There is none that can be ended.</exception>
    public virtual Task SignOutAsync(HttpContext context) => throw Refusal.NotFound("There is no session to end.");

    /// <returns>Whether the caller has shown credentials.</returns>
    /// <exception cref="Refusal">The caller lacks the right.</exception>
    protected abstract bool Identify(HttpContext context, Right right);

    protected static bool IsOnLoopback(HttpContext context) => context.Connection.RemoteIpAddress is { } address
        && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    /// <summary>Whether the caller is on this machine, has come through no proxy, and has this process's account or
    /// is root.</summary>
    protected static bool IsOwnAccount(HttpContext context)
    {
        if (!IsOnLoopback(context) || ProxyHeaders.Any(context.Request.Headers.ContainsKey)) return false;
        // A server without sockets, as in a test, has no other accounts.
        if (context.Features.Get<IConnectionItemsFeature>()?.Items is not { } connection) return true;
        ConnectionInfo ends = context.Connection;
        lock (connection)
        {
            if (!connection.TryGetValue(typeof(LocalAccounts), out object? isStranger))
                connection[typeof(LocalAccounts)] = isStranger = LocalAccounts.IsStranger(
                    new IPEndPoint(ends.LocalIpAddress!, ends.LocalPort),
                    new IPEndPoint(ends.RemoteIpAddress!, ends.RemotePort));
            return isStranger is false;
        }
    }

    private bool IsFromAnotherSite(HttpRequest request)
    {
        // Browsers send this header only over HTTPS and to loopback.
        if ((string?)request.Headers["Sec-Fetch-Site"] is { } site) return site is not ("same-origin" or "none");
        if ((string?)request.Headers.Origin is not { } text) return false;
        return !Uri.TryCreate(text, UriKind.Absolute, out Uri? origin)
            || !(origin.Authority.Equals(request.Host.Value, StringComparison.OrdinalIgnoreCase)
                || (origin.IsDefaultPort && Hosts.Contains(origin.Host, StringComparer.OrdinalIgnoreCase)));
    }

    /// <remarks>Names under <c>.localhost</c> lead to loopback, and nobody can register one (RFC 6761 §6.3).</remarks>
    private bool IsOwn(string host) => IPAddress.TryParse(host, out _)
        || host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
        || Hosts.Append("localhost").Contains(host, StringComparer.OrdinalIgnoreCase);
}

/// <summary>Admits only this process's account and root, on this machine.</summary>
internal sealed class OwnAccountGate : Gate
{
    protected override bool Identify(HttpContext context, Right right) => IsOwnAccount(context)
        ? false
        : throw new Refusal(403, "AccessDenied", "Only the account that runs this program is served, and not through "
            + "a proxy. To share a dashboard, run a silo with a secret, or map it in an application with policies.");
}
