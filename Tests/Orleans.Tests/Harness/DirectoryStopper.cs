using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Stops a background loop of Orleans 10.4's grain directory when its silo is disposed of. If the silo did not stop
/// gracefully, that loop would keep a processor busy until all tests have ended.
/// </summary>
internal sealed class DirectoryStopper : IHostedService, IDisposable
{
    private readonly CancellationTokenSource _loop;

    public DirectoryStopper(IServiceProvider services)
    {
        Type directory = Type.GetType("Orleans.Runtime.GrainDirectory.LocalGrainDirectory, Orleans.Runtime", true)!;
        _loop = (CancellationTokenSource)directory
            .GetField("_membershipUpdatesCancellation", BindingFlags.Instance | BindingFlags.NonPublic)!
            .GetValue(services.GetRequiredService(directory))!;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        // An orderly stop has cancelled the source and disposed of it.
        if (!_loop.IsCancellationRequested) _loop.Cancel();
    }
}
