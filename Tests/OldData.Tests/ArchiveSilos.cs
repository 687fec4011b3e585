using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Processes;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Runs this build's silos of the sample application, in the folder of an archive.</summary>
internal sealed class ArchiveSilos(Archive archive) : IFatalErrorHandler, IAsyncDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    private readonly List<IHost> _running = [];
    private readonly ConcurrentQueue<string> _fatalErrors = new();

    /// <summary>Starts silos together, and returns the services of the first.</summary>
    /// <param name="seeds">How many seeds the cluster has, including those that do not start.</param>
    /// <param name="more">Further keys of the section <c>OrleansRaft</c>.</param>
    public async Task<IServiceProvider> StartAsync(string[] names, int seeds, params (string Key, string Value)[] more)
    {
        int[] ports = [.. Enumerable.Range(0, seeds).Select(_ => Ports.FreePort())];
        foreach ((string name, int seedPort) in names.Zip(ports))
        {
            Dictionary<string, string?> settings =
                SampleApplication.Settings(archive.PathOf(""), name, Ports.FreePort(), seedPort, ports);
            foreach ((string key, string value) in more) settings[key] = value;
            _running.Add(SampleApplication.Build(archive.Release, settings, Configure));
        }
        using var deadline = new CancellationTokenSource(Deadline);
        await Task.WhenAll(_running.Select(silo => Task.Run(() => silo.StartAsync(deadline.Token))));
        return _running[0].Services;
    }

    /// <summary>In an orderly stop, the grains of the last silo would wait for a majority that is gone.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Select(async silo =>
        {
            await silo.StopAsync(new CancellationToken(canceled: true)).WaitAsync(Deadline);
            await ((IAsyncDisposable)silo).DisposeAsync();
        }));
        Assert.Empty(_fatalErrors);
    }

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        _fatalErrors.Enqueue($"{context} {exception}");

    private void Configure(ISiloBuilder silo)
    {
        silo.Configure<SiloMessagingOptions>(calls => calls.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero);
        // Orleans' own handler would terminate the whole test process.
        silo.Services.AddSingleton<IFatalErrorHandler>(this).AddHostedService<DirectoryStopper>();
    }
}
