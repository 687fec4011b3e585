using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>Three silo processes.</summary>
internal sealed class Silos : IDisposable
{
    public const int Count = 3;
    public const string Provider = "events";

    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(4);

    private readonly int[] _ports = [.. Enumerable.Range(0, 3 * Count).Select(_ => Ports.FreePort())];
    private readonly ShellProcess?[] _silos = new ShellProcess?[Count];

    /// <summary>Whether silos that start from now on have the ordinary index too, as after a deployment.</summary>
    public bool HaveSecondIndex { get; set; }

    public string Folder { get; } = Directory.CreateTempSubdirectory("chaos-providers-").FullName;

    public string Seeds => string.Join(',', _ports[..Count].Select(port => $"127.0.0.1:{port}"));

    public static async Task ServeAsync()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.UseOrleans(silo =>
        {
            silo.UseOrleansRaft().AddOrleansRaftStreams(Provider, options => options.CacheBytes = 2000)
                .UseOrleansRaftDurableJobs(options => options.ShardCheckInterval = TimeSpan.FromSeconds(5))
                .AddOrleansRaftEventStoreAsDefault(options => options.SnapshotEvery = 50)
                .AddStateIndex<Seat>("number", seat => seat.Number, unique: true);
            if (builder.Configuration[nameof(HaveSecondIndex)] == bool.TrueString)
                silo.AddStateIndex<Seat>("colour", seat => seat.Colour);
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        Console.WriteLine("ready");
        // Without a line the parent is gone, so nobody waits for an orderly shutdown.
        if (await Task.Run(Console.ReadLine) is null) Process.GetCurrentProcess().Kill();
        await host.StopAsync();
    }

    public Task StartMissingAsync() =>
        Task.WhenAll(Enumerable.Range(0, Count).Where(silo => _silos[silo] is null).Select(StartAsync));

    public async Task EndAsync(int silo, bool kills)
    {
        using ShellProcess process = _silos[silo]!;
        _silos[silo] = null;
        if (kills) process.Kill();
        else await process.SendAsync("stop");
        while (await process.ReadLineAsync(Deadline) is not null) continue;
    }

    public void Dispose()
    {
        foreach (ShellProcess? silo in _silos) silo?.Dispose();
    }

    private async Task StartAsync(int silo)
    {
        ProcessStartInfo start = ProgramFiles.Command(typeof(Silos).Assembly.Location, ["silo"]);
        start.WorkingDirectory = Folder;
        start.Environment[nameof(HaveSecondIndex)] = $"{HaveSecondIndex}";
        start.Environment["OrleansRaft__Name"] = $"silo-{silo}";
        start.Environment["OrleansRaft__DataDirectory"] = Path.Combine(Folder, $"silo-{silo}");
        start.Environment["OrleansRaft__Seeds"] = Seeds;
        start.Environment["OrleansRaft__SeedPort"] = $"{_ports[silo]}";
        start.Environment["OrleansRaft__SiloPort"] = $"{_ports[Count + silo]}";
        start.Environment["OrleansRaft__GatewayPort"] = $"{_ports[(2 * Count) + silo]}";
        ShellProcess process = _silos[silo] = ShellProcess.Start(start, Path.Combine(Folder, $"silo-{silo}.log"));
        if (await process.ReadLineAsync(Deadline) is null)
            throw new InvalidOperationException($"silo-{silo} did not start: {process.Errors}");
    }
}
