using System.Net.Http.Json;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs samples/Counter and the Silo program as processes that find each other through seeds.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class SeedProcessTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("seed-processes-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<ProgramProcess> _processes = [];
    private readonly int[] _seeds = ReservedPorts.Next(3);
    private readonly int[] _web = ReservedPorts.Next(3);

    [Fact]
    public async Task A_killed_silo_loses_no_grain_state_reminder_or_registration()
    {
        for (int silo = 0; silo < 3; silo++) StartCounter(silo);
        for (int silo = 0; silo < 3; silo++) await CallAsync(HttpMethod.Get, silo, "health");
        List<View> before = [];
        // A failed call may still have incremented the counter, so the test relies on acknowledged values.
        await RaftTestCluster.WaitAsync("every silo has four grains", async () =>
        {
            int counter = before.Count;
            HttpContent added = await CallAsync(HttpMethod.Post, counter % 3, $"counters/{counter}");
            before.Add(await ViewAsync(counter % 3, counter) with { Value = await added.ReadFromJsonAsync<long>() });
            return before.CountBy(view => view.Silo).Count(silo => silo.Value >= 4) == 3;
        });

        // The first silo by name usually leads the seeds' group and the meta group.
        _processes[0].Kill();

        for (int counter = 0; counter < before.Count; counter++)
        {
            View after = await ViewAsync(1, counter);
            Assert.Equal((before[counter].Value, true), (after.Value, after.HasReminder));
            // If a grain's registration were lost, a silo that has not yet called the grain would activate it a second
            // time.
            Assert.Equal(after, await ViewAsync(2, counter));
            if (before[counter].Silo != "silo-0") Assert.Equal(before[counter].Silo, after.Silo);
        }
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_silo_program_clusters_through_seeds()
    {
        string[] arguments = ["--name", "a", "--nodes", "a", "--data", _directory, "--silo-port", $"{_web[0]}",
            "--gateway-port", $"{_web[1]}", "--seeds", ReservedPorts.AsSeeds(_seeds[0]), "--log-segment", "1"];
        using ProgramProcess silo = ProgramProcess.Start("Silo", arguments);
        Assert.Equal("ready a", await silo.ReadLineAsync());
        await using (var clients = new ApplicationSilos())
        {
            var cluster = (await clients.ConnectAsync(_seeds[0])).Get<KeyValue.IClusterAdministration>();
            Assert.Equal("a", Assert.Single((await cluster.GetStatusAsync()).Nodes).Node.Value);
        }
        silo.Terminate();
        Assert.Equal(0, (await silo.EndAsync()).ExitCode);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_silo_program_finds_its_nodes_and_serves_on_a_silo_without_data()
    {
        ProgramProcess founder = Start("--name", "first", "--data-directory", _directory, "--log-segment", "1");
        Assert.Equal("ready first", await founder.ReadLineAsync());
        ProgramProcess guest = Start("--name", "guest", "--stores-data", "false");
        Assert.Equal("ready guest", await guest.ReadLineAsync());
        // This name is one of the default nodes, which did not form this cluster.
        string[] late = ["--name", "silo-2", "--data-directory", Path.Combine(_directory, "late"), "--seed-port", "0",
            "--log-segment", "1"];
        for (int run = 0; run < 2; run++)
        {
            ProgramProcess silo = Start(late);
            Assert.Equal("ready silo-2", await silo.ReadLineAsync());
            silo.Terminate();
            Assert.Equal(0, (await silo.EndAsync()).ExitCode);
        }

        ProgramProcess Start(params string[] arguments)
        {
            _processes.Add(ProgramProcess.Start("Silo", [.. arguments, "--silo-port", $"{ReservedPorts.Next()}",
                "--gateway-port", $"{ReservedPorts.Next()}", "--seeds", ReservedPorts.AsSeeds(_seeds[0])]));
            return _processes[^1];
        }
    }

    public void Dispose()
    {
        foreach (ProgramProcess process in _processes) process.Dispose();
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private void StartCounter(int silo) => _processes.Add(ProgramProcess.Start("Counter",
        $"urls=http://127.0.0.1:{_web[silo]}", $"contentRoot={_directory}",
        "hostBuilder:reloadConfigOnChange=false", "Logging:Console:LogToStandardErrorThreshold=Trace",
        "Logging:LogLevel:Default=Warning", $"OrleansRaft:Name=silo-{silo}",
        $"OrleansRaft:DataDirectory={Path.Combine(_directory, $"{silo}")}",
        $"OrleansRaft:Seeds={ReservedPorts.AsSeeds(_seeds)}", $"OrleansRaft:SeedPort={_seeds[silo]}",
        $"OrleansRaft:SiloPort={ReservedPorts.Next()}", "OrleansRaft:GatewayPort=0"));

    private async Task<View> ViewAsync(int silo, int counter) =>
        (await (await CallAsync(HttpMethod.Get, silo, $"counters/{counter}")).ReadFromJsonAsync<View>())!;

    /// <summary>Waits until a silo answers a call with success.</summary>
    private async Task<HttpContent> CallAsync(HttpMethod method, int silo, string path)
    {
        HttpResponseMessage? response = null;
        await RaftTestCluster.WaitAsync($"silo-{silo} answers {path}", async () =>
        {
            if (_processes[silo].HasEnded) Assert.Fail((await _processes[silo].EndAsync()).Errors);
            try
            {
                response =
                    await _http.SendAsync(new HttpRequestMessage(method, $"http://127.0.0.1:{_web[silo]}/{path}"));
                return response.IsSuccessStatusCode;
            }
            catch (HttpRequestException failure) when (failure.HttpRequestError == HttpRequestError.ConnectionError)
            {
                return false;
            }
        });
        return response!.Content;
    }

    private sealed record View(long Value, bool HasReminder, string Silo);
}
