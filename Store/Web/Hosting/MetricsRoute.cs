using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Serves this process's metrics of the store to Prometheus.</summary>
internal static class MetricsRoute
{
    public static Route Of(IEndpointRouteBuilder endpoints, IHostApplicationLifetime lifetime)
    {
        RequestDelegate scrape = ScraperOf(endpoints, lifetime);
        return new Route("GET", "/metrics", Right.Read, "Returns this process's metrics, for Prometheus.",
            call => scrape(call.Context))
        { Answer = "text/plain" };
    }

    public static RequestDelegate ScraperOf(IEndpointRouteBuilder endpoints, IHostApplicationLifetime lifetime)
    {
        // Listening makes silos time each request, so it begins with the first scrape.
        var scrape = new Lazy<RequestDelegate>(() =>
        {
            MeterProvider metrics =
                Sdk.CreateMeterProviderBuilder().AddMeter(StoreTelemetry.Name).AddPrometheusExporter().Build();
            lifetime.ApplicationStopped.Register(metrics.Dispose);
            return endpoints.CreateApplicationBuilder().UseOpenTelemetryPrometheusScrapingEndpoint(
                metrics, _ => true, path: null, configureBranchedPipeline: null, optionsName: null).Build();
        });
        return context => scrape.Value(context);
    }
}
