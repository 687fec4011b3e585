using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Runtime.Placement;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Real silos meet what another build has stored.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class DeploymentTests : IAsyncLifetime
{
    private readonly MovingCluster _cluster = new();

    /// <summary>No grain declares it, so only its row leads to it.</summary>
    public enum Stage { Draft, Open, Paid }

    private SiloStates States => _cluster.Silo.GetRequiredService<SiloStates>();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_silo_whose_enum_has_other_numbers_starts_only_with_the_setting_that_its_refusal_names()
    {
        await _cluster.DeployAsync(_ => { });
        var older = new TypeRow("", IsEnum: true, [("Open", "0"), ("Paid", "1")], []);
        await States.Rows.Store.PutAsync(ProviderKeys.Encode(
            TypeRow.PrefixOf(_cluster.Silo.GetCluster().ServiceId) + typeof(Stage).FullName), older.Encode());

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.AddSiloAsync(_ => { }));

        Assert.Contains("DeploymentTests.Stage.Paid: it reads as Open", refusal.Message);
        string accepted = Regex.Match(refusal.Message, @"AcceptChanges=(\S+)\. ").Groups[1].Value;
        await _cluster.AddSiloAsync(silo => silo.Configuration["OrleansRaft:AcceptChanges"] = accepted);
    }

    [Fact]
    public async Task A_changed_unique_index_holds_beside_the_old_build_and_is_alone_after_the_deployment()
    {
        Action<ISiloBuilder> next =
            silo => silo.AddStateIndex<User>("email", user => user.Email?.ToUpperInvariant(), unique: true);
        await _cluster.DeployAsync(silo => silo.AddStateIndex<User>("email", user => user.Email, unique: true));
        IServiceProvider old = _cluster.Silo;
        Assert.Equal("OK", await WriteAsync(old, "1", "Ann"));

        await _cluster.AddSiloAsync(next);

        Assert.Equal("email", await WriteAsync(_cluster.Silo, "2", "ann"));
        Assert.Equal("OK", await WriteAsync(old, "3", "Bob"));
        Assert.Equal("OK", await WriteAsync(_cluster.Silo, "4", "Cy"));
        Assert.Equal("email", await WriteAsync(old, "5", "Cy"));
        Assert.NotNull(await _cluster.Silo.GetRequiredService<IGrainStates>().Index<User>("email").FindAsync("BOB"));
        long successor = (await States.Rows.Catalog.ReadAsync(default)).Indexes[1].Id;

        await _cluster.DeployAsync(next);

        await Wait.UntilAsync(async () => (await States.Rows.Catalog.ReadAsync(default)).Indexes.Length == 1);
        Assert.Equal(successor, States.Rows.Catalog.Known.Indexes[0].Id);
        Assert.StartsWith("OK", await _cluster.RunAsync("state check email"));
    }

    [Fact]
    public async Task Unknown_members_outlive_a_new_root_and_a_migration_but_not_a_clear()
    {
        await _cluster.DeployAsync(_ => { });
        var grain = _cluster.Grains.GetGrain<IPurchaseGrain>("a");
        await grain.WriteAsync("old");
        StateAddress address = States.AddressOf("Default", new StateRecord(grain.GetGrainId(), "order"));
        await _cluster.Silo.GetRequiredService<SiloStateCalls>().PutAsync(address,
            """{"Text":"old","Debt":500}"""u8.ToArray(),
            (await States.Rows.ReadAsync(address, default))!.Version, default);
        await grain.DoAsync(own => own.Order.ReadStateAsync());
        await grain.DoAsync(own => own.WriteBothAsync("first"));
        Assert.Matches("\"first\".*\"Debt\":500", await _cluster.RunAsync("state get purchase a order"));

        await _cluster.AddSiloAsync(_ => { });
        SiloAddress other = _cluster.Silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        await Wait.UntilAsync(() => grain.GetAsync(own =>
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, other);
            bool isThere = other.Equals(own.GrainContext.Address.SiloAddress);
            if (!isThere) ((IGrainBase)own).MigrateOnIdle();
            return Task.FromResult(isThere);
        }));
        await grain.DoAsync(own => own.WriteBothAsync("second"));
        Assert.Matches("\"second\".*\"Debt\":500", await _cluster.RunAsync("state get purchase a order"));

        await grain.DoAsync(own => own.Order.ClearStateAsync());
        await grain.WriteAsync("third");
        Assert.DoesNotContain("Debt", await _cluster.RunAsync("state get purchase a order"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Unknown_members_outlive_committed_and_aborted_transactions(bool hasOwnStorage)
    {
        await (await RestartAsync()).Rename("first", fails: false);
        // After a restart nothing writes the state. With a name of the same length, the binary record still fits.
        await RestartAsync();
        (ReadOnlyMemory<byte> key, string text) = await ReadLedgerAsync();
        await States.Rows.Store.PutAsync(key, Encoding.Latin1.GetBytes(text.Replace("\"Note\":", "\"Debt\":")));

        var grain = _cluster.Grains.GetGrain<ILedgerGrain>("a");
        await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(() => grain.Rename("lost", fails: true));
        await grain.Rename("second", fails: false);
        await grain.Rename("third", fails: false);

        Assert.Matches("\"Name\":\"third\",[^}]*\"Debt\":\"first\"", (await ReadLedgerAsync()).Text);

        async Task<ILedgerGrain> RestartAsync()
        {
            await _cluster.DeployAsync(silo =>
            {
                silo.UseTransactions();
                if (hasOwnStorage) silo.AddOrleansRaftTransactionalStateStorageAsDefault();
            });
            return _cluster.Grains.GetGrain<ILedgerGrain>("a");
        }
    }

    [Fact]
    public async Task Journal_storage_works_without_durable_jobs()
    {
        await _cluster.DeployAsync(silo => silo.AddOrleansRaftJournalStorage());
        var grain = _cluster.Grains.GetGrain<ICollectionsGrain>(Guid.NewGuid());

        await grain.Add(0, 5);

        Assert.Equal("4 10 9 3,4", await grain.Describe());
        Assert.Equal("4 10 9 3,4", await grain.Describe());
    }

    private static Task<string> WriteAsync(IServiceProvider silo, string key, string email)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey,
            silo.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        return silo.GetRequiredService<IGrainFactory>().GetGrain<IUserGrain>(key).Write(new() { Email = email });
    }

    private async Task<(ReadOnlyMemory<byte> Key, string Text)> ReadLedgerAsync() => await States.Rows.Store
        .ScanAsync(KeyRange.Prefix(ProviderKeys.Root))
        .Where(row => ProviderKeys.Describe(row.Key).Contains("/ledger/"))
        .Select(row => (row.Key, Text: Encoding.Latin1.GetString(row.Value.Span)))
        .SingleAsync(row => row.Text.Contains("\"Name\":"));

    [GenerateSerializer]
    public sealed class Ledger
    {
        [Id(0)] public List<Entry> Entries { get; set; } = [];
    }

    [GenerateSerializer]
    public sealed class Entry
    {
        [Id(0)] public string? Name { get; set; }
        [Id(1)] public string? Note { get; set; }
    }

    public interface ILedgerGrain : IGrainWithStringKey
    {
        [Transaction(TransactionOption.Create)]
        Task Rename(string name, bool fails);
    }

    [GrainType("ledger")]
    public sealed class LedgerGrain([TransactionalState("sums")] ITransactionalState<Ledger> state)
        : Grain, ILedgerGrain
    {
        public async Task Rename(string name, bool fails)
        {
            await state.PerformUpdate(ledger =>
            {
                if (fails) ledger.Entries.Clear();
                else if (ledger.Entries is [var only]) only.Name = name;
                else ledger.Entries.Add(new() { Name = name, Note = name });
            });
            if (fails) throw new InvalidOperationException("The transaction aborts.");
        }
    }
}
