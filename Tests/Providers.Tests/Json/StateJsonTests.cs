using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.Transactions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The default format of states.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class StateJsonTests(ProviderCluster cluster)
{
    private readonly StateRecord _state = new(GrainId.Create("account", "7"), "state");

    private OrleansRaftStateOptions Options =>
        cluster.Services.GetOptionsByName<OrleansRaftGrainStorageOptions>("Default");

    /// <summary>The serializer of other providers, and of our providers in 0.2.0.</summary>
    private IGrainStorageSerializer OrleansJson => cluster.Services.GetRequiredService<IGrainStorageSerializer>();

    [Fact]
    public async Task A_state_reads_back_as_it_was_written_whatever_its_initial_values()
    {
        IGrainStorage storage = cluster.Services.GetRequiredService<IGrainStorage>();
        (GrainId grain, var read) = (ProviderCluster.NewGrain(), new GrainState<Subscriber>(new()));
        await storage.WriteStateAsync("s", grain, new GrainState<Subscriber>(Subscriber.Emptied()));
        await storage.ReadStateAsync("s", grain, read);
        Assert.Equivalent(Subscriber.Emptied(), read.State, strict: true);
        Assert.Equal(["banned"], read.State!.Roles);
        Assert.Equal(["member"], Subscriber.UsualRoles);
    }

    [Fact]
    public void Members_without_a_public_setter_read_back()
    {
        var written = new Cart();
        written.Change();
        Cart read = Copy(written);
        Assert.Equal((0, written.Id, 7, new Price(3)), (read.Credits, read.Id, read.Secret, read.Total));
        Assert.Equal("192.0.2.2", $"{read.Address}");
        Assert.Equal(["b"], read.Items);
        Assert.Equal(["y"], read.Tags);
        Assert.Equal(["second"], read.Notes);
        Assert.Equal(new Price(5), Price.Usual);
    }

    [Fact]
    public void Collections_keep_their_items_order_and_comparer()
    {
        var written = new Shelf { Stack = new([1, 2, 3]), Frozen = [1, 2, 3] };
        written.Counts.Clear();
        written.Counts["b"] = 2;
        Shelf read = Copy(written);
        Assert.Equal(written.Stack, read.Stack);
        Assert.Equal(written.Frozen, read.Frozen);
        Assert.Equal(["b"], read.Counts.Keys);
        Assert.Equal(2, read.Counts["B"]);
    }

    [Fact]
    public void A_record_with_a_constructor_reads_back()
    {
        Order read = Copy(new Order(["a"], Address: null) { Priority = 0, Labels = ["x"], Counts = { ["b"] = 2 } });
        Assert.Equal((0, null), (read.Priority, read.Address));
        Assert.Equal(["a"], read.Lines);
        Assert.Equal(["x"], read.Labels);
        Assert.Equal(2, read.Counts["B"]);
    }

    [Fact]
    public void The_manager_of_a_prepared_transaction_reads_back()
    {
        var manager = new ParticipantId(
            "balance", (GrainReference)cluster.Grains.GetGrain<IAccountGrain>("a"), ParticipantId.Role.Manager);
        var record = new TransactionalStateRecord<Balance> { PendingStates = [new() { TransactionManager = manager }] };
        Assert.Equal(manager.Reference, Copy(record).PendingStates[0].TransactionManager.Reference);
        Assert.Equal(manager.Reference, ReadByOrleans(record).PendingStates[0].TransactionManager.Reference);
    }

    [Fact]
    public void Each_release_reads_what_the_other_wrote_and_other_providers_keep_their_format()
    {
        BinaryData old = OrleansJson.Serialize(new Subscriber { Credits = 3, Active = false, Roles = ["banned"] });
        Assert.DoesNotContain("Active", old.ToString());
        Subscriber read = _state.Deserialize<Subscriber>(old.ToMemory(), Options)!;
        Assert.Equal((3, "banned"), (read.Credits, Assert.Single(read.Roles)));

        var record = new TransactionalStateRecord<Balance> { PendingStates = [new() { State = new() { Amount = 4 } }] };
        Assert.Equal(4, ReadByOrleans(record).PendingStates[0].State.Amount);
        Assert.Null(ReadByOrleans(new Order(["a"], Address: null)).Address);
    }

    [Fact]
    public void A_class_that_has_moved_gets_an_error_with_the_attribute_that_makes_it_readable()
    {
        var failure = Assert.Throws<InvalidDataException>(() => ReadAs("Shop.Lost"));
        Assert.Matches(@"^The state 'state' of account/7 .*Shop\.Lost.*another namespace.*\[Alias", failure.Message);
        Assert.Equal(4, Assert.Single(ReadAs("Shop.Moved")).Amount);

        MovedState[] ReadAs(string name) => _state.Deserialize<List<MovedState[]>>(Encoding.UTF8.GetBytes(
            OrleansJson.Serialize<List<Balance[]>>([[new() { Amount = 4 }]]).ToString()
                .Replace(typeof(Balance).FullName!, name, StringComparison.Ordinal)), Options)![0];
    }

    private T Copy<T>(T state) => _state.Deserialize<T>(_state.Serialize(state, Options), Options)!;

    private T ReadByOrleans<T>(T state) => OrleansJson.Deserialize<T>(_state.Serialize(state, Options))!;
}
