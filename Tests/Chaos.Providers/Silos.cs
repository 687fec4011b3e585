using System.Diagnostics;
using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>Three silo processes.</summary>
internal sealed class Silos : IDisposable
{
    public const int Count = ApplicationProcesses.Count;
    public const string Provider = "events";

    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(4);

    private readonly ApplicationProcesses _processes;
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);

    public Silos() => _processes = new(Folder, Deadline, _ =>
    {
        ProcessStartInfo start = ProgramFiles.Command(typeof(Silos).Assembly.Location, ["silo"]);
        start.Environment[nameof(HaveSecondIndex)] = $"{HaveSecondIndex}";
        if (Token is null) return start;
        start.Environment["OrleansRaft__Secret"] = _secret;
        start.Environment["OrleansRaft__DataToken"] = Token;
        return start;
    });

    /// <summary>Whether silos that start from now on have the ordinary index too, as after a deployment.</summary>
    public bool HaveSecondIndex { get; set; }

    /// <summary>If it is set before the silos start, the cluster is closed, and a client needs this token.</summary>
    public string? Token { get; set; }

    public string Folder { get; } = Directory.CreateTempSubdirectory("chaos-providers-").FullName;

    public string Seeds => _processes.Seeds;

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
        Console.WriteLine(ApplicationProcesses.Ready);
        // Without a line the parent is gone, so nobody waits for an orderly shutdown.
        if (await Task.Run(Console.ReadLine) is null) Process.GetCurrentProcess().Kill();
        await host.StopAsync();
    }

    public Task StartMissingAsync() => _processes.StartMissingAsync();

    public int ProcessIdOf(int silo) => _processes[silo].Id;

    public async Task EndAsync(int silo, bool kills)
    {
        if (!kills) await _processes[silo].SendAsync("stop");
        await _processes.EndAsync(silo, kills);
    }

    public void Dispose() => _processes.Dispose();
}
