using System.Diagnostics;
using System.Text.RegularExpressions;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Demo;

/// <summary>Three silos of the <c>Silo</c> program, alone or with the client in <c>samples/Shards</c>.</summary>
internal static partial class ShardsDemo
{
    /// <summary>Uses the seeds that the README names, and the gateway ports at which <c>kv</c> looks by default.
    /// </summary>
    public static async Task ServeAsync(Stage stage, string[] options)
    {
        int[] seedPorts = [11110, 11120, 11130];
        await StartSilosAsync(stage, seedPorts, [30000, 30001, 30002], options);
        Console.WriteLine(
            $"Three silos are up, with the seeds {Addresses(seedPorts)}. Ctrl+C ends them, and deletes their data.");
        await stage.WatchAsync();
        throw new InvalidOperationException("No silo is left.");
    }

    public static async Task RunAsync(Stage stage)
    {
        (int[] seedPorts, int[] gatewayPorts) = (ThreeFreePorts(), ThreeFreePorts());
        await StartSilosAsync(stage, seedPorts, gatewayPorts, ["--groups", "1"]);
        string gateways = Addresses(gatewayPorts);
        _ = stage.Start("the client", "Shards", Addresses(seedPorts));
        Console.WriteLine("Three silos are up, and a client writes. One group has all the load:");
        Console.Write(await GroupsAsync(busySilos: 1));
        Console.WriteLine("kv groups add 3");
        Console.Write(await KvAsync(gateways, "groups", "add", "3") ?? throw new InvalidOperationException("kv has failed."));
        Console.Write(await GroupsAsync(busySilos: 3));
        // The client would have ended at its first failure.
        Console.WriteLine("Every silo leads a part of the load, and no write has failed.");

        Task<string> GroupsAsync(int busySilos) => stage.WaitForAsync($"the load to reach {busySilos} silos", async () =>
            await KvAsync(gateways, "groups") is { } groups
            && BusyLeader().Matches(groups).DistinctBy(group => group.Groups[1].Value).Count() == busySilos ? groups : null);
    }

    private static async Task StartSilosAsync(Stage stage, int[] seedPorts, int[] gatewayPorts, string[] options)
    {
        Task ready = Task.WhenAll(seedPorts.Select((seedPort, i) => stage.Start($"silo-{i + 1}", "Silo",
        [
            "--name", $"silo-{i + 1}", "--seeds", Addresses(seedPorts), "--data", stage.PathOf("data"),
            "--seed-port", $"{seedPort}", "--silo-port", $"{Ports.FreePort()}", "--gateway-port", $"{gatewayPorts[i]}",
            .. options,
        ])));
        await stage.WaitForAsync("the silos", () => Task.FromResult(ready.IsCompleted ? "ready" : null));
    }

    private static int[] ThreeFreePorts() => [Ports.FreePort(), Ports.FreePort(), Ports.FreePort()];

    private static string Addresses(int[] ports) => string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));

    /// <returns>Null if the command has failed. It has then printed its error.</returns>
    private static async Task<string?> KvAsync(string gateways, params string[] command)
    {
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find("Client"), ["--gateways", gateways, .. command]);
        start.RedirectStandardOutput = true;
        using Process kv = Process.Start(start)!;
        string output = await kv.StandardOutput.ReadToEndAsync();
        await kv.WaitForExitAsync();
        return kv.ExitCode == 0 ? output : null;
    }

    [GeneratedRegex(@"bytes=\d{5,} leader=(\S+).* ops_per_s=[1-9]")]
    private static partial Regex BusyLeader();
}
