using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Maps the routes and the dashboard. Every request passes the gate, and every failure becomes a problem.</summary>
internal sealed partial class Site(Backend backend, Gate gate, RequestMemory memory)
{
    /// <summary>Whether no other routes or files are served below the site's path.</summary>
    public bool IsAlone { get; init; }

    public RouteGroupBuilder Map(IEndpointRouteBuilder endpoints, string path)
    {
        RouteGroupBuilder group = endpoints.MapGroup(path);
        ILogger logger = endpoints.ServiceProvider.GetRequiredService<ILogger<Site>>();
        List<Route> api = ListRoutes(endpoints);
        api.Add(OpenApiDocument.RouteOf(api));
        foreach (Route route in api.Concat(PageFiles.RoutesOf(gate)))
        {
            IEndpointConventionBuilder endpoint =
                group.MapMethods(route.Path, route.Methods, context => ServeAsync(context, route, logger));
            endpoint.WithMetadata(NoOutputCache.Metadata);
            if (gate.PolicyOf(route.Right) is { } policy) endpoint.RequireAuthorization(policy);
        }
        MapMistakes(group, api.Concat(PageFiles.RoutesOf(gate)));
        return group;
    }

    private static Task AnswerAsync(HttpResponse response, Problem problem)
    {
        Protect(response.Headers);
        response.StatusCode = problem.Status;
        if (problem.Status == StatusCodes.Status401Unauthorized) response.Headers.WWWAuthenticate = "Bearer";
        if (problem.Status is StatusCodes.Status429TooManyRequests or StatusCodes.Status503ServiceUnavailable)
            response.Headers.RetryAfter = "1";
        return response.WriteAsJsonAsync(problem, Wire.Json, "application/problem+json");
    }

    private static void Protect(IHeaderDictionary headers)
    {
        headers.CacheControl = "no-store";
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'; sandbox";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>Answers an unknown route or method. Their order lets the application's own routes go first.</summary>
    private void MapMistakes(RouteGroupBuilder group, IEnumerable<Route> all)
    {
        foreach (IGrouping<string, Route> path in all.GroupBy(route => route.Path).Where(path => IsOwn(path.Key)))
        {
            string allowed = string.Join(", ", path.SelectMany(route => route.Methods));
            group.Map(path.Key, context =>
            {
                context.Response.Headers.Allow = allowed;
                return AnswerAsync(context.Response,
                    new Problem(405, "BadArgument", $"This route takes only {allowed}.", Problem.NotWritten));
            }).WithOrder(int.MaxValue - 1);
        }
        group.Map(IsAlone ? "/{**rest}" : "/v1/{**rest}", context => AnswerAsync(context.Response,
                Refusal.NotFound("There is no such route. /v1/openapi.json lists them.").Problem))
            .WithOrder(int.MaxValue - 1);

        bool IsOwn(string path) => IsAlone || path.StartsWith("/v1/", StringComparison.Ordinal);
    }

    private List<Route> ListRoutes(IEndpointRouteBuilder endpoints)
    {
        var lifetime = endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        var watch = new ClusterWatch(backend);
        var names = new StateNames(backend, endpoints.ServiceProvider.GetRequiredService<ILogger<StateNames>>());
        return
        [
            .. new KeyRoutes(backend).All, TransactionRoute.Of(backend),
            new WatchRoute(backend, lifetime.ApplicationStopping).Route,
            .. new StateRoutes(backend, names).All, .. new IndexRoutes(names).All, .. new CollectionRoutes(names).All,
            .. HistoryRoutes.All, RecordersRoute.Route, .. new ProviderRoutes(backend, names).All,
            .. new ClusterRoutes(backend, watch, gate).All, .. new ActivityRoute(backend, watch).All,
            new UsageRoute(backend, lifetime.ApplicationStopping).Route,
            .. new ActionRoutes(backend, watch).All, new BackupRoute(backend).Route,
            MetricsRoute.Of(endpoints, lifetime),
        ];
    }

    private async Task ServeAsync(HttpContext context, Route route, ILogger logger)
    {
        Protect(context.Response.Headers);
        NoOutputCache.Apply(context);
        try
        {
            gate.Admit(context, route);
            using var call = new Call(context, route, backend, memory, () => gate.Admit(context, route));
            await (route.IsAudited && backend.AuditLog is { } audit
                ? ServeAuditedAsync(call, route, audit, logger)
                : route.ServeAsync(call));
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
            await AnswerAsync(context.Response, problem);
        }
    }

    private async Task ServeAuditedAsync(Call call, Route route, IAuditLog audit, ILogger logger)
    {
        audit.ActAs(gate.Describe(call.Context));
        try
        {
            await route.ServeAsync(call);
        }
        catch (Exception failure) when (call.Audited is { } action)
        {
            action.Outcome = Problem.Of(failure) is { Outcome: Problem.NotWritten } problem
                ? problem.Code
                : AuditedAction.Unknown;
            throw;
        }
        finally
        {
            if (call.Audited is { } action && await audit.ReportAsync(action) is { } reason)
                LogNotAudited(logger, route.Method, route.Path, reason);
        }
    }

    [LoggerMessage(441, LogLevel.Warning, "The audit log may lack a call of {Method} {Route}, because {Reason}.")]
    private static partial void LogNotAudited(ILogger logger, string method, string route, string reason);

    [LoggerMessage(440, LogLevel.Error, "{Method} {Route} has failed.")]
    private static partial void LogFailed(ILogger logger, string method, string route, Exception failure);
}
