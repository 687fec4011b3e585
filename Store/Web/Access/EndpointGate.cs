using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Web;

/// <summary>Applies an application's policies, or admits only its developer.</summary>
internal sealed class EndpointGate(OrleansRaftWebOptions options, IHostEnvironment environment) : Gate
{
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
            return environment.IsDevelopment() && IsOwnAccount(context)
                ? false
                : throw new Refusal(403, "AccessDenied", "Without a policy, only this account on this machine is "
                    + "served, and only in the Development environment. Give MapOrleansRaft a ReadPolicy.");
        }
        return right == Right.None || PolicyOf(right) is not null
            ? context.User.Identities.Any(identity => identity.IsAuthenticated)
            : throw new Refusal(403, "AccessDenied", $"The application has given MapOrleansRaft no {right}Policy.");
    }
}
