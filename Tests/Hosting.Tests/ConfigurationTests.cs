using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Raft.Hosting.Tests;

public sealed class ConfigurationTests : ILoggerProvider, ILogger
{
    private static readonly string[] Providers =
        [.. new[] { "Clustering", "Reminders", "GrainStorage:Default", "GrainDirectory:Default" }
            .Select(section => $"Orleans:{section}:ProviderType=OrleansRaft")];

    private readonly string _directory = Directory.CreateTempSubdirectory("hosting-").FullName;
    private readonly TestClusterPortAllocator _ports = new();
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly int _port;

    public ConfigurationTests() => (_port, _) = _ports.AllocateConsecutivePortPairs(13);

    [Fact]
    public async Task Configuration_alone_gives_providers_and_one_setting_gives_a_second_copy()
    {
        using IHost first = Silo(_ => { }, Providers), second = Silo(_ => { }, [.. Providers, "OrleansRaft:Instance=1"]);
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        using IHost client = Builder([Providers[0], $"OrleansRaft:Seeds=127.0.0.1:{_port + 10}"]).UseOrleansClient().Build();
        await client.StartAsync();
        Assert.Equal(5, await Counter(first).Add(5));
        Assert.Equal(1, await Counter(client).Add(1));
        Assert.Equal(new CounterView(1, 0, true, "silo-1"), await Counter(second).Describe());
        Assert.Equal("RaftGrainDirectory", first.Services.GetRequiredKeyedService<IGrainDirectory>("default").GetType().Name);
        Assert.True(File.Exists(Path.Combine(_directory, "instance-1", "silo.state")));
        Assert.Single(_warnings, line => line.Contains("so this silo begins a new store"));
        await client.StopAsync();
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    /// <summary>Version 0.4.0 added the number twice, and refused the stored name at the next start.</summary>
    [Theory]
    [InlineData(null, null)]
    [InlineData("host-1-1", null)]
    [InlineData("host-1-1", "host")]
    public void A_second_copy_without_a_name_gets_its_number_once_or_keeps_its_stored_name(string? stored, string? siloName)
    {
        string state = Path.Combine(Directory.CreateDirectory(Path.Combine(_directory, "instance-1")).FullName, "silo.state");
        if (stored is not null) File.WriteAllText(state, $$"""{"Version":1,"Name":"{{stored}}","HasStore":true}""");
        using IHost silo = Builder([$"OrleansRaft:DataDirectory={_directory}", "OrleansRaft:Instance=1"])
            .UseOrleans(builder => builder.UseOrleansRaft().Configure<SiloOptions>(options => options.SiloName = siloName!)).Build();
        Assert.Equal(stored ?? $"{System.Net.Dns.GetHostName()}-1", silo.Services.GetRequiredService<IOptions<SiloOptions>>().Value.SiloName);
    }

    [Fact]
    public void Seeds_in_the_providers_section_are_refused() => Assert.StartsWith("Orleans:Clustering:Seeds is not a setting",
        Assert.Throws<OrleansConfigurationException>(() => Silo(_ => { }, Providers[0], "Orleans:Clustering:Seeds=a")).Message);

    [Fact]
    public void A_grain_storage_reads_its_options_from_its_section()
    {
        using IHost silo = Silo(_ => { }, [.. Providers, "Orleans:GrainStorage:Default:MaxStateBytes=7"]);
        Assert.Equal(7, silo.Services.GetRequiredService<IOptionsMonitor<OrleansRaftGrainStorageOptions>>()
            .Get("Default").MaxStateBytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_applications_PubSubStore_wins_in_either_order(bool isFirst)
    {
        using IHost silo = Silo(builder => _ = isFirst
            ? builder.AddMemoryGrainStorage("PubSubStore").UseOrleansRaft()
            : builder.UseOrleansRaft().AddMemoryGrainStorage("PubSubStore"));
        Assert.IsType<MemoryGrainStorage>(silo.Services.GetRequiredKeyedService<IGrainStorage>("PubSubStore"));
    }

    [Fact]
    public async Task A_subscription_outlives_a_restart_and_another_service_id_is_refused()
    {
        await RunAsync("one", subscriber => subscriber.Subscribe());
        await RunAsync("one", async subscriber => Assert.Equal(1, await subscriber.CountSubscriptions()));
        Assert.Contains("service id 'two', but it has some of 'one'",
            (await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync("two", _ => Task.CompletedTask)))
            .Message);

        async Task RunAsync(string service, Func<ISubscriber, Task> work)
        {
            using IHost silo = Silo(builder => builder.UseOrleansRaft().AddMemoryStreams("s"), $"Orleans:ServiceId={service}");
            await silo.StartAsync();
            await work(silo.Services.GetRequiredService<IGrainFactory>().GetGrain<ISubscriber>(0));
            await silo.StopAsync();
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_without_data_checks_its_service_id_too()
    {
        using IHost silo = Silo(builder => builder.UseOrleansRaft());
        await silo.StartAsync();
        await Counter(silo).Add(1);
        int port = _ports.AllocateConsecutivePortPairs(3).Item1;
        using IHost guest = Silo(builder => builder.UseOrleansRaft(), "Orleans:ServiceId=two", "OrleansRaft:Name=guest",
            "OrleansRaft:StoresData=false", $"OrleansRaft:Seeds=127.0.0.1:{_port}", $"OrleansRaft:DataDirectory={_directory}/guest",
            $"OrleansRaft:SeedPort={port}", $"OrleansRaft:SiloPort={port + 1}", $"OrleansRaft:GatewayPort={port + 2}");
        Assert.Contains("service id 'two', but it has some of",
            (await Assert.ThrowsAsync<OrleansConfigurationException>(() => guest.StartAsync())).Message);
        // The refused guest leaves the cluster when it is disposed of, and needs the seed for that.
        await ((IAsyncDisposable)guest).DisposeAsync();
        await silo.StopAsync();
    }

    public void Dispose()
    {
        _ports.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => _warnings.Enqueue(formatter(state, exception));

    private static ICounter Counter(IHost host) => host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICounter>("a");

    private IHostBuilder Builder(string[] settings) => new HostBuilder().ConfigureLogging(logs => logs.AddProvider(this))
        .ConfigureAppConfiguration(configuration => configuration.AddCommandLine(settings));

    private IHost Silo(Action<ISiloBuilder> configure, params string[] settings) => Builder(
    [
        "OrleansRaft:Name=silo", $"OrleansRaft:DataDirectory={_directory}", $"OrleansRaft:SeedPort={_port}",
        $"OrleansRaft:SiloPort={_port + 1}", $"OrleansRaft:GatewayPort={_port + 2}", .. settings,
    ]).UseOrleans(configure).ConfigureServices(Application.Add).Build();
}

public interface ISubscriber : IGrainWithIntegerKey
{
    Task Subscribe();

    Task<int> CountSubscriptions();
}

public sealed class Subscriber : Grain, ISubscriber
{
    private IAsyncStream<int> Stream => this.GetStreamProvider("s").GetStream<int>("numbers", "all");

    public Task Subscribe() => Stream.SubscribeAsync((int _, StreamSequenceToken? _) => Task.CompletedTask);

    public async Task<int> CountSubscriptions() => (await Stream.GetAllSubscriptionHandles()).Count;
}
