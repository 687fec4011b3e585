using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Runtime.Placement;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Storage;
using Orleans.Streams;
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
    public async Task A_start_that_another_check_refuses_stores_no_acceptance()
    {
        await _cluster.DeployAsync(silo => silo.AddStateIndex<User>("email", user => user.Email, unique: true));
        Assert.Equal("OK", await WriteAsync(_cluster.Silo, "1", "Ann"));
        (IKeyValueStore store, string service) = (States.Rows.Store, _cluster.Silo.GetCluster().ServiceId);
        // Otherwise the running silo would find the enum's row, and record that it has served with the enum.
        await Wait.UntilAsync(async () => await store.CountAsync(KeyRange.Prefix(TypeHistory.PrefixOf(service))) > 0);
        await store.PutAsync(ProviderKeys.Encode(TypeRow.PrefixOf(service) + typeof(Stage).FullName),
            new TypeRow("", IsEnum: true, [("Open", "0"), ("Paid", "1")], []).Encode());
        string accepted = TypeShape.OfEnum(typeof(Stage), StoredFormat.Json, storesNumbers: true).Acceptance;

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.AddSiloAsync(silo =>
        {
            silo.Configuration["OrleansRaft:AcceptChanges"] = accepted;
            silo.AddStateIndex<User>("other", user => user.Email, unique: true);
        }));

        Assert.Contains("lacks the unique index", refusal.Message);
        refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.AddSiloAsync(_ => { }));
        Assert.Contains("DeploymentTests.Stage.Paid: it reads as Open", refusal.Message);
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
    public async Task Members_of_a_newer_build_outlive_a_copy_and_a_migration_but_not_a_clear()
    {
        await _cluster.DeployAsync(KeepsCopies);
        IPurchaseGrain grain = await OpenWithDebtAsync();
        await grain.DoAsync(own => own.WriteBothAsync("first"));
        Assert.Matches("\"first\".*\"Debt\":500", await _cluster.RunAsync("state get purchase a order"));

        await _cluster.AddSiloAsync(KeepsCopies);
        Assert.Equal("first", await MigrateUnsavedAsync(grain, _cluster.Silo));
        await grain.DoAsync(own => own.WriteBothAsync("second"));
        Assert.Matches("\"second\".*\"Debt\":500", await _cluster.RunAsync("state get purchase a order"));

        await grain.DoAsync(own => own.Order.ClearStateAsync());
        await grain.WriteAsync("third");
        Assert.DoesNotContain("Debt", await _cluster.RunAsync("state get purchase a order"));
    }

    [Fact]
    public async Task A_state_that_has_come_from_another_build_is_read_again_after_its_next_migration()
    {
        // Like a build that has the member, this silo finds nothing unknown. Its serializers differ too.
        await _cluster.DeployAsync(silo => silo.Services
            .Configure<TypeManifestOptions>(types => types.Serializers.Add(typeof(FactAttribute)))
            .AddOptions<OrleansRaftGrainStorageOptions>("Default").Configure<OrleansJsonSerializer>(
                (options, json) => options.FormerSerializerOf = _ => new JsonGrainStorageSerializer(json)));
        IServiceProvider newer = _cluster.Silo;
        IPurchaseGrain grain = await OpenWithDebtAsync();
        await _cluster.AddSiloAsync(KeepsCopies);
        Assert.Equal("unsaved", await MigrateUnsavedAsync(grain, _cluster.Silo));
        Assert.Equal("old", await MigrateUnsavedAsync(grain, newer));
        Assert.Equal("unsaved", await MigrateUnsavedAsync(grain, _cluster.Silo));

        await grain.DoAsync(own => own.WriteBothAsync("new"));
        Assert.Matches("\"new\".*\"Debt\":500", await _cluster.RunAsync("state get purchase a order"));
    }

    [Theory, InlineData(true, "unsaved"), InlineData(false, "old")]
    public async Task A_change_migrates_only_to_a_silo_that_can_publish_its_event(bool hasStreams, string text)
    {
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo));
        IServiceProvider first = _cluster.Silo;
        var grain = _cluster.Grains.GetGrain<IPurchaseGrain>("a");
        await grain.WriteAsync("old");
        await grain.DoAsync(own =>
        {
            IAsyncStream<int> placed = own.GetStreamProvider(RecordingCluster.Streams).GetStream<int>("placed", "a");
            own.StageEvent(placed, 1, own.Order);
            return Task.CompletedTask;
        });
        await _cluster.AddSiloAsync(silo => _ = hasStreams ? RecordingCluster.AddStreams(silo) : silo);
        // Outside tests, Orleans places a grain only on a silo whose manifest it knows.
        await Wait.UntilAsync(() => Task.FromResult(
            first.GetRequiredService<IClusterManifestProvider>().Current.Silos.Count == 2));

        Assert.Equal(text, await MigrateUnsavedAsync(grain, _cluster.Silo));
    }

    [Fact]
    public async Task A_grain_with_a_base_class_for_its_state_reads_unknown_members_again_after_a_migration()
    {
        await _cluster.DeployAsync(_ => { });
        var grain = _cluster.Grains.GetGrain<IRemarkGrain>("a");
        await grain.Write();
        await AddDebtAsync<Remark>(grain, "state");
        await grain.Read();
        await _cluster.AddSiloAsync(_ => { });
        SiloAddress target = _cluster.Silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;

        string? text = null;
        await Wait.UntilAsync(async () => (text = await grain.MigrateUnsaved(target)) is not null);

        Assert.Equal("old", text);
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

    private static void KeepsCopies(ISiloBuilder silo) =>
        silo.Configuration[ReplacementRules.Setting] = $"{typeof(Purchase)}:Keep";

    private static Task<string> WriteAsync(IServiceProvider silo, string key, string email)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey,
            silo.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        return silo.GetRequiredService<IGrainFactory>().GetGrain<IUserGrain>(key).Write(new() { Email = email });
    }

    /// <summary>Changes the order without a write, and returns the text that it has on the other silo.</summary>
    private static async Task<string?> MigrateUnsavedAsync(IPurchaseGrain grain, IServiceProvider silo)
    {
        SiloAddress target = silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        await Wait.UntilAsync(() => grain.GetAsync(own =>
        {
            if (target.Equals(own.GrainContext.Address.SiloAddress)) return Task.FromResult(true);
            own.Order.State = new("unsaved");
            RequestContext.Set(IPlacementDirector.PlacementHintKey, target);
            ((IGrainBase)own).MigrateOnIdle();
            return Task.FromResult(false);
        }));
        return await grain.GetAsync(own => Task.FromResult(own.Order.State.Text));
    }

    private async Task<IPurchaseGrain> OpenWithDebtAsync()
    {
        var grain = _cluster.Grains.GetGrain<IPurchaseGrain>("a");
        await grain.WriteAsync("old");
        await AddDebtAsync<Purchase>(grain, "order");
        await grain.DoAsync(own => own.Order.ReadStateAsync());
        return grain;
    }

    private async Task AddDebtAsync<T>(IGrain grain, string state)
    {
        MemberNames newer =
            new JsonSilo(_cluster.Silo, service: _cluster.Silo.GetCluster().ServiceId).Json.Codecs.Names;
        newer.Add(MemberLog.BeginningOf(typeof(T), ["Debt"]));
        await newer.SaveAsync(default);

        StateAddress address = States.AddressOf("Default", new StateRecord(grain.GetGrainId(), state));
        await _cluster.Silo.GetRequiredService<SiloStateCalls>().PutAsync(address,
            """{"Text":"old","Debt":500}"""u8.ToArray(),
            (await States.Rows.ReadAsync(address, default))!.Version, default);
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

    public interface IRemarkGrain : IGrainWithStringKey
    {
        Task Read();

        Task Write();

        /// <returns>The state's text; null until the grain is on that silo.</returns>
        Task<string?> MigrateUnsaved(SiloAddress target);
    }

    public sealed class RemarkGrain : Grain<Remark>, IRemarkGrain
    {
        public Task Read() => ReadStateAsync();

        public Task Write() => WriteStateAsync();

        public Task<string?> MigrateUnsaved(SiloAddress target)
        {
            if (target.Equals(GrainContext.Address.SiloAddress)) return Task.FromResult<string?>(State.Text ?? "");
            State = new("unsaved");
            RequestContext.Set(IPlacementDirector.PlacementHintKey, target);
            MigrateOnIdle();
            return Task.FromResult<string?>(null);
        }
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
