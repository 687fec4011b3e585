using System.Reflection;
using System.Reflection.Emit;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json.Serialization;
using Orleans.Journaling;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A start also compares the types of stream events and durable grains, and classes without ids.</summary>
/// <remarks><see cref="DeploymentTests"/> shows that the row of an enum is enough to refuse a silo.</remarks>
[Trait(Tier.Name, Tier.All)]
public sealed class DescribedTypeTests : IAsyncLifetime
{
    private readonly MovingCluster _cluster = new();

    public enum Shipping { Packed, Sent }

    public enum Billing { Open, Paid }

    public interface IBillsGrain : IGrainWithStringKey;

    private IAsyncStream<Shipped> Stream => _cluster.Silo
        .GetRequiredKeyedService<IStreamProvider>(RecordingCluster.Streams).GetStream<Shipped>("sent", "a");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task The_enum_in_an_event_is_described_before_the_event_is_stored()
    {
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo));

        await Stream.OnNextAsync(new([Shipping.Sent]));

        byte[] key = KeyOf<Shipping>();
        Assert.Equal([("Packed", "0"), ("Sent", "1")],
            TypeRow.Decode("", key, (await _cluster.Silo.GetStore().GetAsync(key))!.Value).Present);
    }

    [Fact]
    public async Task The_enum_in_an_event_of_a_client_is_described_once_it_is_delivered()
    {
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo));
        var delivered = new TaskCompletionSource();
        await Stream.SubscribeAsync((_, _) => Task.FromResult(delivered.TrySetResult()));
        var publisher = _cluster.Silo.GetRequiredKeyedService<Publisher>(RecordingCluster.Streams);

        await publisher.PublishAsync(new(Stream.StreamId.ToName(), publisher.Runtime.Now, Context: [],
            [publisher.Serializer.SerializeToArray<object>(new Shipped([Shipping.Sent]))]));

        await delivered.Task.WaitAsync(Wait.Deadline);
        await RecordAsync();
        Assert.NotNull(await _cluster.Silo.GetStore().GetAsync(KeyOf<Shipping>()));
    }

    [Fact]
    public async Task The_enum_in_a_durable_grain_is_described_once_the_store_has_a_journal()
    {
        await _cluster.DeployAsync(silo => silo.AddOrleansRaftJournalStorage());

        await _cluster.Grains.GetGrain<ICollectionsGrain>(Guid.NewGuid()).Add(0, 1);

        await RecordAsync();
        Assert.NotNull(await _cluster.Silo.GetStore().GetAsync(KeyOf<Billing>()));
    }

    [Fact]
    public void A_member_whose_id_cannot_be_read_may_be_added_or_removed_but_not_replaced()
    {
        // Orleans generates no code for a class that is made at run time.
        TypeBuilder builder = AssemblyBuilder.DefineDynamicAssembly(new("NoIds"), AssemblyBuilderAccess.Run)
            .DefineDynamicModule("NoIds").DefineType("NoIds", TypeAttributes.Public);
        Type mark = typeof(GenerateSerializerAttribute);
        builder.SetCustomAttribute(new(mark.GetConstructor([])!, [],
            [mark.GetProperty(nameof(GenerateSerializerAttribute.GenerateFieldIds))!],
            [GenerateFieldIds.PublicProperties]));
        builder.DefineField("<Title>k__BackingField", typeof(string), FieldAttributes.Private);
        Type type = builder.CreateType();
        TypeHistory first = TypeHistory.Empty.After(Shape("Name"), isAccepted: false);

        Assert.Contains("would not get the values of Name", Assert.Single(first.ConflictsOf(Shape("Title"))).Reason);
        Assert.Empty(first.ConflictsOf(Shape("Name", "Title")));
        Assert.Empty(first.After(Shape(), isAccepted: false).ConflictsOf(Shape("Title")));

        TypeShape Shape(params string[] names) => new(type, new JsonObjectContract(type), IsOfParameters: false,
            [.. names.Select(name => new ShapeMember(Id: "", name))]);
    }

    private Task RecordAsync() => new MemberNamesJob(_cluster.Silo).RunAsync(default);

    private byte[] KeyOf<T>() =>
        ProviderKeys.Encode(TypeRow.PrefixOf(_cluster.Silo.GetCluster().ServiceId) + typeof(T).FullName);

    [GenerateSerializer]
    public sealed record Shipped(List<Shipping> Steps);

    public sealed class BillsGrain([FromKeyedServices("bills")] IDurableDictionary<string, Billing> bills)
        : DurableGrain, IBillsGrain
    {
        public int Count => bills.Count;
    }
}
