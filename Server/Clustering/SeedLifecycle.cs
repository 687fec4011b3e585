using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Starts the seed group before the silo listens, and stops it after the silo has left.</summary>
internal sealed class SeedLifecycle(SeedGroup seeds, SeedEntrance entrance, LeavingMembershipTable table,
    ILocalSiloDetails silo, IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
{
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Orleans begins to listen at RuntimeInitialize - 1, and writes its row at AfterRuntimeGrainServices. The silo
        // has entered already, unless the application has replaced the EnteringLifetime.
        lifecycle.Subscribe("OrleansRaft.Seeds", ServiceLifecycleStage.RuntimeInitialize - 2, entrance.EnterAsync,
            StopAsync);
        lifecycle.Subscribe("OrleansRaft.Name", ServiceLifecycleStage.AfterRuntimeGrainServices - 1,
            token => entrance.ClaimNameAsync(new SiloGreeter(services), token));
        lifecycle.Subscribe("OrleansRaft.Member", ServiceLifecycleStage.Active + 1, JoinSeeds, BeginLeaving);
    }

    private Task JoinSeeds(CancellationToken cancellationToken)
    {
        seeds.JoinAfter(services.GetService<SiloNodes>()?.Serving ?? Task.CompletedTask);
        return Task.CompletedTask;
    }

    private Task BeginLeaving(CancellationToken cancellationToken)
    {
        table.BeginLeaving(silo.SiloAddress);
        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested) await seeds.HandOverAsync();
        await seeds.DisposeAsync();
    }
}
