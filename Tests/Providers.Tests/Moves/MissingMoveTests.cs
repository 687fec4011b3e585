using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Migration;
using Orleans.Raft.Node;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A deployment that lacks a move never looks like success.</summary>
public sealed class MissingMoveTests
{
    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.All)]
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
        var watch = first.GetRequiredKeyedService<MoveWatch>("old");
        await Wait.UntilAsync(async () => !await watch.NoteOutsidersAsync(default));
        Assert.Contains(outsider.Name, (await Assert.ThrowsAsync<InvalidOperationException>(() => move.FinishAsync())).Message);
        // The watch may still note what it saw before the silo left.
        await Wait.UntilAsync(async () => (await move.CopyInAsync(StateSource.Empty)).IsComplete
            && await SharedCluster.RunAsync(first, "moves finish old") == "OK");
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_storage_whose_move_was_forgotten_refuses_until_it_may_begin_empty()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(silo => other.AddTo(silo.UseOrleansRaft().AddMemoryGrainStorage("memory"), "Default"));
        await Note(1).Write("old");
        Assert.Matches(@"^storage=Default \S+ stage=no-move copy=none\n\(1 rows\)$", await cluster.RunAsync("moves"));
        // An application that mixes providers for good keeps its indexes.
        Assert.True(await cluster.Silo.GetRequiredService<SiloStates>().HaveArrivedAsync(default));

        await cluster.DeployAsync(MovingCluster.BeginEmpty("Other"));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => Note(1).Read());
        Assert.Contains("add 'Default' to the setting OrleansRaft:BeginEmpty", $"{refusal}");
        SiloStates states = cluster.Silo.GetRequiredService<SiloStates>();
        var grains = cluster.Silo.GetRequiredService<States.GrainClasses>();
        await Assert.ThrowsAsync<InvalidOperationException>(() => new StateQueries(states, new(states, grains))
            .ListAsync<string>(states.KindOf("Default", Note(1).GetGrainId().Type, "state"), after: null, default));

        await cluster.DeployAndRecordAsync(MovingCluster.BeginEmpty("Other, Default"));
        Assert.Null(await Note(1).Read());
        await cluster.DeployAsync(_ => { });
        Assert.Null(await Note(1).Read());
        Assert.Equal("(0 rows)", await cluster.RunAsync("moves"));

        IIntegerNote Note(int key) => cluster.Grains.GetGrain<IIntegerNote>(key);
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_storage_that_the_store_already_has_is_not_refused_after_another_provider_has_run()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(_ => { });
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("here");
        await cluster.DeployAndRecordAsync(silo => other.AddTo(silo, "Default"));
        await cluster.DeployAsync(_ => { });
        Assert.Equal("here", await cluster.Grains.GetGrain<IIntegerNote>(1).Read());
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_does_not_start_with_reminders_that_have_not_moved() =>
        Assert.Contains("add 'reminder-table' to the setting", $"{await ReplaceRemindersAsync(_ => { })}");

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_does_not_start_with_reminders_whose_move_has_not_finished()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync((Action<ISiloBuilder>)other.AddRemindersTo + (silo => silo.MoveIntoOrleansRaft()));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(_ => { }));
        Assert.Contains("The migration of the reminders into the store has not finished", $"{refusal}");
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_does_not_start_with_reminders_that_have_not_moved_while_it_moves_states()
    {
        Exception? refusal = await ReplaceRemindersAsync(
            silo => silo.UseOrleansRaftReminders().AddMemoryGrainStorageAsDefault().MoveIntoOrleansRaft());
        Assert.Contains("add 'reminder-table' to the setting", $"{refusal}");
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_does_not_start_with_reminders_that_join_a_finished_move()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> states = silo => other.AddTo(silo, "Default"), move = silo => silo.MoveIntoOrleansRaft();
        await cluster.DeployAndRecordAsync(states + move + other.AddRemindersTo);
        Assert.True((await cluster.Move.CopyInAsync(StateSource.Empty)).IsComplete);
        await cluster.Move.FinishAsync();
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(
            () => cluster.DeployAsync(states + other.AddRemindersTo + move));
        Assert.Contains("has finished without them", $"{refusal}");
    }

    /// <summary>The row stands for a silo that moved the reminders too, and was rolled back before the move began.</summary>
    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_move_that_has_reminders_does_not_finish_while_a_silo_moves_only_states()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> states = silo => other.AddTo(silo, "Default"), move = silo => silo.MoveIntoOrleansRaft();
        await cluster.DeployAndRecordAsync(states + move + other.AddRemindersTo);
        await OtherProviders.NewGuard(cluster.Silo).RecordMoveAsync(ElsewhereRow.Reminders, default);
        Assert.False((await cluster.Move.CopyInAsync(StateSource.Empty)).IsComplete);
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Move.FinishAsync());
        Assert.Contains("Once one silo has migrated the reminders or the states, all must.", refusal.Message);

        await cluster.DeployAsync(states + other.AddRemindersTo + move);
        Assert.True((await cluster.Move.CopyInAsync(StateSource.Empty)).IsComplete);
        await cluster.Move.FinishAsync();
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_starts_without_reminders_that_may_stay_behind() =>
        Assert.Null(await ReplaceRemindersAsync(MovingCluster.BeginEmpty("reminder-table")));

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_does_not_start_without_the_storage_of_subscriptions_that_have_not_moved()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(silo => other.AddTo(silo.AddMemoryStreams("news"), "news"));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(silo => silo.AddMemoryStreams("news")));
        Assert.Contains("are in another provider's grain storage of that name", $"{refusal}");
    }

    private static async Task<Exception?> ReplaceRemindersAsync(Action<ISiloBuilder> deployment)
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(other.AddRemindersTo);
        return await Record.ExceptionAsync(() => cluster.DeployAsync(deployment));
    }
}
