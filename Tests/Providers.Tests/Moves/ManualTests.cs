using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Client;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Follows docs/use/moving.md with three processes, one silo at a time, while a client reads and writes.</summary>
public sealed class ManualTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("manual-");
    private readonly int[][] _ports =
        [.. Enumerable.Range(0, 3).Select(_ => new[] { Ports.FreePort(), Ports.FreePort(), Ports.FreePort() })];
    private readonly List<MovingSilo> _started = [];
    private readonly MovingSilo[] _silos = new MovingSilo[3];
    private readonly Dictionary<GrainId, string?> _busy = [];
    private MovingSiloSettings _settings = null!;

    [PostgresFact, Trait(Tier.Name, Tier.Thorough)]
    public Task The_manual_moves_JSON_from_PostgreSQL() =>
        FollowAsync(OtherStorage.StartPostgresAsync, binary: false, seed: 1);

    [PostgresFact, Trait(Tier.Name, Tier.Thorough)]
    public Task The_manual_moves_the_binary_format_from_PostgreSQL() =>
        FollowAsync(OtherStorage.StartPostgresAsync, binary: true, seed: 2);

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public Task The_manual_moves_from_Redis_and_leaves_the_old_clustering() =>
        FollowAsync(OtherStorage.StartRedisAsync, binary: false, seed: 3, leavesClustering: true);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (MovingSilo silo in _started) await silo.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    /// <summary>A call can fail while its silo stops. The client then repeats it, as an application would.</summary>
    private static async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        using var limit = new CancellationTokenSource(Wait.Deadline);
        T result = default!;
        await Wait.UntilAsync(async () => await Record.ExceptionAsync(async () => result = await call()) is not { } failure
            || (limit.IsCancellationRequested || IsRefusal(failure) ? throw failure : false));
        return result;

        static bool IsRefusal(Exception failure) =>
            failure.GetBaseException() is InvalidDataException or ArgumentException || failure.Message.Contains("Nothing was written");
    }

    private async Task FollowAsync(Func<Task<OtherStorage>> start, bool binary, int seed, bool leavesClustering = false)
    {
        var model = new NoteModel();
        await using (OtherStorage other = await start())
        {
            _settings = new(ManualStep.Before, 0, _ports, _folder.FullName, other.Connection, binary);
            await StartAllAsync(ManualStep.Before);
            using IHost client = await ConnectAsync();
            var grains = client.Services.GetRequiredService<IGrainFactory>();
            await model.FillAsync(grains, new Random(seed), binary, count: 100);
            await grains.GetGrain<IRemindedNote>("r").Write("before");

            await DeployAsync(ManualStep.AddStore, grains);
            await DeployAsync(ManualStep.Move, grains);
            await UnderLoadAsync(grains, () => FinishAsync(client.Services));
            await grains.GetGrain<IRemindedNote>("r").Write("during");
            await DeployAsync(ManualStep.Replace, grains);
            await client.StopAsync();
        }
        if (leavesClustering)
        {
            await Task.WhenAll(_silos.Select(silo => silo.StopAsync()));
            await StartAllAsync(ManualStep.LeaveClustering);
        }
        using IHost last = await ConnectAsync();
        var factory = last.Services.GetRequiredService<IGrainFactory>();
        await model.CheckAsync(factory, seed);
        foreach ((GrainId grain, string? text) in _busy) Assert.Equal(text, await factory.GetGrain<IAnyNote>(grain).Read());
        Assert.Equal("before during", await factory.GetGrain<IRemindedNote>("r").Read());
        await last.StopAsync();
    }

    /// <summary>A report of "complete" does not last, because the start of the last silo may bring one more copy.</summary>
    private static async Task FinishAsync(IServiceProvider client)
    {
        foreach (string storage in new[] { "Default", MovingSilo.News })
            await Wait.UntilAsync(async () => await SharedCluster.RunAsync(client, $"moves finish {storage}") == "OK");
    }

    private Task StartAsync(ManualStep step, int number)
    {
        _started.Add(_silos[number] = new MovingSilo(_settings with { Step = step, Number = number }));
        return _silos[number].StartedAsync();
    }

    private Task StartAllAsync(ManualStep step) =>
        Task.WhenAll(Enumerable.Range(0, 3).Select(number => StartAsync(step, number)));

    private Task DeployAsync(ManualStep step, IGrainFactory grains) => UnderLoadAsync(grains, async () =>
    {
        for (int number = 0; number < 3; number++)
        {
            await _silos[number].StopAsync();
            await StartAsync(step, number);
        }
    });

    /// <summary>Each read must give the last acknowledged write.</summary>
    private async Task UnderLoadAsync(IGrainFactory grains, Func<Task> step)
    {
        IAnyNote[] notes = [.. Enumerable.Range(100, 2).SelectMany(key => new IAnyNote[]
        {
            grains.GetGrain<IIntegerNote>(key), grains.GetGrain<IStringNote>($"b{key}"),
                grains.GetGrain<ITwinNote<int>>($"busy{key}"),
        })];
        Task running = step();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (int round = 0; !running.IsCompleted && await pace.WaitForNextTickAsync(); round++)
        {
            (IAnyNote note, string? text) = (notes[round % notes.Length], round % 7 == 0 ? null : $"{round}");
            Assert.Equal((note, _busy.GetValueOrDefault(note.GetGrainId())), (note, await CallAsync(note.Read)));
            _busy[note.GetGrainId()] = await CallAsync(async () =>
            {
                await note.Read();
                await note.Write(text);
                return text;
            });
        }
        await running;
    }

    private async Task<IHost> ConnectAsync()
    {
        IHost client = Host.CreateEmptyApplicationBuilder(new()).UseOrleansClient(builder => builder
            .UseStaticClustering([.. _ports.Select(ports => new IPEndPoint(IPAddress.Loopback, ports[1]))])
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = MovingSilo.Id)
            .Configure<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1))
            .AddOrleansRaftClient(options => options.Client = new() { Timeout = Wait.Deadline })).Build();
        await client.StartAsync();
        return client;
    }
}
