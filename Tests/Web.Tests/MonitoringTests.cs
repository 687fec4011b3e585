using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using Orleans.Streams;

namespace Orleans.Raft.Web.Tests;

public interface IVisitGrain : IGrainWithIntegerKey
{
    Task Visit();
}

public sealed class VisitGrain([PersistentState("visits")] IPersistentState<int> visits) : Grain, IVisitGrain
{
    public async Task Visit()
    {
        visits.State++;
        await visits.WriteStateAsync();
        await this.GetStreamProvider("visits").GetStream<int>("visits", "all").OnNextAsync(visits.State);
    }
}

/// <summary>
/// OpenTelemetry joins the instruments of the same name in a process, and drops their series when one of them ends. So no
/// other silo may stop during a scrape.
/// </summary>
[CollectionDefinition(nameof(OnlySilo), DisableParallelization = true)]
public sealed class OnlySilo;

/// <summary>Tests the files in <c>deploy/monitoring</c> with Prometheus.</summary>
[Collection(nameof(OnlySilo))]
[Trait(Tier.Name, Tier.All)]
public sealed partial class MonitoringTests : IDisposable
{
    private static readonly string Files = Path.Combine(ProgramFiles.Repository!, "deploy/monitoring");

    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
    private Process? _prometheus;
    private Task<string>? _errors;

    public void Dispose()
    {
        _prometheus?.Kill();
        _prometheus?.WaitForExit();
        _prometheus?.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [ProgramFact("promtool")]
    public async Task Every_alert_is_quiet_while_all_is_well_and_fires_after_its_fault()
    {
        string tests = Path.Combine(Files, "alerts.test.yml");
        Assert.All(AlertName().Matches(Read("alerts.yml")),
            alert => Assert.Contains($"- alertname: {alert.Groups[1].Value}\n", Read("alerts.test.yml")));
        using Process promtool = Start("promtool", "test", "rules", tests);
        string errors = await promtool.StandardError.ReadToEndAsync().WaitAsync(Wait.Deadline);
        await promtool.WaitForExitAsync();
        Assert.True(promtool.ExitCode == 0, errors);
    }

    [ProgramFact("prometheus")]
    public async Task Every_query_finds_its_series_in_a_scrape_of_a_silo()
    {
        await using WebApplication web = await StartSiloAsync(isStandby: false);
        // Only a standby has the metric of its lag. A scrape shows the instruments of the whole process.
        await using WebApplication standby = await StartSiloAsync(isStandby: true);
        using var silo = new Api(web.Urls.First());
        // Histograms count from the first scrape.
        await silo.SendAsync("GET /raft/metrics");
        await web.Services.GetRequiredService<IGrainFactory>().GetGrain<IVisitGrain>(1).Visit();
        using Api prometheus = await StartPrometheusAsync(new Uri(silo.Address).Authority);

        string[] panels = [.. JsonNode.Parse(Read("dashboard.json"))!["panels"]!.AsArray()
            .SelectMany(panel => panel!["targets"]?.AsArray() ?? [])
            .Select(target => $"{target!["expr"]}".Replace("$job", "shop").Replace("$__rate_interval", "10m"))];
        Assert.NotEmpty(panels);
        foreach (string query in panels) await Wait.UntilAsync(() => HasResultAsync(prometheus, query), query);

        // An alert has no result while all is well, but a series that it misspells would keep it quiet for ever.
        string[] rules = [.. (await prometheus.GetAsync("/api/v1/rules"))["data"]!["groups"]![0]!["rules"]!.AsArray()
            .Select(rule => $"{rule!["query"]}")];
        Assert.Equal(AlertName().Count(Read("alerts.yml")), rules.Length);
        foreach (string rule in rules) await HasResultAsync(prometheus, rule);
        foreach (Match metric in MetricName().Matches(string.Join(' ', rules) + Read("dashboard.json")))
            await Wait.UntilAsync(() => HasResultAsync(prometheus, metric.Value), metric.Value);
        foreach (string bucket in (string[])["raft_flush_duration_seconds_bucket{le=\"0.001\"}",
            "raft_state_duration_seconds_bucket{le=\"0.001\",grain_type=\"visit\"}"])
            await Wait.UntilAsync(() => HasResultAsync(prometheus, bucket), bucket);
        await standby.StopAsync();
        await web.StopAsync();
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(Files, file));

    private static Process Start(string program, params string[] arguments) => Process.Start(
        new ProcessStartInfo(InstalledProgram.Find(program)!, arguments) { RedirectStandardError = true })!;

    private static async Task<bool> HasResultAsync(Api prometheus, string query) =>
        (await prometheus.GetAsync($"/api/v1/query?query={Uri.EscapeDataString(query)}"))["data"]!["result"]!.AsArray().Count > 0;

    private async Task<WebApplication> StartSiloAsync(bool isStandby)
    {
        WebApplicationBuilder builder = Application.CreateBuilder(Environments.Development);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["OrleansRaft:DataDirectory"] = Path.Combine(_directory, isStandby ? "standby" : "data"),
            [isStandby ? "OrleansRaft:Follow" : "OrleansRaft:Backup:To"] =
                Directory.CreateDirectory(Path.Combine(_directory, "backups")).FullName,
            ["OrleansRaft:Backup:Continuous"] = $"{!isStandby}",
        });
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.FreePort(), Ports.FreePort())
            .AddOrleansRaftGrainStorageAsDefault().AddOrleansRaftGrainStorage("PubSubStore")
            .AddOrleansRaftStreams("visits", options => options.Queues = 1));
        WebApplication web = builder.Build();
        web.MapOrleansRaft("/raft");
        await web.StartAsync();
        return web;
    }

    private async Task<Api> StartPrometheusAsync(string target)
    {
        string file = Path.Combine(_directory, "prometheus.yml"), address = $"127.0.0.1:{Ports.FreePort()}";
        File.WriteAllText(file, $$"""
            global: {scrape_interval: 5s, scrape_timeout: 5s}
            rule_files: ['{{Path.Combine(Files, "alerts.yml")}}']
            scrape_configs: [{job_name: shop, metrics_path: /raft/metrics, static_configs: [{targets: ['{{target}}']}]}]
            """);
        _prometheus = Start("prometheus", $"--config.file={file}", $"--web.listen-address={address}",
            $"--storage.tsdb.path={Path.Combine(_directory, "series")}");
        _errors = _prometheus.StandardError.ReadToEndAsync();
        var api = new Api($"http://{address}");
        await Wait.UntilAsync(() => IsReadyAsync(api));
        return api;
    }

    private async Task<bool> IsReadyAsync(Api prometheus)
    {
        if (_prometheus!.HasExited) Assert.Fail(await _errors!);
        try
        {
            return (await prometheus.SendAsync("GET /-/ready")).Status == 200;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex AlertName();

    [GeneratedRegex(@"raft_\w+")]
    private static partial Regex MetricName();
}
