using Microsoft.Extensions.Options;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Starts the seed group before the silo listens, and stops it after the silo has left.</summary>
internal sealed class SeedLifecycle(SeedGroup seeds, SeedEntrance entrance, LeavingMembershipTable table,
    ILocalSiloDetails silo, Late<SiloGreeter> greeter, Late<SiloNodes> store, IOptions<OrleansRaftOptions> options)
    : ILifecycleParticipant<ISiloLifecycle>
{
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Orleans begins to listen at RuntimeInitialize - 1, and writes its row at AfterRuntimeGrainServices. The silo
        // has entered already, unless the application has replaced the EnteringLifetime.
        lifecycle.Subscribe("OrleansRaft.Seeds", ServiceLifecycleStage.RuntimeInitialize - 2, entrance.EnterAsync,
            StopAsync);
        lifecycle.Subscribe("OrleansRaft.Name", ServiceLifecycleStage.AfterRuntimeGrainServices - 1,
            token => entrance.ClaimNameAsync(greeter.Value, token));
        lifecycle.Subscribe("OrleansRaft.Member", ServiceLifecycleStage.Active + 1, JoinSeeds, BeginLeaving);
        // This runs beside the store's own agreement, so that both have the whole time.
        lifecycle.Subscribe("OrleansRaft.Seat", ServiceLifecycleStage.Active, _ => Task.CompletedTask, token =>
            seeds.AgreeToStopAsync(options.Value.AgreeWithin, token));
    }

    private Task JoinSeeds(CancellationToken cancellationToken)
    {
        SiloNodes? nodes = store.OrNull;
        if (nodes is { Options.Slots: null })
            seeds.ForgetWith(name => nodes.FormedStore?.Directory.Contains(new NodeName(name)) == false);
        seeds.JoinAfter(nodes?.Serving ?? Task.CompletedTask);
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
