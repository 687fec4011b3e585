using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Web;

/// <summary>Applies an application's policies, or admits only its developer.</summary>
internal sealed class EndpointGate(OrleansRaftWebOptions options, IHostEnvironment environment) : Gate
{
    /// <summary>A proxy on this machine makes every caller look local, but it leaves one of these.</summary>
    private static readonly string[] ProxyHeaders = ["Forwarded", "X-Forwarded-For", "X-Original-For", "X-Real-IP"];

    protected override IEnumerable<string> Hosts => options.Hosts;

    protected override string HostsSetting => $"the option {nameof(options.Hosts)} of MapOrleansRaft";

    public override string? PolicyOf(Right right) => right switch
    {
        Right.Read => options.ReadPolicy,
        Right.Write => options.WritePolicy,
        Right.Admin => options.AdminPolicy,
        _ => null,
    };

    protected override bool Identify(HttpContext context, Right right)
    {
        if ((options.ReadPolicy ?? options.WritePolicy ?? options.AdminPolicy) is null)
        {
            return environment.IsDevelopment() && IsLocal(context)
                ? false
                : throw new Refusal(403, "AccessDenied", "Without a policy, only callers on this machine are served, "
                    + "and only in the Development environment. Give MapOrleansRaft a ReadPolicy.");
        }
        return right == Right.None || PolicyOf(right) is not null
            ? context.User.Identities.Any(identity => identity.IsAuthenticated)
            : throw new Refusal(403, "AccessDenied", $"The application has given MapOrleansRaft no {right}Policy.");
    }

    private static bool IsLocal(HttpContext context) => context.Connection.RemoteIpAddress is { } address
        && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)
        && !ProxyHeaders.Any(context.Request.Headers.ContainsKey);
}
