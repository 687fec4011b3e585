using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Web;

namespace Orleans.Raft.Silo;

/// <summary>Answers probes and Prometheus over HTTP. It runs from before the silo looks for its cluster until after the
/// silo has stopped.</summary>
internal sealed class HealthServer : IAsyncDisposable
{
    private WebApplication? _application;

    public async Task StartAsync(IPEndPoint endpoint, OrleansRaftHealth health, CancellationToken cancellationToken)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(server => server.ListenAnyIP(endpoint.Port));
        builder.Services.AddSingleton<IHostLifetime, NoSignalsLifetime>();
        _application = builder.Build();
        RequestDelegate scrape = MetricsRoute.ScraperOf(_application, _application.Lifetime);
        _application.Run(context => context.Request.Path == "/metrics" ? scrape(context) : AnswerAsync(context, health));
        await _application.StartAsync(cancellationToken);
    }

    public ValueTask DisposeAsync() => _application?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static async Task AnswerAsync(HttpContext context, OrleansRaftHealth health)
    {
        (int status, string text) = context.Request.Path.Value switch
        {
            "/health/live" => Answer("live", health.WhyNotLive),
            "/health/ready" => Answer("ready", health.WhyNotReady),
            "/health/caught-up" => Answer("caught up", await health.WhyNotCaughtUpAsync()),
            "/health/next" => Answer("next", await health.WhyNotNextAsync()),
            "/health/may-stop" => Answer("may stop", await health.WaitUntilMayStopAsync(context.RequestAborted)),
            "/health/space" => Answer("room", health.WhyShortOfSpace),
            "/health/load" => Answer("keeps up", health.WhyStrained),
            "/health/redundancy" => Answer("redundant", health.WhyNotRedundant),
            "/health/security" => Answer("closed", health.SecurityProblem),
            "/health/backup" => Answer(health.BackupSummary, health.WhyNotBackedUp),
            _ => (StatusCodes.Status404NotFound,
                "There are /health/live, /health/ready, /health/caught-up, /health/next, /health/may-stop, "
                + "/health/space, /health/load, /health/redundancy, /health/security, /health/backup and /metrics."),
        };
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        await context.Response.WriteAsync(text + "\n");
    }

    private static (int Status, string Text) Answer(string success, string? whyNot) =>
        whyNot is null ? (StatusCodes.Status200OK, success) : (StatusCodes.Status503ServiceUnavailable, whyNot);
}
