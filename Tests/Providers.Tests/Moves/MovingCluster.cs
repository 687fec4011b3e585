using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Migration;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One silo that is deployed again and again, with the same store.</summary>
internal sealed class MovingCluster : IAsyncDisposable
{
    private readonly InProcessTestCluster _cluster;
    private Action<ISiloBuilder> _deployment = _ => { };

    public MovingCluster() => _cluster = SharedCluster.Build(1, silo => _deployment(Patient(silo)), _ => { });

    public IServiceProvider Silo => _cluster.Silos[^1].ServiceProvider;

    public IGrainFactory Grains => Silo.GetRequiredService<IGrainFactory>();

    public GrainStateMove Move => Silo.GetRequiredService<GrainStateMove>();

    /// <summary>Raises Orleans' timeouts, which a slow machine could reach.</summary>
    public static ISiloBuilder Patient(ISiloBuilder silo) => silo
        .Configure<SiloMessagingOptions>(calls => calls.ResponseTimeout = Wait.Deadline)
        .Configure<TransactionalStateOptions>(
            locks => locks.LockTimeout = locks.LockAcquireTimeout = locks.PrepareTimeout = Wait.Deadline);

    public static Action<ISiloBuilder> BeginEmpty(string names) =>
        silo => silo.Services.PostConfigure<OrleansRaftSiloOptions>(options => options.BeginEmpty = names);

    public async Task DeployAsync(Action<ISiloBuilder> deployment)
    {
        _deployment = deployment;
        await (_cluster.Silos.Count == 0 ? _cluster.DeployAsync() : _cluster.RestartSiloAsync(_cluster.Silos[0]));
        foreach (GrainStateMove move in Silo.GetKeyedServices<GrainStateMove>(KeyedService.AnyKey))
            await Wait.UntilAsync(() => move.HasBegunAsync());
    }

    /// <summary>Starts a second silo beside the first.</summary>
    public Task AddSiloAsync(Action<ISiloBuilder> deployment)
    {
        _deployment = deployment;
        return _cluster.StartAdditionalSiloAsync();
    }

    /// <summary>Also waits until the silo has recorded its providers and its <c>BeginEmpty</c>.</summary>
    public async Task DeployAndRecordAsync(Action<ISiloBuilder> deployment)
    {
        await DeployAsync(deployment);
        await Wait.UntilAsync(() => Task.FromResult(Silo.GetRequiredService<OtherProviderGuard>().HasEnded));
    }

    /// <summary>Runs a line of the shell, and returns its output.</summary>
    public Task StopLastSiloAsync() => _cluster.StopSiloAsync(_cluster.Silos[^1]);

    public Task<string> RunAsync(string line) => SharedCluster.RunAsync(Silo, line);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
