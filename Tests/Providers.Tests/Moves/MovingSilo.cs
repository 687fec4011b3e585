using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The deployments of the manual, in their order.</summary>
internal enum ManualStep
{
    Before,
    AddStore,
    Move,
    Replace,
    LeaveClustering,
}

/// <summary>What one silo's process is told.</summary>
/// <param name="Ports">For each silo, its ports for silos, for clients and as a seed.</param>
internal sealed record MovingSiloSettings(
    ManualStep Step, int Number, int[][] Ports, string Folder, string Connection, bool Binary);

/// <summary>A process with the application of docs/use/moving.md. A file stands for its former clustering.</summary>
internal sealed class MovingSilo : IAsyncDisposable
{
    public const string Id = "moving", News = ListeningNote.Streams;

    private const string Variable = "MOVING_SILO", Started = "The silo has started.";

    private readonly ConcurrentQueue<string?> _log = [];
    private readonly Process _process;

    public MovingSilo(MovingSiloSettings settings)
    {
        Func<Task> body = static () =>
            RunAsync(JsonSerializer.Deserialize<MovingSiloSettings>(Environment.GetEnvironmentVariable(Variable)!)!);
        ProcessStartInfo start =
            ProgramFiles.Command(typeof(MovingSilo).Assembly.Location, ["--body", $"{body.Method.MetadataToken}"]);
        (start.Environment[Variable], start.RedirectStandardOutput) = (JsonSerializer.Serialize(settings), true);
        // The process ends before optimizing pays.
        start.Environment["DOTNET_TC_CallCounting"] = "0";
        LifeLine.Tie(start);
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => _log.Enqueue(line.Data);
        _process.OutputDataReceived += (_, line) => TestLog.Current?.Add($"s{settings.Number}", line.Data ?? "has ended");
        _process.BeginOutputReadLine();
    }

    private string Log => string.Join('\n', _log);

    /// <summary>Waits as a platform does before it replaces the next silo.</summary>
    public async Task StartedAsync()
    {
        await Wait.UntilAsync(() => Task.FromResult(_log.Contains(Started) || _log.Contains(null)));
        Assert.True(_log.Contains(Started), Log);
    }

    public async Task StopAsync()
    {
        Assert.True(Signals.Terminate(_process.Id), Log);
        await _process.WaitForExitAsync().WaitAsync(Wait.Deadline);
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private static async Task RunAsync(MovingSiloSettings settings)
    {
        OtherStorage? other =
            settings.Step < ManualStep.Replace ? await OtherStorage.ConnectAsync(settings.Connection) : null;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        using IHost host = builder.UseOrleans(silo => Configure(silo, settings, other)).Build();
        await host.StartAsync();
        Console.WriteLine(Started);
        await host.WaitForShutdownAsync();
    }

    private static void Configure(ISiloBuilder silo, MovingSiloSettings settings, OtherStorage? other)
    {
        (ManualStep step, int[] ports, string name) =
            (settings.Step, settings.Ports[settings.Number], $"s{settings.Number}");
        silo.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = Id)
            .AddMemoryStreams(News, streams => streams.ConfigurePartitioning(1));
        if (step < ManualStep.LeaveClustering)
        {
            silo.ConfigureEndpoints(IPAddress.Loopback, ports[0], ports[1])
                .Services.AddSingleton<IMembershipTable>(
                    new FileMembershipTable(Path.Combine(settings.Folder, "membership")));
        }
        if (step >= ManualStep.AddStore)
        {
            silo.AddOrleansRaftStore(store =>
                (store.Name, store.Nodes, store.DataDirectory) = (name, "s0,s1,s2", Path.Combine(settings.Folder, name)));
        }
        other?.AddRemindersTo(silo);
        foreach (string storage in new[] { "Default", News })
        {
            other?.AddTo(silo, storage, settings.Binary);
            if (step == ManualStep.Move) other!.NameAsSource(silo, storage).MoveIntoOrleansRaft(storage);
        }
        if (step >= ManualStep.Replace) silo.AddOrleansRaftGrainStorage(News);
        if (step == ManualStep.Replace) silo.AddOrleansRaftGrainStorageAsDefault().UseOrleansRaftReminders();
        if (step != ManualStep.LeaveClustering) return;
        silo.UseOrleansRaft(store => (store.Seeds, store.Address, store.SiloPort, store.GatewayPort, store.SeedPort) =
            (string.Join(',', settings.Ports.Select(all => $"127.0.0.1:{all[2]}")), "127.0.0.1", ports[0], ports[1],
                ports[2]));
    }
}
