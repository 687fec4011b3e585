using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Silos and clients in this process, hosted as an application would, with real sockets and disks.</summary>
internal sealed class ApplicationSilos : IFatalErrorHandler, IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("silos-").FullName;
    private readonly ConcurrentDictionary<IHost, bool> _running = new();
    private readonly ConcurrentQueue<string> _fatal = new();

    public string DirectoryOf(string folder) => Path.Combine(_directory, folder);

    /// <summary>Starts a silo on ports that no silo had before.</summary>
    /// <param name="parts">The features that the silo uses. By default it uses all of them.</param>
    public Task<IHost> StartAsync(string folder, Action<OrleansRaftSiloOptions>? configure = null,
        Action<ISiloBuilder>? parts = null) => StartAsync(new HostBuilder().UseOrleans(silo =>
    {
        silo.Configure<OrleansRaftSiloOptions>(options =>
        {
            options.DataDirectory = DirectoryOf(folder);
            options.SiloPort = ReservedPorts.Next();
            options.GatewayPort = ReservedPorts.Next();
            options.SeedPort = ReservedPorts.Next();
            configure?.Invoke(options);
        });
        silo.Configure<OrleansRaftOptions>(store =>
        {
            store.Client = RaftTestCluster.Patient;
            store.Groups = 1;
            store.LogSegmentBytes = 1 << 20;
            store.Controller = store.Controller with { ReportInterval = TimeSpan.FromMilliseconds(200) };
        });
        silo.Configure<ClusterMembershipOptions>(membership => membership.NumMissedProbesLimit = 100);
        silo.Configure<SiloMessagingOptions>(messages =>
            messages.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero);
        // Orleans' own handler would terminate the whole test process.
        silo.Services.AddSingleton<IFatalErrorHandler>(this).AddSingleton<DraftSaving>();
        if (parts is null) silo.UseOrleansRaft();
        else parts(silo);
        silo.Services.AddHostedService<DirectoryStopper>();
        silo.Configure<GrainDirectoryOptions>(cache => cache.CacheSize = Silo.SiloHost.DirectoryCacheSize);
    }));

    /// <summary>Starts a silo that is named after its folder.</summary>
    public Task<IHost> StartAsync(string name, int seedPort, int[] seeds) => StartAsync(name, options =>
        (options.Name, options.SeedPort, options.Seeds) = (name, seedPort, ReservedPorts.AsSeeds(seeds)));

    public Task<IHost> ConnectAsync(params int[] seeds) => ConnectAsync(RaftTestCluster.Patient, seeds);

    public Task<IHost> ConnectAsync(KeyValue.KvClientOptions calls, params int[] seeds) => StartAsync(new HostBuilder().UseOrleansClient(
        client => client.UseOrleansRaft(ReservedPorts.AsSeeds(seeds), options => options.Client = calls)));

    /// <summary>A client whose calls of <c>IKvGrain</c> reach the grain one by one.</summary>
    public Task<IHost> ConnectPlainAsync(params int[] seeds) =>
        StartAsync(new HostBuilder().UseOrleansClient(client => client.UseOrleansRaftClustering(ReservedPorts.AsSeeds(seeds))));

    public async Task StopAsync(IHost host, bool isOrderly = true)
    {
        _running.TryRemove(host, out _);
        await host.StopAsync(new CancellationToken(canceled: !isOrderly)).WaitAsync(RaftTestCluster.Deadline);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        // A client may throw if its stop is cancelled.
        foreach (IHost client in _running.Keys.Where(host => host.Services.GetService<ILocalSiloDetails>() is null))
            await StopAsync(client);
        // In an orderly stop, the grains of the last silo would wait for a majority that is gone.
        await Task.WhenAll(_running.Keys.Select(host => StopAsync(host, isOrderly: false)));
        Directory.Delete(_directory, recursive: true);
        Assert.Empty(_fatal);
    }

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        _fatal.Enqueue($"{context} {exception}");

    public async Task<IHost> StartAsync(IHostBuilder builder)
    {
        IHost host = builder.UseDefaultServiceProvider(services => services.ValidateOnBuild = true).Build();
        try
        {
            using var deadline = new CancellationTokenSource(RaftTestCluster.Deadline);
            await host.StartAsync(deadline.Token);
        }
        catch
        {
            await ((IAsyncDisposable)host).DisposeAsync();
            throw;
        }
        _running[host] = true;
        return host;
    }
}

internal static class ApplicationHosts
{
    public static T Get<T>(this IHost host) where T : notnull => host.Services.GetRequiredService<T>();

    public static IDraftGrain Draft(this IHost host) => host.Get<IGrainFactory>().GetGrain<IDraftGrain>(0);

    public static Task ReachAsync(this IHost silo, HealthStatus status) => RaftTestCluster.WaitAsync(
        $"the silo is {status}", async () =>
            (await silo.Get<HealthCheckService>().CheckHealthAsync()).Status == status);
}
