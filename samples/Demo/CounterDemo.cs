using System.Diagnostics;
using System.Text.Json.Nodes;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Demo;

/// <summary>Starts three silos of <c>samples/Counter</c>, and kills the one that hosts the grain while it counts.</summary>
internal static class CounterDemo
{
    private const string Counter = "/counters/visits";
    private const int Calls = 200;

    public static async Task RunAsync(Stage stage)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Dictionary<string, string> urls = StartSilos(stage);
        int count = 0;
        foreach (string url in urls.Values) await AskAsync($"{url}/health");
        Console.WriteLine("Three silos are up. Counting once through each:");
        foreach (string url in urls.Values) Console.WriteLine(await CountAsync(url));

        string victim = (string)JsonNode.Parse(await AskAsync(urls["silo-0"] + Counter))!["silo"]!;
        string survivor = urls.First(silo => silo.Key != victim).Value;
        Console.WriteLine($"The grain is on {victim}. Counting to {Calls} through another silo, and killing {victim} halfway.");
        TimeSpan slowest = default;
        while (count < Calls)
        {
            var clock = Stopwatch.StartNew();
            Task call = CountAsync(survivor);
            if (count == Calls / 2) stage.Kill(victim);
            await call;
            if (clock.Elapsed > slowest) slowest = clock.Elapsed;
        }
        Console.WriteLine(await AskAsync(survivor + Counter));
        Console.WriteLine($"No call failed, and none counted twice. The slowest took {slowest.TotalSeconds:F1} s.");

        // The grain's method is atomic, so the silo that gets this request repeats the call if it must.
        async Task<string> CountAsync(string url)
        {
            using HttpResponseMessage response = await http.PostAsync(url + Counter, content: null, stage.Interruption);
            string value = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            return value == $"{++count}" ? value : throw new InvalidOperationException($"The count is {value} instead of {count}.");
        }

        Task<string> AskAsync(string url) => stage.WaitForAsync(url, async () =>
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10));
            try
            {
                return await http.GetStringAsync(url, limit.Token);
            }
            // The silo still starts, or the grain still moves.
            catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
            {
                return null;
            }
        });
    }

    /// <summary>On three hosts, only Seeds must be set. On one machine each silo also needs its own name, directory and ports.</summary>
    /// <returns>Each silo's web address.</returns>
    private static Dictionary<string, string> StartSilos(Stage stage)
    {
        int[] seedPorts = [Ports.FreePort(), Ports.FreePort(), Ports.FreePort()];
        string seeds = string.Join(',', seedPorts.Select(port => $"127.0.0.1:{port}"));
        Dictionary<string, string> urls = [];
        foreach (int port in seedPorts)
        {
            string name = $"silo-{urls.Count}";
            urls[name] = $"http://127.0.0.1:{Ports.FreePort()}";
            _ = stage.Start(name, "Counter", "--urls", urls[name], $"--OrleansRaft:Seeds={seeds}", $"--OrleansRaft:Name={name}",
                $"--OrleansRaft:DataDirectory={stage.PathOf(name)}", $"--OrleansRaft:SeedPort={port}",
                $"--OrleansRaft:SiloPort={Ports.FreePort()}", $"--OrleansRaft:GatewayPort={Ports.FreePort()}");
        }
        return urls;
    }
}
