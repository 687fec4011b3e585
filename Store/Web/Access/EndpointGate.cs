using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Web;

/// <summary>Applies an application's policies, or admits only its developer.</summary>
internal sealed class EndpointGate(OrleansRaftWebOptions options, IHostEnvironment environment) : Gate
{
    protected override IEnumerable<string> Hosts => options.Hosts;

    protected override string HostsSetting => $"the option {nameof(options.Hosts)} of MapOrleansRaft";

    private bool HasPolicies => (options.ReadPolicy ?? options.WritePolicy ?? options.AdminPolicy) is not null;

    public override string? PolicyOf(Right right) => right switch
    {
        Right.Read => options.ReadPolicy,
        Right.Write => options.WritePolicy,
        Right.Admin => options.AdminPolicy,
        _ => null,
    };

    public override async Task<CallerRights> FindRightsAsync(HttpContext context)
    {
        if (!HasPolicies) return await base.FindRightsAsync(context);
        return new CallerRights(await AllowsAsync(context, Right.Write), await AllowsAsync(context, Right.Admin),
            MaySignOut: await FindSessionAsync(context) is not null, context.User.Identity?.Name);
    }

    public override async Task SignOutAsync(HttpContext context)
    {
        if (await FindSessionAsync(context) is { } scheme) await context.SignOutAsync(scheme);
        else await base.SignOutAsync(context);
    }

    protected override bool Identify(HttpContext context, Right right)
    {
        if (!HasPolicies)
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

    /// <summary>
    /// The default scheme, if it knows the caller and can sign it out, as that of cookies can. The scheme for signing
    /// out is not used, because it may lead the browser to an identity provider.
    /// </summary>
    private static async Task<string?> FindSessionAsync(HttpContext context)
    {
        if (context.RequestServices.GetService<IAuthenticationSchemeProvider>() is not { } schemes) return null;
        AuthenticationScheme? scheme = await schemes.GetDefaultAuthenticateSchemeAsync();
        if (scheme is null || !scheme.HandlerType.IsAssignableTo(typeof(IAuthenticationSignOutHandler))) return null;
        bool usesToken = context.Request.Headers.Authorization.Count > 0;
        return !usesToken && (await context.AuthenticateAsync(scheme.Name)).Succeeded ? scheme.Name : null;
    }

    /// <summary>Evaluates a policy as ASP.NET Core would for a route that has it.</summary>
    private async Task<bool> AllowsAsync(HttpContext context, Right right)
    {
        if (PolicyOf(right) is not { } name) return false;
        IServiceProvider services = context.RequestServices;
        var policies = services.GetRequiredService<IAuthorizationPolicyProvider>();
        if (await policies.GetPolicyAsync(name) is not { } policy) return false;
        var evaluator = services.GetRequiredService<IPolicyEvaluator>();
        // A policy with schemes of its own replaces the user.
        ClaimsPrincipal user = context.User;
        AuthenticateResult identified = await evaluator.AuthenticateAsync(policy, context);
        PolicyAuthorizationResult result = await evaluator.AuthorizeAsync(policy, identified, context, context);
        context.User = user;
        return result.Succeeded;
    }
}
