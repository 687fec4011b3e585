using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Transactional states, events and journals of another provider never begin empty unnoticed.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class UnmovableProviderTests
{
    private static readonly Dictionary<string, (Action<ISiloBuilder> Before, Action<ISiloBuilder> After)> s_swaps = new()
    {
        ["transactional:Default"] = (silo => silo.Services.AddSingleton<ITransactionalStateStorageFactory, OtherProvider>(),
            silo => silo.AddOrleansRaftTransactionalStateStorageAsDefault()),
        ["transactional:bank"] = (
            silo => silo.Services.AddKeyedSingleton<ITransactionalStateStorageFactory, OtherProvider>("bank"),
            silo => silo.AddOrleansRaftTransactionalStateStorage("bank")),
        // Without a factory, Orleans falls back on the grain storage of that name.
        ["transactional:plain"] = (
            silo => silo.Services.AddKeyedSingleton<ITransactionalStateStorageFactory, OtherProvider>("plain"),
            silo => silo.UseTransactions().AddOrleansRaftGrainStorage("plain")),
        ["events:Default"] = (silo => silo.AddCustomStorageBasedLogConsistencyProviderAsDefault(),
            silo => silo.AddOrleansRaftEventStoreAsDefault()),
        ["journals:Default"] = (silo => silo.AddJournalStorage("Default", _ => new OtherProvider()),
            silo => silo.UseOrleansRaftDurableJobs()),
    };

    public static TheoryData<string> Names => [.. s_swaps.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_silo_does_not_start_with_the_store_in_the_place_of_another_provider(string name)
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(s_swaps[name].Before);
        Assert.Matches($@"^storage={name} \S+ stage=no-move copy=none\n\(1 rows\)$", await cluster.RunAsync("moves"));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(s_swaps[name].After));
        Assert.Contains($"add '{name}' to the setting OrleansRaft:BeginEmpty", $"{refusal}");
    }

    [Fact]
    public async Task One_deployment_with_BeginEmpty_lets_the_store_take_their_place()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(Before);
        await cluster.DeployAndRecordAsync(After + MovingCluster.BeginEmpty(string.Join(',', s_swaps.Keys)));
        await cluster.DeployAndRecordAsync(After);
        Assert.Equal("(0 rows)", await cluster.RunAsync("moves"));

        static void Before(ISiloBuilder silo) => s_swaps.Values.ToList().ForEach(swap => swap.Before(silo));

        static void After(ISiloBuilder silo) => s_swaps.Values.ToList().ForEach(swap => swap.After(silo));
    }

    [ProgramFact("redis-server")]
    public Task A_silo_does_not_start_with_a_provider_that_hides_transactional_states_in_another_grain_storage() =>
        HideAsync("transactional:Default");

    [ProgramFact("redis-server")]
    public Task A_silo_does_not_start_with_a_provider_that_hides_events_in_another_grain_storage() => HideAsync("events:Default");

    /// <summary>The rows are written after the start, which stands for a start that could not read them.</summary>
    [Fact]
    public async Task A_silo_whose_start_was_not_checked_refuses_its_grains_and_stops()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(
            silo => silo.UseTransactions().AddOrleansRaftTransactionalStateStorageAsDefault().UseOrleansRaftDurableJobs());
        await OtherProviders.NewGuard(cluster.Silo).RecordAsync(
            [new("transactional:Default", ProviderUse.Other), new("journals:Default", ProviderUse.Other)], _ => { }, default);
        Assert.Contains("add 'transactional:Default'", $"{await Assert.ThrowsAnyAsync<Exception>(
            () => cluster.Grains.GetGrain<ITransactionalNote>("a", typeof(TransactionalNote).FullName).Append("new"))}");
        Assert.Contains("add 'journals:Default'", $"{await Assert.ThrowsAnyAsync<Exception>(
            () => cluster.Grains.GetGrain<ICollectionsGrain>(Guid.NewGuid()).Describe())}");

        using var log = new Warnings();
        using var loggers = new LoggerFactory([log]);
        OtherProviderGuard guard =
            ActivatorUtilities.CreateInstance<OtherProviderGuard>(cluster.Silo, loggers.CreateLogger<OtherProviderGuard>());
        CancellationToken stopping = cluster.Silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await guard.RunAsync(default);
        (int exitCode, Environment.ExitCode) = (Environment.ExitCode, 0);
        Assert.Equal((1, true), (exitCode, stopping.IsCancellationRequested));
        Assert.StartsWith("This silo stops. This silo would keep the transactional states", Assert.Single(log.Lines));
    }

    [Fact]
    public async Task A_grain_that_activates_before_the_check_does_not_begin_empty_in_the_grain_storage()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAndRecordAsync(silo => silo.UseTransactions());
        await OtherProviders.NewGuard(cluster.Silo).RecordAsync([new("transactional:Default", ProviderUse.Other)], _ => { }, default);
        var moves = new UnfinishedMoves(cluster.Silo.GetRequiredService<SiloStates>(), others: null,
            ActivatorUtilities.CreateInstance<OtherProviderGuard>(cluster.Silo), OtherProviders.NewGuard(cluster.Silo));
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => moves.RequireReadableAsync("Default", default));
        Assert.Contains("add 'transactional:Default'", refusal.Message);
    }

    [Fact]
    public async Task The_providers_for_transactions_and_events_refuse_a_state_that_was_always_in_the_grain_storage()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => silo.UseTransactions().AddStateStorageBasedLogConsistencyProviderAsDefault());
        Assert.Equal("old", await Note("a").Append("old"));
        await cluster.Grains.GetGrain<IMovedJournal>(1).Raise();
        // An ordinary state may have the name of a transactional one.
        await cluster.Silo.GetRequiredKeyedService<IGrainStorage>("Default")
            .WriteStateAsync("kept", Note("b").GetGrainId(), new GrainState<TextNote>(new() { Text = "ordinary" }));

        await cluster.DeployAsync(Own);
        Assert.Contains("is in the grain storage 'Default'", $"{await Assert.ThrowsAnyAsync<Exception>(() => Note("a").Append("new"))}");
        Assert.Contains("add 'events:Default'", await cluster.Grains.GetGrain<IMovedJournal>(1).AwaitIssue());
        Assert.Equal("new", await Note("b").Append("new"));

        await cluster.DeployAndRecordAsync(Own + MovingCluster.BeginEmpty("transactional:Default"));
        await cluster.DeployAsync(Own);
        Assert.Equal("new", await Note("a").Append("new"));
        Assert.Contains("add 'events:Default'", await cluster.Grains.GetGrain<IMovedJournal>(1).AwaitIssue());

        ITransactionalNote Note(string key) => cluster.Grains.GetGrain<ITransactionalNote>(key, typeof(TransactionalNote).FullName);

        static void Own(ISiloBuilder silo) =>
            silo.UseTransactions().AddOrleansRaftTransactionalStateStorageAsDefault().AddOrleansRaftEventStoreAsDefault();
    }

    [Fact]
    public async Task A_provider_for_transactions_refuses_a_state_of_the_grain_storage_that_it_has_replaced()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => silo.UseTransactions().AddOrleansRaftGrainStorage("own"));
        Assert.Equal("old", await Note().Append("old"));
        await cluster.DeployAsync(silo => silo.UseTransactions().AddOrleansRaftTransactionalStateStorage("own"));
        Assert.Contains("is in the grain storage 'own'", $"{await Assert.ThrowsAnyAsync<Exception>(() => Note().Append("new"))}");

        ITransactionalNote Note() => cluster.Grains.GetGrain<ITransactionalNote>("a", typeof(ApartNote).FullName);
    }

    private static async Task HideAsync(string name)
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> before =
            silo => other.AddTo(silo.UseTransactions().AddLogStorageBasedLogConsistencyProviderAsDefault(), "Default");
        await cluster.DeployAndRecordAsync(before);
        Assert.Matches(@"^storage=Default \S+ stage=no-move copy=none\n\(1 rows\)$", await cluster.RunAsync("moves"));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(before + s_swaps[name].After));
        Assert.Contains($"add '{name}' to the setting OrleansRaft:BeginEmpty", $"{refusal}");
    }

    private sealed class OtherProvider : ITransactionalStateStorageFactory, IJournalStorageProvider
    {
        public ITransactionalStateStorage<TState> Create<TState>(string stateName, IGrainContext context)
            where TState : class, new() => throw new NotSupportedException();

        public IJournalStorage CreateStorage(JournalId journalId) => throw new NotSupportedException();
    }
}
