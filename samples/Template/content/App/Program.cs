using Microsoft.AspNetCore.DataProtection;
using OpenTelemetry;
using OpenTelemetry.Metrics;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions
{
    Args = args,
    // ASP.NET Core looks for the settings in the working directory. If they are not there, use the application's folder.
    ContentRootPath = File.Exists("appsettings.json") ? null : AppContext.BaseDirectory,
});
// In a large store, the second call activates each grain on the silo that writes its state fastest.
builder.UseOrleans(silo => silo.UseOrleansRaft().UseOrleansRaftStatePlacement());
// Cookies, logins and antiforgery tokens are then valid on every silo. Without a name, they would end with each
// deployment into a new folder.
builder.Services.AddDataProtection().SetApplicationName("RaftApp").PersistKeysToOrleansRaft();
var app = builder.Build();

app.MapGet("/count", async (IGrainFactory grains) => $"{await grains.GetGrain<ICounter>("visits").Get()}\n");
app.MapPost("/count", async (IGrainFactory grains) => $"{await grains.GetGrain<ICounter>("visits").Add()}\n");

// A platform restarts a silo that is not live, sends requests to one that is ready, and asks before it stops one.
app.MapHealthChecks("/health/live", new() { Predicate = check => check.Tags.Contains("live") });
app.MapHealthChecks("/health");
app.MapGet("/health/may-stop", async (OrleansRaftHealth health, CancellationToken token) =>
    await health.WaitUntilMayStopAsync(token) is { } why ? Results.Text(why, statusCode: 503) : Results.Ok());

using MeterProvider metrics = Sdk.CreateMeterProviderBuilder()
    .AddMeter("Orleans.Raft", "Microsoft.Orleans").AddPrometheusExporter().Build();
app.MapPrometheusScrapingEndpoint("/metrics", metrics, configureBranchedPipeline: null, optionsName: null);

// Without authorization policies, the page serves only this machine.
if (app.Environment.IsDevelopment()) app.MapOrleansRaft("/raft");

app.Run();
