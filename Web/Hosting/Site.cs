using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Web;

/// <summary>Maps the routes and the page. Every request passes the gate, and every failure becomes a problem.</summary>
internal sealed partial class Site(Backend backend, Gate gate)
{
    public RouteGroupBuilder Map(IEndpointRouteBuilder endpoints, string path)
    {
        RouteGroupBuilder group = endpoints.MapGroup(path);
        ILogger logger = endpoints.ServiceProvider.GetRequiredService<ILogger<Site>>();
        List<Route> api = ListRoutes(endpoints);
        api.Add(OpenApiDocument.RouteOf(api));
        foreach (Route route in api.Concat(PageFiles.Routes))
        {
            IEndpointConventionBuilder endpoint =
                group.MapMethods(route.Path, [route.Method], context => ServeAsync(context, route, logger));
            if (gate.PolicyOf(route.Right) is { } policy) endpoint.RequireAuthorization(policy);
        }
        return group;
    }

    private static void Protect(IHeaderDictionary headers)
    {
        headers.CacheControl = "no-store";
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'; sandbox";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    private List<Route> ListRoutes(IEndpointRouteBuilder endpoints)
    {
        var lifetime = endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        var watch = new ClusterWatch(backend);
        return
        [
            .. new KeyRoutes(backend).All, TransactionRoute.Of(backend),
            new WatchRoute(backend, lifetime.ApplicationStopping).Route,
            .. new StateRoutes(backend).All, .. new IndexRoutes(backend).All, .. new ProviderRoutes(backend).All,
            .. new ClusterRoutes(backend, watch).All, new ActivityRoute(backend, watch).Route,
            .. new ActionRoutes(backend, watch).All, new BackupRoute(backend).Route,
            MetricsRoute.Of(endpoints, lifetime),
        ];
    }

    private async Task ServeAsync(HttpContext context, Route route, ILogger logger)
    {
        Protect(context.Response.Headers);
        try
        {
            gate.Admit(context, route);
            await route.ServeAsync(new Call(context, route, () => gate.Admit(context, route)));
        }
        catch (Exception) when (context.RequestAborted.IsCancellationRequested)
        {
            // Nobody is left to read an answer.
        }
        catch (Exception failure) when (!context.Response.HasStarted)
        {
            if (Problem.Of(failure) is not { } problem)
            {
                LogFailed(logger, route.Method, route.Path, failure);
                problem = new Problem(500, "Internal", "The request has failed. The server's log says why.",
                    route.Right == Right.Read ? Problem.NotWritten : Problem.Unknown);
            }
            context.Response.Clear();
            Protect(context.Response.Headers);
            context.Response.StatusCode = problem.Status;
            if (problem.Status == StatusCodes.Status401Unauthorized)
                context.Response.Headers.WWWAuthenticate = "Bearer";
            await context.Response.WriteAsJsonAsync(problem, Wire.Json, "application/problem+json");
        }
    }

    [LoggerMessage(440, LogLevel.Error, "{Method} {Route} has failed.")]
    private static partial void LogFailed(ILogger logger, string method, string route, Exception failure);
}
