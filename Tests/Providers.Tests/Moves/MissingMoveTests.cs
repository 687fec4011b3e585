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
        Assert.Contains("cannot be skipped", await cluster.RunAsync("moves skip Default"));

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

    [RedisFact]
    public async Task A_storage_that_has_not_moved_refuses_until_it_is_skipped()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo.UseOrleansRaft().AddMemoryGrainStorage("memory"), "Default"));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("old");
        await NotedAsync(cluster);
        Assert.Matches(@"^storage=Default \S+ stage=no-move copy=none\n\(1 rows\)$", await cluster.RunAsync("moves"));
        // The store's own storage of that name is replaced, so it must not hold up the indexes of other storages.
        Assert.True(await cluster.Silo.GetRequiredService<SiloStates>().HaveArrivedAsync(default));

        await cluster.DeployAsync(_ => { });
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.Grains.GetGrain<IIntegerNote>(1).Read());
        Assert.Contains("kv moves skip Default", $"{refusal}");
        Assert.Equal("OK", await cluster.RunAsync("moves skip Default"));
        Assert.Null(await cluster.Grains.GetGrain<IIntegerNote>(2).Read());
        Assert.Contains("stage=skipped", await cluster.RunAsync("moves"));
    }

    [RedisFact]
    public Task A_silo_does_not_start_with_reminders_that_have_not_moved() => ReplaceRemindersAsync(skips: false);

    [RedisFact]
    public Task A_silo_starts_without_reminders_that_were_skipped() => ReplaceRemindersAsync(skips: true);

    private static async Task ReplaceRemindersAsync(bool skips)
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(other.AddRemindersTo);
        await NotedAsync(cluster);
        if (skips) Assert.Equal("OK", await cluster.RunAsync("moves skip reminder-table"));
        Exception? refusal = await Record.ExceptionAsync(() => cluster.DeployAsync(_ => { }));
        if (skips) Assert.Null(refusal);
        else Assert.Contains("kv moves skip reminder-table", $"{refusal}");
    }

    private static Task NotedAsync(MovingCluster cluster) =>
        Wait.UntilAsync(() => Task.FromResult(cluster.Silo.GetRequiredService<OtherProviderGuard>().HasEnded));
}
