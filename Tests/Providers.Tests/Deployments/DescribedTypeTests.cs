using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Journaling;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A start also compares the types of stream events and durable grains.</summary>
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
    public async Task The_enum_in_an_event_of_a_client_is_described_before_it_is_delivered()
    {
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo));
        var isDescribed = new TaskCompletionSource<bool>();
        await Stream.SubscribeAsync(async (_, _) =>
            isDescribed.TrySetResult(await _cluster.Silo.GetStore().GetAsync(KeyOf<Shipping>()) is not null));

        await PublishAsClientAsync(Stream.StreamId, new Shipped([Shipping.Sent]));

        Assert.True(await isDescribed.Task.WaitAsync(Wait.Deadline));
    }

    [Fact]
    public async Task Only_the_publishers_of_an_event_that_another_build_has_stored_otherwise_are_refused()
    {
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo));
        await Stream.OnNextAsync(new([]));
        await RecordExchangedTransferAsync();
        var grain = _cluster.Grains.GetGrain<ITransfersGrain>("a");

        Assert.Contains("Transfer.From", $"{await Assert.ThrowsAnyAsync<Exception>(grain.Publish)}");
        Assert.Contains("Transfer.From", $"{await Assert.ThrowsAnyAsync<Exception>(grain.Stage)}");
        await Stream.OnNextAsync(new([]));
    }

    [Fact]
    public async Task An_event_that_another_build_has_stored_otherwise_is_neither_delivered_nor_a_dead_letter()
    {
        var failures = Channel.CreateUnbounded<string>();
        await _cluster.DeployAsync(silo => RecordingCluster.AddStreams(silo)
            .AddOrleansRaftStreams(RecordingCluster.Streams, options => options.IsOutage = failure =>
            {
                failures.Writer.TryWrite(failure.Message);
                return null;
            }));
        IAsyncStream<Transfer> transfers = _cluster.Silo
            .GetRequiredKeyedService<IStreamProvider>(RecordingCluster.Streams).GetStream<Transfer>("transfers", "a");
        int delivered = 0;
        await transfers.SubscribeAsync((_, _) => Task.FromResult(Interlocked.Increment(ref delivered)));
        await RecordExchangedTransferAsync();

        await PublishAsClientAsync(transfers.StreamId, new Transfer("ann", "bob"));

        // A subscriber's own failure would make a dead letter after three attempts.
        for (int attempt = 0; attempt < 5; attempt++)
            Assert.Contains("Transfer.From", await failures.Reader.ReadAsync().AsTask().WaitAsync(Wait.Deadline));
        Assert.Equal(0, Volatile.Read(ref delivered));
        Assert.Empty(await new StreamInspector(_cluster.Silo.GetStore()).GetDeadLettersAsync().ToArrayAsync());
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
    public async Task A_journal_is_not_written_by_a_build_that_lacks_a_member_of_its_values()
    {
        await _cluster.DeployAsync(silo => silo.AddOrleansRaftJournalStorage());
        var grain = _cluster.Grains.GetGrain<IVisitsGrain>("a");
        await grain.Visit();

        // A newer build starts, and the grain is then activated on this silo again.
        byte[] key = ProviderKeys.Encode(TypeHistory.PrefixOf(_cluster.Silo.GetCluster().ServiceId)
            + TypeHistory.PathOf((StoredFormat.Text, typeof(Visits).FullName!)));
        TypeHistory own = TypeHistory.Decode(key, (await _cluster.Silo.GetStore().GetAsync(key))!.Value);
        TypeHistory newer = own with { Members = [.. own.Members, new(new("", "Debt"), MemberFate.Present)] };
        await _cluster.Silo.GetStore().PutAsync(key, newer.Encode());
        await _cluster.Silo.GetRequiredService<IOutdatedGrains>().DeactivateAsync(grain.GetGrainId());

        Assert.Contains("Visits.Debt", $"{await Assert.ThrowsAnyAsync<Exception>(grain.Visit)}");
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(
            () => _cluster.AddSiloAsync(silo => silo.AddOrleansRaftJournalStorage()));
        Assert.Contains("[RemovedMembers(\"Debt\")]", refusal.Message);
    }

    /// <summary>A client compares no types.</summary>
    private async Task PublishAsClientAsync<T>(StreamId stream, T item)
    {
        var publisher = _cluster.Silo.GetRequiredKeyedService<Publisher>(RecordingCluster.Streams);
        Queues queues = await publisher.GetQueuesAsync();
        EventRow row = publisher.Serialize(stream, [item], context: null);
        await publisher.Store.EnqueueAsync(queues.EventPrefixes[queues.NumberOf(row.Stream)], row.Encode());
    }

    private async Task RecordExchangedTransferAsync()
    {
        byte[] key = ProviderKeys.Encode(TypeHistory.PrefixOf(_cluster.Silo.GetCluster().ServiceId)
            + TypeHistory.PathOf((StoredFormat.Binary, typeof(Transfer).FullName + ClassRow.Parameters)));
        var exchanged = new TypeHistory(["other"], [],
            [new(new("0", "To"), MemberFate.Present), new(new("1", "From"), MemberFate.Present)]);
        await _cluster.Silo.GetStore().PutAsync(key, exchanged.Encode());
    }

    private Task RecordAsync() =>
        ActivatorUtilities.CreateInstance<MemberNamesJob>(_cluster.Silo).RunAsync(default);

    private byte[] KeyOf<T>() =>
        ProviderKeys.Encode(TypeRow.PrefixOf(_cluster.Silo.GetCluster().ServiceId) + typeof(T).FullName);

    [GenerateSerializer]
    public sealed record Shipped(List<Shipping> Steps);

    [GenerateSerializer]
    public sealed record Visits(int Count);

    [GenerateSerializer]
    public sealed record Transfer(string From, string To);

    public interface ITransfersGrain : IGrainWithStringKey
    {
        Task Publish();

        Task Stage();
    }

    public sealed class TransfersGrain([PersistentState("transfers")] IPersistentState<TokenState> state)
        : Grain, ITransfersGrain
    {
        private IAsyncStream<Transfer> Transfers =>
            this.GetStreamProvider(RecordingCluster.Streams).GetStream<Transfer>("transfers", "a");

        public Task Publish() => Transfers.OnNextAsync(new("ann", "bob"));

        public Task Stage()
        {
            this.StageEvent(Transfers, new("ann", "bob"));
            return state.WriteStateAsync();
        }
    }

    public interface IVisitsGrain : IGrainWithStringKey
    {
        Task Visit();
    }

    public sealed class VisitsGrain([FromKeyedServices("visits")] IDurableValue<Visits> visits)
        : DurableGrain, IVisitsGrain
    {
        public async Task Visit()
        {
            visits.Value = new((visits.Value?.Count ?? 0) + 1);
            await WriteStateAsync();
        }
    }

    public sealed class BillsGrain([FromKeyedServices("bills")] IDurableDictionary<string, Billing> bills)
        : DurableGrain, IBillsGrain
    {
        public int Count => bills.Count;
    }
}
