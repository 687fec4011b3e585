using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One silo whose event stores take a snapshot after ten events.</summary>
public sealed class SnapshotCluster : IAsyncLifetime, ILogger<SnapshotLog>
{
    public const string Binary = "binary";
    public const string Never = "never";
    public const string Truncating = "truncating";

    public SnapshotCluster() => Cluster = SharedCluster.Build(1, silo => silo
        .AddOrleansRaftEventStoreAsDefault(options => options.SnapshotEvery = 10)
        .AddOrleansRaftEventStore(Binary, options => options.SnapshotEvery = 10)
        .AddOrleansRaftEventStore(Never, options => options.SnapshotEvery = 0)
        .AddOrleansRaftEventStore(Truncating, options => (options.SnapshotEvery, options.KeepEvents) = (10, 3))
        .Services.AddSingleton<ILogger<SnapshotLog>>(this).AddOptions<OrleansRaftEventStoreOptions>(Binary)
        .Configure<Serializer>((options, binary) => options.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)),
        _ => { });

    public InProcessTestCluster Cluster { get; }

    public ConcurrentQueue<string> Warnings { get; } = [];

    public Task InitializeAsync() => Cluster.DeployAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => Warnings.Enqueue(formatter(state, exception));
}

/// <summary>One process cannot have two builds of a grain, so a deployment copies the rows to another grain class.
/// </summary>
public sealed class SnapshotTests : IClassFixture<SnapshotCluster>
{
    private readonly SnapshotCluster _fixture;
    private readonly Guid _key = Guid.NewGuid();

    public SnapshotTests(SnapshotCluster fixture)
    {
        _fixture = fixture;
        fixture.Warnings.Clear();
    }

    private IServiceProvider Silo => _fixture.Cluster.Silos[0].ServiceProvider;

    private IKeyValueStore Store => Silo.GetStore();

    [Fact]
    public async Task A_member_that_a_new_build_adds_counts_all_events_and_the_snapshot_is_replaced()
    {
        await Grain<NarrowTally>().Add(15);
        Assert.Equal((15, 5), await Grain<NarrowTally>().Describe());
        await DeployAsync<NarrowTally, WideTally>();
        Assert.Equal((15, 15), await Grain<WideTally>().Describe());
        Assert.Equal((15, 0), await Grain<WideTally>().Describe());
        await DeployAsync<WideTally, NarrowTally>();
        Assert.Equal((15, 15), await Grain<NarrowTally>().Describe());
        Assert.Empty(_fixture.Warnings);
    }

    [Fact]
    public async Task A_raised_version_applies_all_events_again_and_so_does_its_rollback()
    {
        await Grain<FirstTally>().Add(15);
        await DeployAsync<FirstTally, DoublingTally>();
        Assert.Equal((30, 15), await Grain<DoublingTally>().Describe());
        Assert.Equal((30, 0), await Grain<DoublingTally>().Describe());
        await DeployAsync<DoublingTally, FirstTally>();
        Assert.Equal((15, 15), await Grain<FirstTally>().Describe());
    }

    [Fact]
    public async Task A_snapshot_that_does_not_fit_is_loaded_with_one_warning_if_its_events_are_gone()
    {
        await Grain<TruncatedTally>().Add(15);
        await DeployAsync<TruncatedTally, DoublingTally>();
        for (int i = 0; i < 2; i++) Assert.Equal((20, 5), await Grain<DoublingTally>().Describe());
        Assert.Matches("another shape or version.*no longer stored", Assert.Single(_fixture.Warnings));
    }

    [Fact]
    public async Task A_snapshot_that_does_not_fit_stands_in_for_an_unreadable_event_only_until_that_can_be_read()
    {
        await Grain<FirstTally>().Add(15);
        await DeployAsync<FirstTally, DoublingTally>();
        string third = $"{PrefixOf<DoublingTally>()}log/00000000/00000002";
        ReadOnlyMemory<byte> stored = (await Store.ReadAsync(third))!.Value;
        await Store.PutAsync(third, "{");
        Assert.Equal((20, 7), await Grain<DoublingTally>().Describe());
        Assert.Contains("cannot be read", _fixture.Warnings.First());

        await Grain<DoublingTally>().Add(5);
        await Store.PutAsync(ProviderKeys.Encode(third), stored);
        Assert.Equal((40, 20), await Grain<DoublingTally>().Describe());
    }

    [Fact]
    public async Task Without_snapshots_a_stored_one_is_loaded_only_if_its_events_are_gone()
    {
        await Grain<FirstTally>().Add(15);
        await DeployAsync<FirstTally, UnsnapshottedTally>();
        for (int i = 0; i < 2; i++) Assert.Equal((15, 15), await Grain<UnsnapshottedTally>().Describe());
        await Grain<TruncatedTally>().Add(15);
        await DeployAsync<TruncatedTally, UnsnapshottedTally>();
        Assert.Equal((15, 5), await Grain<UnsnapshottedTally>().Describe());
        Assert.Empty(_fixture.Warnings);
    }

    [Fact]
    public async Task A_class_with_a_member_that_is_not_serialized_gets_no_snapshot_and_keeps_its_events()
    {
        await Grain<UnserializedTally>().Add(25);
        Assert.Equal((25, 25), await Grain<UnserializedTally>().Describe());
        Assert.Equal(0, await Store.CountAsync(KeyRange.Prefix($"{PrefixOf<UnserializedTally>()}snapshot/")));
        Assert.Contains("HiddenTally._ticks", Assert.Single(_fixture.Warnings));
    }

    [Fact]
    public async Task A_snapshot_that_0_3_0_has_written_takes_no_shape_over()
    {
        await Grain<FirstTally>().Add(15);
        byte[] key = ProviderKeys.Encode($"{PrefixOf<FirstTally>()}snapshot/00000000");
        var records = new RecordStore(Store);
        StoredRecord stored = (await records.ReadAsync(key, default))!;
        // This is how version 0.3.0 has written the record.
        await records.WriteAsync(key, RowFormat.Write(writer =>
        {
            writer.Write(10);
            writer.WriteRun("""{"Sum":99}"""u8);
        }), stored.Version, default);

        Assert.Equal((15, 15), await Grain<FirstTally>().Describe());
        Assert.Equal((15, 0), await Grain<FirstTally>().Describe());
        await new EventLog(Store, PrefixOf<FirstTally>()).ClearAsync(default);
        Assert.Equal(1, await Store.CountAsync(KeyRange.Prefix(PrefixOf<FirstTally>())));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_snapshot_that_deletes_events_keeps_the_members_of_another_builds_snapshot(bool hasAllEvents)
    {
        await (hasAllEvents ? Grain<FirstTally>() : Grain<TruncatedTally>()).Add(15);
        await (hasAllEvents
            ? DeployAsync<FirstTally, OtherTruncatedTally>()
            : DeployAsync<TruncatedTally, OtherTruncatedTally>());
        byte[] key = ProviderKeys.Encode($"{PrefixOf<OtherTruncatedTally>()}snapshot/00000000");
        var records = new RecordStore(Store);
        await records.WriteAsync(key, new Snapshot(10, """{"Sum":10,"Ticks":7}"""u8.ToArray(), []).Encode(),
            (await records.ReadAsync(key, default))!.Version, default);

        await Grain<OtherTruncatedTally>().Add(15);

        Assert.Equal(30, (await Grain<OtherTruncatedTally>().Describe()).Total);
        Snapshot next = Snapshot.Decode(key, (await records.ReadAsync(key, default))!.Value!.Value);
        Assert.EndsWith($"\"Sum\":{next.Count},\"Ticks\":7}}", new BinaryData(next.State).ToString());
        Assert.InRange(next.Count, 20, 30);
    }

    private ITallyGrain Grain<T>() => _fixture.Cluster.Client.GetGrain<ITallyGrain>(_key, typeof(T).FullName);

    private string PrefixOf<T>() => ProviderKeys.Describe(new GrainKeys("events", Silo.GetCluster().ServiceId,
        typeof(T).GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName ?? "Default").Of(Grain<T>().GetGrainId()));

    private async Task DeployAsync<TOld, TNew>()
    {
        byte[] from = ProviderKeys.Encode(PrefixOf<TOld>()), to = ProviderKeys.Encode(PrefixOf<TNew>());
        await Store.DeleteRangeAsync(KeyRange.Prefix(to));
        await foreach (KeyValueEntry row in Store.ScanAsync(KeyRange.Prefix(from)))
            await Store.PutAsync((byte[])[.. to, .. row.Key.Span[from.Length..]], row.Value);
    }
}
