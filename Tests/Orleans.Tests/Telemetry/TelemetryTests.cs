using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the metrics, the traces and the health checks of silos.</summary>
[Collection(Alone)]
public sealed partial class TelemetryTests
{
    private const string Alone = "a process has one meter of a name: no other test's silos may be there";

    [Fact]
    public async Task The_table_of_metrics_matches_the_code_and_metrics_change_under_load()
    {
        var instruments = new ConcurrentDictionary<string, Instrument>();
        var sums = new ConcurrentDictionary<string, double>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, it) =>
        {
            // The metrics of streams have a table of their own, and exist only if another test has used streams.
            if (instrument.Meter.Name != StoreTelemetry.Name
                || instrument.Name.StartsWith("raft.stream_", StringComparison.Ordinal)) return;
            instruments[instrument.Name] = instrument;
            it.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => Add(instrument, value));
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => Add(instrument, value));
        listener.Start();
        // Only a silo with backups or a standby has their metrics.
        using var backups = new BackupHealth(
            BackupServices.SettingsOf(new OrleansRaftSiloOptions { Backup = { To = "any", Continuous = true }, Follow = "any" }));
        // These classes create their metrics at their first use.
        foreach (Type type in (Type[])[typeof(StateTelemetry), typeof(LinkWriter), typeof(TransactionLoop)])
            RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        var cluster = new RaftTestCluster();
        await cluster.InitializeAsync();
        try
        {
            await cluster.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            await cluster.Store.GetAsync("a"u8.ToArray());
            // Each of the three silos has a replica of four groups and of the meta group. Silos of other tests may
            // count, too.
            await RaftTestCluster.WaitAsync("the gauges show 15 replicas and 5 leaders", () =>
            {
                sums["raft.replicas"] = sums["raft.led_groups"] = 0;
                listener.RecordObservableInstruments();
                return sums["raft.replicas"] >= 15 && sums["raft.led_groups"] >= 5;
            });
        }
        finally
        {
            await cluster.DisposeAsync();
        }
        string[] described = [.. Table().Select(row => $"{row.Name} {row.Kind} {row.Unit}").Order(StringComparer.Ordinal)];
        string[] made = [.. instruments.Values.Select(i => $"{i.Name} {KindOf(i)} {i.Unit}").Order(StringComparer.Ordinal)];
        Assert.Equal(made, described);
        Assert.All(instruments.Values, instrument => Assert.False(string.IsNullOrEmpty(instrument.Description)));
        Assert.All(instruments.Values.OfType<Histogram<double>>(),
            seconds => Assert.Contains(0.001, seconds.Advice!.HistogramBucketBoundaries!));
        string[] moved =
        [
            "raft.proposed_batches", "raft.committed_entries", "raft.applied_entries", "raft.read_batches",
            "raft.elections", "raft.leader_changes", "raft.sent_messages", "raft.replicas", "raft.led_groups",
            "raft.data_bytes", "raft.memory_bytes", "raft.log_bytes", "raft.flush_duration_seconds", "raft.flush_bytes",
            "raft.request_duration_seconds",
        ];
        foreach (string name in moved) Assert.True(sums.GetValueOrDefault(name) > 0, $"{name} is 0");

        void Add(Instrument instrument, double value) =>
            sums.AddOrUpdate(instrument.Name, value, (_, before) => before + value);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_sends_metrics_and_traces_to_a_collector_and_says_whether_it_is_ready()
    {
        using var collector = new Collector();
        string directory = Directory.CreateTempSubdirectory("telemetry-").FullName;
        int health = FreePort();
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{health}") };
        string gateway = FreePort().ToString(CultureInfo.InvariantCulture);
        // silo-1 waits for silo-2, which does not run yet.
        string[] arguments =
        [
            "--name", "silo-1", "--nodes", "silo-1,silo-2", "--replicas", "1", "--data", directory, "--silo-port",
            $"{FreePort()}", "--gateway-port", gateway, "--health-port", $"{health}", "--otlp", collector.Address,
        ];
        Environment.SetEnvironmentVariable("OTEL_METRIC_EXPORT_INTERVAL", "200");
        Environment.SetEnvironmentVariable("OTEL_BSP_SCHEDULE_DELAY", "200");
        using (ProgramProcess silo = ProgramProcess.Start("Silo", arguments))
        {
            await RaftTestCluster.WaitAsync("the silo says that it lives",
                async () => await AskAsync(http, "/health/live") is (HttpStatusCode.OK, "live\n"));
            await RaftTestCluster.WaitAsync("the silo says for what it waits",
                async () => await AskAsync(http, "/health/ready") is (HttpStatusCode.ServiceUnavailable, var reason)
                    && reason.Contains("is not part of a formed cluster yet", StringComparison.Ordinal));
            Assert.Equal(HttpStatusCode.NotFound, (await AskAsync(http, "/health")).Status);
            using ProgramProcess other = ProgramProcess.Start("Silo", "--name", "silo-2", "--nodes", "silo-1,silo-2",
                "--replicas", "1", "--data", directory, "--silo-port", $"{FreePort()}", "--gateway-port", $"{FreePort()}");
            Assert.Equal("ready silo-1", await silo.ReadLineAsync());
            Assert.Equal((HttpStatusCode.OK, "ready\n"), await AskAsync(http, "/health/ready"));
            Assert.Equal(0, (await ProgramProcess.RunAsync("Client", "--gateways", $"127.0.0.1:{gateway}", "put", "a",
                "1")).ExitCode);
            await RaftTestCluster.WaitAsync("metrics arrive", () => collector.Has("/v1/metrics", "raft.led_groups")
                && collector.Has("/v1/metrics", "raft.flush_duration_seconds")
                && collector.Has("/v1/metrics", "raft.request_duration_seconds"));
            await RaftTestCluster.WaitAsync("traces arrive", () => collector.Has("/v1/traces", "Execute"));
            Assert.True(collector.Has("/v1/metrics", "silo-1"));
            Assert.Contains("\nraft_led_groups", (await AskAsync(http, "/metrics")).Text);
            other.Kill();
            // silo-1 still leads the groups that it led before.
            Assert.Equal(HttpStatusCode.OK, (await AskAsync(http, "/health/live")).Status);
        }
        Directory.Delete(directory, recursive: true);
    }

    /// <returns>The status is 0 if there was no answer.</returns>
    private static async Task<(HttpStatusCode Status, string Text)> AskAsync(HttpClient silo, string path)
    {
        try
        {
            using HttpResponseMessage response = await silo.GetAsync(new Uri(path, UriKind.Relative));
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException failure)
        {
            return (0, failure.Message);
        }
    }

    private static IEnumerable<(string Name, string Kind, string Unit)> Table()
    {
        DirectoryInfo? root = new(AppContext.BaseDirectory);
        while (root is not null && !File.Exists(Path.Combine(root.FullName, "Orleans.Raft.sln"))) root = root.Parent;
        foreach (string line in File.ReadLines(Path.Combine(root!.FullName, "docs/reference/errors.md"))
            .SkipWhile(line => line != "## Metrics").TakeWhile(line => line != "### Metrics of streams"))
            if (Row().Match(line) is { Success: true } row)
                yield return (row.Groups[1].Value, row.Groups[2].Value, row.Groups[3].Value);
    }

    private static string KindOf(Instrument instrument) => instrument.GetType().Name.Split('`')[0] switch
    {
        "ObservableCounter" or "Counter" => "counter",
        "ObservableGauge" => "gauge",
        "Histogram" => "histogram",
        var other => other,
    };

    [GeneratedRegex(@"^\| `([^`]+)` \| (\w+) \| `?([^`|]+?)`? \|")]
    private static partial Regex Row();

    /// <summary>Receives everything that is posted to it, like an OpenTelemetry collector.</summary>
    private sealed class Collector : IDisposable
    {
        private readonly HttpListener _listener = new();
        private readonly ConcurrentQueue<(string Path, string Body)> _taken = new();

        public Collector()
        {
            Address = $"http://127.0.0.1:{FreePort()}";
            _listener.Prefixes.Add(Address + "/");
            _listener.Start();
            _ = TakeAsync();
        }

        public string Address { get; }

        /// <summary>Whether a protobuf message containing the text was posted to the path.</summary>
        public bool Has(string path, string text) => _taken.Any(taken => taken.Path == path
            && taken.Body.Contains(text, StringComparison.Ordinal));

        public void Dispose() => _listener.Close();

        private async Task TakeAsync()
        {
            while (_listener.IsListening)
            {
                HttpListenerContext context;
                try
                {
                    context = await _listener.GetContextAsync();
                }
                catch (Exception failure) when (failure is HttpListenerException or ObjectDisposedException)
                {
                    return;
                }
                using var body = new MemoryStream();
                await context.Request.InputStream.CopyToAsync(body);
                if (context.Request.ContentType == "application/x-protobuf")
                    _taken.Enqueue((context.Request.Url!.AbsolutePath, Encoding.Latin1.GetString(body.ToArray())));
                context.Response.Close();
            }
        }
    }

    /// <summary>The tests in this collection run after all other tests have ended.</summary>
    [CollectionDefinition(Alone, DisableParallelization = true)]
    public sealed class AloneCollection;
}
