using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Migration;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A deployment that lacks a move never looks like success.</summary>
public sealed class MissingMoveTests
{
    [RedisFact]
    public async Task A_silo_that_is_rolled_back_to_the_old_provider_does_not_start()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> before = silo => other.AddTo(silo, "Default");
        await cluster.DeployAsync(before + (silo => silo.MoveIntoOrleansRaft()));
        Assert.Contains("Name a source in the settings OrleansRaft:Copy:Default", await cluster.RunAsync("moves finish Default"));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(before));
        Assert.Contains("this silo has only the old provider", $"{refusal}");
    }

    /// <summary>The added silo has memory storage, so it does not refuse by itself, like one without the store.</summary>
    [Fact]
    public async Task A_silo_without_the_move_keeps_it_from_finishing_until_a_copy_has_run_without_that_silo()
    {
        bool moves = true;
        await using InProcessTestCluster cluster = SharedCluster.Build(1, silo =>
        {
            MovingCluster.Patient(silo).AddMemoryGrainStorage("old");
            if (moves) silo.MoveIntoOrleansRaft("old");
            else silo.Services.PostConfigure<Grains.OrleansRaftOptions>(store => store.StoresData = false);
        }, _ => { });
        await cluster.DeployAsync();
        IServiceProvider first = cluster.Silos[0].ServiceProvider;
        var move = first.GetRequiredKeyedService<GrainStateMove>("old");
        await Wait.UntilAsync(() => move.HasBegunAsync());
        Assert.True((await move.CopyInAsync(StateSource.Empty)).IsComplete);

        moves = false;
        InProcessSiloHandle outsider = await cluster.StartAdditionalSiloAsync();
        await Wait.UntilAsync(async () => (await SharedCluster.RunAsync(first, "moves")).Contains("copy=incomplete"));
        Assert.Contains(outsider.Name, await SharedCluster.RunAsync(first, "moves finish old"));
        Assert.Contains(outsider.Name, (await move.CopyInAsync(StateSource.Empty)).Problems[0]);

        await cluster.StopSiloAsync(outsider);
        await Wait.UntilAsync(async () => !await MoveWatch.NoteOutsidersAsync(first, "old", default));
        Assert.Contains(outsider.Name, (await Assert.ThrowsAsync<InvalidOperationException>(() => move.FinishAsync())).Message);
        // The watch may still note what it saw before the silo left.
        await Wait.UntilAsync(async () => (await move.CopyInAsync(StateSource.Empty)).IsComplete
            && await SharedCluster.RunAsync(first, "moves finish old") == "OK");
    }
}
