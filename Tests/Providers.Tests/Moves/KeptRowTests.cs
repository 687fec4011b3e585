using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Migration;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A state that was cleared, or has expired, never comes back from a kept row.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class KeptRowTests : IAsyncLifetime
{
    private const string Expires = "expires";

    private readonly MovingCluster _cluster = new();
    private OtherStorage? _other;

    private ITransactionalNote Transactional =>
        _cluster.Grains.GetGrain<ITransactionalNote>("cafe", typeof(TransactionalNote).FullName);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        if (_other is not null) await _other.DisposeAsync();
    }

    [PostgresFact]
    public async Task A_state_that_expires_or_is_cleared_during_the_move_or_after_it_stays_away()
    {
        _other = await OtherStorage.StartPostgresAsync();
        await _cluster.DeployAsync(Before);
        foreach (IAnyNote note in Enumerable.Range(0, 6).SelectMany(Pair)) await note.Write("old");
        await ChangeAsync(6, Expires);

        // The move must override this option, even if the application sets it later.
        await _cluster.DeployAsync((Action<ISiloBuilder>)Move + Rule + (silo => silo.Services
            .Configure<OrleansRaftGrainStorageOptions>("Default", options => options.DeleteStateOnClear = true)));
        await ChangeAsync(0, null);
        await ChangeAsync(1, Expires);
        await AssertGoneAsync(0, 1);
        CopyReport report = await _cluster.Move.CopyInAsync(_other.Source);
        Assert.True(report is { IsComplete: true, Kept: 7 }, $"{report}");
        await _cluster.Move.FinishAsync();

        await _cluster.DeployAsync(_ => { });
        await ChangeAsync(2, Expires);
        await _cluster.DeployAsync(Rule);
        await ChangeAsync(3, null);
        await ChangeAsync(4, Expires);
        await AssertGoneAsync(0, 1, 2, 3, 4, 6);
        foreach (IAnyNote note in Pair(5)) Assert.Equal("old", await note.Read());

        static void Rule(ISiloBuilder silo) => silo.AddStateExpiry<TextNote>(note => note.Text == Expires ? TimeSpan.Zero : null);
    }

    [PostgresFact]
    public async Task A_state_that_is_erased_before_its_first_read_stays_away()
    {
        _other = await OtherStorage.StartPostgresAsync();
        await _cluster.DeployAsync(Before);
        foreach (IAnyNote note in Pair(0)) await note.Write("old");
        await _cluster.DeployAsync(Move);
        Assert.True(await _cluster.Move.CopyInAsync(_other.Source) is { IsComplete: true, Kept: > 0 });
        await _cluster.Move.FinishAsync();

        IGrainStates states = _cluster.Silo.GetRequiredService<IGrainStates>();
        foreach (IAnyNote note in Pair(0)) Assert.True(await states.EraseAsync(note.GetGrainId()));
        await AssertGoneAsync(0);
    }

    [PostgresFact]
    public async Task The_providers_for_transactions_and_events_refuse_a_state_that_has_moved_into_a_grain_storage()
    {
        _other = await OtherStorage.StartPostgresAsync();
        await _cluster.DeployAndRecordAsync(
            silo => Before(silo.UseTransactions().AddStateStorageBasedLogConsistencyProviderAsDefault()));
        Assert.Equal("old", await Transactional.Append("old"));
        await _cluster.Grains.GetGrain<IMovedJournal>(1).Raise();
        await _cluster.DeployAsync(Move);
        Assert.True(await _cluster.Move.CopyInAsync(_other.Source) is { IsComplete: true });
        await _cluster.Move.FinishAsync();

        await _cluster.DeployAsync(Own);
        Assert.Contains("was migrated into the grain storage 'Default'",
            $"{await Assert.ThrowsAnyAsync<Exception>(() => Transactional.Append("new"))}");
        Assert.Contains("was migrated into the grain storage 'Default'", await _cluster.Grains.GetGrain<IMovedJournal>(1).AwaitIssue());
        await _cluster.Grains.GetGrain<IMovedJournal>(2).Raise();

        await _cluster.DeployAsync(silo => silo.UseTransactions());
        Assert.Equal("oldnew", await Transactional.Append("new"));

        // No grain reads its state while the setting is there.
        await _cluster.DeployAndRecordAsync(Own + MovingCluster.BeginEmpty("Default"));
        await _cluster.DeployAsync(Own);
        Assert.Equal("new", await Transactional.Append("new"));
        await _cluster.Grains.GetGrain<IMovedJournal>(1).Raise();

        static void Own(ISiloBuilder silo) =>
            silo.UseTransactions().AddOrleansRaftTransactionalStateStorageAsDefault().AddOrleansRaftEventStoreAsDefault();
    }

    [PostgresFact]
    public async Task A_transactional_state_that_is_deleted_before_its_first_read_begins_empty()
    {
        _other = await OtherStorage.StartPostgresAsync();
        await _cluster.DeployAsync(silo => Before(silo.UseTransactions()));
        Assert.Equal("old", await Transactional.Append("old"));
        await _cluster.DeployAsync(Move);
        Assert.True(await _cluster.Move.CopyInAsync(_other.Source) is { IsComplete: true, Kept: 1 });
        await _cluster.Move.FinishAsync();

        await _cluster.DeployAsync(silo => silo.UseTransactions());
        Assert.True(await _cluster.Silo.GetRequiredService<IGrainStates>()
            .TryDeleteTransactionalAsync<TextNote>(Transactional.GetGrainId(), "kept"));
        Assert.Equal("new", await Transactional.Append("new"));
    }

    [PostgresFact]
    public async Task A_kept_row_that_the_source_no_longer_has_needs_a_decision_and_reaches_no_grain_meanwhile()
    {
        _other = await OtherStorage.StartPostgresAsync();
        await KeepThreeAndClearTwoInTheProviderAsync();
        Assert.Null(await Generic(0).Read());

        foreach (bool isDryRun in new[] { true, false })
        {
            CopyReport report = await _cluster.Move.CopyInAsync(_other.Source, new() { IsDryRun = isDryRun });
            Assert.True(report is { IsComplete: false, Failed: 2 }, $"{report}");
            Assert.Contains("an earlier copy has kept it", report.Problems[0]);
        }
        Assert.True((await _cluster.Move.CopyInAsync(_other.Source, new() { TrustsSource = true })).IsComplete);
        Assert.Equal(3, await _cluster.Move.ListKeptAsync().CountAsync(row => !row.IsSpare));
        IConfiguration settings = new ConfigurationBuilder().AddCommandLine([$"ConnectionStrings:old={_other.Connection}",
            .. "Source=PostgreSql ConnectionName=old DiscardsGoneRows=true".Split(' ')
                .Select(one => $"OrleansRaft:Copy:Default:{one}")]).Build();
        Assert.True((await _cluster.Move.CopyInAsync(_other.Source, CopySettings.Read(settings, "Default")!.Options)).IsComplete);
        await FinishAndFindOnlyTheThirdAsync();
    }

    [ProgramFact("redis-server")]
    public async Task A_kept_row_goes_when_the_source_lists_it_as_empty()
    {
        _other = await OtherStorage.StartRedisAsync();
        await KeepThreeAndClearTwoInTheProviderAsync();
        Assert.True(await _cluster.Move.CopyInAsync(_other.Source) is { IsComplete: true, Kept: 1, Empty: 2 });
        await FinishAndFindOnlyTheThirdAsync();
    }

    private void Before(ISiloBuilder silo) => _other!.AddTo(silo, "Default");

    private void Move(ISiloBuilder silo)
    {
        Before(silo);
        silo.MoveIntoOrleansRaft();
    }

    private ITwinNote<int> Generic(int key) => _cluster.Grains.GetGrain<ITwinNote<int>>($"note{key}");

    /// <summary>The row of the first grain does not show it. That of the second is kept as a spare.</summary>
    private IAnyNote[] Pair(int key) => [Generic(key), _cluster.Grains.GetGrain<IIntegerNote>(key)];

    private Task ChangeAsync(int key, string? text) => Task.WhenAll(Pair(key).Select(note => note.Write(text)));

    private async Task AssertGoneAsync(params int[] keys)
    {
        foreach (IAnyNote note in keys.SelectMany(Pair))
        {
            await Wait.UntilAsync(async () => await note.Read() != Expires);
            Assert.Equal((note, null), (note, await note.Read()));
        }
    }

    private async Task KeepThreeAndClearTwoInTheProviderAsync()
    {
        await _cluster.DeployAsync(Before);
        for (int key = 0; key < 3; key++) await Generic(key).Write("old");
        // This state shows that the source is the provider's.
        await _cluster.Grains.GetGrain<IIntegerNote>(1).Write("known");
        await _cluster.DeployAsync(Move);
        Assert.True(await _cluster.Move.CopyInAsync(_other!.Source) is { IsComplete: true, Kept: 3 });
        IGrainStorage provider = ((MovingGrainStorage)_cluster.Silo.GetRequiredKeyedService<IGrainStorage>("Default")).Other;
        for (int key = 0; key < 2; key++)
        {
            var state = new GrainState<TextNote>();
            await provider.ReadStateAsync("twin", Generic(key).GetGrainId(), state);
            await provider.ClearStateAsync("twin", Generic(key).GetGrainId(), state);
        }
    }

    private async Task FinishAndFindOnlyTheThirdAsync()
    {
        await _cluster.Move.FinishAsync();
        await _cluster.DeployAsync(_ => { });
        Assert.Equal((null, null, "old"), (await Generic(0).Read(), await Generic(1).Read(), await Generic(2).Read()));
    }
}
