using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Streams;
using Orleans.TestingHost;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos with a few streams, and the things that happen to them.</summary>
internal sealed class StreamLife : IAsyncDisposable
{
    private readonly Random _random;
    private readonly ITestOutputHelper _output;
    private readonly StreamWorld _world = new();
    private readonly Warnings _warnings = new();
    private readonly StreamLifeModel _model;
    private readonly InProcessTestCluster _cluster;
    private readonly Guid[] _streams;

    /// <summary>The subscribers that are no grains, and the silo with which each vanishes.</summary>
    private readonly Dictionary<Guid, SiloAddress> _hosted = [];

    private int _number;

    public StreamLife(Random random, ITestOutputHelper output)
    {
        (_random, _output, _model) = (random, output, new(_world));
        _streams = [.. Enumerable.Range(0, 4).Select(_ => NewId())];
        _cluster = SharedCluster.Build(3, silo => silo
            .AddOrleansRaftStreams(StreamWorld.Provider, SharedCluster.Quick)
            .AddOrleansRaftStreams(StreamWorld.Provider, options => (options.Queues, options.CacheBytes) = (3, 200))
            .Configure<SiloMessagingOptions>(options => options.ClientDropTimeout = TimeSpan.FromSeconds(2))
            .Services.AddSingleton<ILoggerProvider>(_warnings).AddSingleton(_world)
            .PostConfigure<OrleansRaftOptions>(options =>
                (options.Replica, options.Engine) =
                    (options.Replica with { MemoryLimitBytes = 16 << 20 }, StoreEngine.Memory)),
            _ => { });
    }

    public int Debts => _model.Debts;

    private IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    private IKeyValueStore Store => Silo.GetRequiredService<IKeyValueStore>().ForProviders();

    private IClusterClient Client => Silo.GetRequiredService<IClusterClient>();

    private IEnumerable<Guid> Fans => _model.Subscribers.Except(_hosted.Keys);

    public Task StartAsync() => _cluster.DeployAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (IGrouping<string, string> line in _warnings.Lines.GroupBy(line => line))
            _output.WriteLine($"{line.Count()} times: {line.Key}");
        await _cluster.DisposeAsync();
    }

    /// <summary>Takes random steps, and waits for no delivery.</summary>
    public async Task WorkAsync(int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            Guid stream = Pick(_streams);
            await (_random.Next(20) switch
            {
                < 6 => PublishAsync(stream),
                < 9 => Client.GetGrain<IAuthorGrain>(stream).Change(NewNumber($"stage for {stream}")),
                < 11 => SaveAsync(stream),
                < 14 => MoveAsync(stream),
                < 16 => SubscribeAsync(stream),
                16 when Fans.Any() => LeaveAsync(Pick([.. Fans])),
                17 => HandleLetterAsync(),
                _ => ToggleOutageAsync(Pick([stream, .. _model.Subscribers])),
            });
        }
    }

    public async Task RestartSiloAsync()
    {
        InProcessSiloHandle silo = Pick([.. _cluster.Silos]);
        _output.WriteLine($"restart {silo.Name}");
        foreach (Guid gone in _hosted.Keys.Where(id => _hosted[id].Equals(silo.SiloAddress))) _model.NoteEnded(gone);
        await _cluster.RestartSiloAsync(silo);
        HashSet<SiloAddress> running = [.. _cluster.Silos.Select(one => one.SiloAddress)];
        await Wait.UntilAsync(() => Task.FromResult(_cluster.Silos.All(one =>
            running.SetEquals(one.ServiceProvider.GetRequiredService<IClusterManifestProvider>().Current.Silos.Keys))));
    }

    /// <summary>Fills the store while subscribers that write to it have events to take.</summary>
    public async Task FillStoreAsync()
    {
        _output.WriteLine("fill the store");
        foreach (Guid stream in _streams)
        {
            _world.Down[stream] = true;
            await PublishAsync(stream);
        }
        await Assert.ThrowsAsync<MemoryFullException>(async () =>
        {
            for (int i = 0; i < 10_000; i++) await Store.PutAsync($"filler/{i}", new byte[128 << 10]);
        });
        int before = _world.RefusedWrites;
        _world.Down.Clear();
        foreach (Guid stream in _streams) await SaveAsync(stream);
        await Wait.UntilAsync(() => Task.FromResult(_world.RefusedWrites >= before + (4 * _streams.Length)));
        await Store.DeleteRangeAsync(KeyRange.Prefix("filler/"));
        foreach (InProcessSiloHandle silo in _cluster.Silos) await Wait.UntilAsync(() => HasRoomAsync(silo));
    }

    /// <summary>Ends all outages, waits until the queues are idle, and checks the rule.</summary>
    public async Task CheckAsync()
    {
        _output.WriteLine("check");
        _world.Down.Clear();
        foreach (Guid stream in _streams) await SaveAsync(stream);
        // A queue's status is read in several steps, and an event can leave the outbox between them.
        for (int look = 0; look < 2; look++)
            await Wait.UntilAsync(async () =>
                await new StreamInspector(Store).GetQueuesAsync().AllAsync(queue => queue.RowsBehind == 0));
        _model.Check(await _model.ListLettersAsync(Silo));
    }

    /// <summary>Fixes the subscribers' bug, and sends all dead letters again.</summary>
    public async Task RepairAsync()
    {
        _world.Poison.Clear();
        foreach (LifeLetter letter in await _model.ListLettersAsync(Silo)) await ResendAsync(letter);
        await CheckAsync();
        Assert.All(await _model.ListLettersAsync(Silo), letter => Assert.Contains(letter.Subscriber, _model.Deaf));
    }

    private static async Task<bool> HasRoomAsync(InProcessSiloHandle silo) => await Record.ExceptionAsync(
        () => silo.ServiceProvider.GetRequiredService<IKeyValueStore>().PutAsync("room", "yes")) is null;

    private async Task PublishAsync(Guid stream)
    {
        int[] numbers = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => NewNumber($"publish to {stream}"))];
        await StreamWorld.StreamOf(Client.GetStreamProvider(StreamWorld.Provider), stream).OnNextBatchAsync(numbers);
        foreach (int number in numbers) _model.NoteAcknowledged(stream, number, isOrdered: true);
    }

    private async Task SaveAsync(Guid stream)
    {
        int[] stored = await Client.GetGrain<IAuthorGrain>(stream).Save();
        _output.WriteLine($"{stream} has stored {string.Join(' ', stored)}");
        foreach (int number in stored) _model.NoteAcknowledged(stream, number, isOrdered: false);
    }

    private Task MoveAsync(Guid stream)
    {
        IMovableGrain grain = _random.Next(4) switch
        {
            0 => Client.GetGrain<IListenerGrain>(stream),
            1 when Fans.Any() => Client.GetGrain<IFanGrain>(Pick([.. Fans])),
            _ => Client.GetGrain<IAuthorGrain>(stream),
        };
        bool restarts = _random.Next(3) == 0;
        _output.WriteLine($"{(restarts ? "restart" : "move")} {grain.GetGrainId()}");
        return restarts ? grain.Restart() : grain.MoveTo(Pick([.. _cluster.Silos]).SiloAddress);
    }

    private async Task SubscribeAsync(Guid stream)
    {
        Guid id = NewId();
        InProcessSiloHandle? host = _random.Next(3) == 0 ? Pick([.. _cluster.Silos]) : null;
        _output.WriteLine($"{id} on {host?.Name ?? "a grain"} subscribes to {stream}");
        if (host is null) _world.Resumed[id] = stream;
        else _hosted[id] = host.SiloAddress;
        _model.NoteSubscribed(id, stream, host is null
            ? await Client.GetGrain<IFanGrain>(id).Subscribe(stream)
            : (await StreamWorld.StreamOf(
                host.ServiceProvider.GetRequiredKeyedService<IStreamProvider>(StreamWorld.Provider), stream)
                .SubscribeAsync((number, _) => _world.TakeAsync(id, number))).HandleId);
    }

    /// <summary>A grain unsubscribes, or gets a build that forgets to resume its subscription.</summary>
    private async Task LeaveAsync(Guid fan)
    {
        bool forgets = _random.Next(3) == 0;
        _output.WriteLine($"{fan} {(forgets ? "forgets" : "unsubscribes")}");
        _world.Resumed.TryRemove(fan, out _);
        _model.Deaf.Add(fan);
        if (!forgets) _model.NoteEnded(fan);
        var grain = Client.GetGrain<IFanGrain>(fan);
        await (forgets ? grain.Restart() : grain.Unsubscribe(_model.StreamOf(fan)));
    }

    private Task ToggleOutageAsync(Guid subscriber)
    {
        bool isDown = !_world.Down.TryRemove(subscriber, out _) && _world.Down.TryAdd(subscriber, true);
        _output.WriteLine($"{subscriber} is {(isDown ? "down" : "up")}");
        return Task.CompletedTask;
    }

    private async Task HandleLetterAsync()
    {
        if (await _model.ListLettersAsync(Silo) is not { Count: > 0 } letters) return;
        LifeLetter letter = Pick([.. letters]);
        if (_random.Next(2) == 0) _world.Poison.TryRemove(letter.Number, out _);
        await ResendAsync(letter);
    }

    private async Task ResendAsync(LifeLetter letter)
    {
        bool toAll = _random.Next(3) == 0;
        _output.WriteLine($"{(toAll ? "republish" : "resend")} {letter.Number} of {letter.Subscriber}");
        var inspector = new StreamInspector(Store);
        int had = _world.Taken.Count(taken => taken == (letter.Stream, letter.Number));
        if (toAll && await inspector.RepublishAsync(letter.Letter)) _model.NoteRepublished(letter, had);
        else if (!toAll && await inspector.ResendAsync(letter.Letter)) _model.NoteResent(letter);
    }

    private int NewNumber(string use)
    {
        if (_random.Next(12) == 0 && _world.Poison.TryAdd(_number + 1, true)) _model.EverPoison.Add(_number + 1);
        _output.WriteLine($"{use}: {++_number}{(_world.Poison.ContainsKey(_number) ? ", poison" : "")}");
        return _number;
    }

    private Guid NewId() => new([.. Enumerable.Range(0, 16).Select(_ => (byte)_random.Next(256))]);

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];
}
