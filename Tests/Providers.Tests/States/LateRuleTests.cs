using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Rules that come after their states. No grain class shows these states.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class LateRuleTests
{
    private Action<ISiloBuilder> _rules = _ => { };
    private InProcessTestCluster _cluster = null!;

    private IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    [Fact]
    public async Task An_index_finds_states_that_grains_have_made_themselves()
    {
        await using InProcessTestCluster cluster = await StartAsync();
        await WriteAsync("binary", "made", new() { Age = 5 });
        // As version 0.2.0 does, this leaves no note of the class.
        StateAddress old = await WriteAsync("Default", "old", new() { Age = 5 });
        await Silo.GetRequiredService<IKeyValueStore>().ForProviders().DeleteAsync(old.Kind.ClassKey);

        await DeployAsync(silo => silo.AddStateIndex<User>("age", user => user.Age));
        Assert.Equal(2, await Silo.GetRequiredService<IGrainStates>().Index<User>("age").FindAllAsync(5).CountAsync());
    }

    [Fact]
    public async Task The_builder_covers_a_kind_that_the_silo_which_added_the_index_has_missed()
    {
        _rules = silo => silo.AddStateIndex<User>("age", user => user.Age);
        await using InProcessTestCluster cluster = await StartAsync();
        StateAddress first = await WriteAsync("Default", "first", new() { Age = 5 });
        await WriteAsync("Default", "second", new() { Age = 5 });
        StateRows rows = Silo.GetRequiredService<SiloStates>().Rows;
        StoredIndex old = Assert.Single((await rows.Catalog.ReadAsync(default)).Indexes);

        // This is what a silo leaves that dies just after it has added an index with an outdated list of kinds.
        await rows.Catalog.ChangeAsync(catalog => catalog.Drop(old).Add(old.Shape, [first.Kind.Prefix]), default);

        await Wait.UntilAsync(async () =>
            (await rows.Catalog.ReadAsync(default)).Find(old.Shape) is { Stage: IndexStage.Ready });
        Assert.Equal(2, await Silo.GetRequiredService<IGrainStates>().Index<User>("age").FindAllAsync(5).CountAsync());
    }

    [Fact]
    public async Task A_silo_without_the_index_adds_a_new_kind_of_states_to_it()
    {
        _rules = silo => silo.AddStateIndex<User>("email", user => user.Email, unique: true);
        await using InProcessTestCluster cluster = await StartAsync();
        await WriteAsync("Default", "first", new() { Email = "a" });
        await DeployAsync(_ => { });
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(
            () => WriteAsync("Default", "second", new() { Email = "a" }));
        Assert.Contains("unique index 'email'", refused.Message);
    }

    [Fact]
    public async Task A_state_from_before_its_rule_expires_without_another_write()
    {
        await using InProcessTestCluster cluster = await StartAsync();
        StateAddress goes = await WriteAsync("Default", "goes", new() { Life = TimeSpan.Zero });
        StateAddress stays = await WriteAsync("Default", "stays", new());
        await DeployAsync(silo => silo.AddStateExpiry<User>(user => user.Life));
        var store = Silo.GetRequiredService<IKeyValueStore>().ForProviders();
        await Wait.UntilAsync(async () => await store.GetAsync(goes.RowKey) is null);
        Assert.NotNull(await store.GetAsync(stays.RowKey));
    }

    [Fact]
    public async Task A_new_class_with_the_former_name_of_another_gets_neither_its_states_nor_its_indexes()
    {
        await using InProcessTestCluster cluster = await StartAsync();
        SiloStates states = Silo.GetRequiredService<SiloStates>();
        await states.Rows.Store.PutAsync(IndexCatalog.AliasKeyOf(states.Rows.Service, ClassNames.AliasOf(typeof(Buyer))),
            RowFormat.Write(writer => writer.Write($"{typeof(User)}")));
        Assert.True(await states.Names.MeansAsync($"{typeof(User)}", typeof(Buyer), default));
        Assert.False(await states.Names.MeansAsync($"{typeof(User)}", typeof(User), default));
        Assert.NotEqual($"{typeof(User)}", await states.Names.FindAsync(typeof(User), default));
    }

    private async Task<InProcessTestCluster> StartAsync()
    {
        _cluster = SharedCluster.Build(1, silo =>
        {
            silo.Services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("binary");
            _rules(silo.AddOrleansRaftGrainStorage("binary"));
        }, _ => { });
        await _cluster.DeployAsync();
        return _cluster;
    }

    private Task<InProcessSiloHandle> DeployAsync(Action<ISiloBuilder> rules)
    {
        _rules = rules;
        return _cluster.RestartSiloAsync(_cluster.Silos[0])!;
    }

    private async Task<StateAddress> WriteAsync(string provider, string name, User user)
    {
        var grain = GrainId.Create("maker", "1");
        await Silo.GetRequiredKeyedService<IGrainStorage>(provider).WriteStateAsync(
            name, grain, new GrainState<User>(user));
        return Silo.GetRequiredService<SiloStates>().AddressOf(provider, new StateRecord(grain, name));
    }
}
