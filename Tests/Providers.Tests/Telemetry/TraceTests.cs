using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos and a client that pass traces on.</summary>
public sealed class TracedCluster : IAsyncLifetime
{
    public InProcessTestCluster Cluster { get; } = SharedCluster.Build(3,
        silo => silo.AddActivityPropagation().AddOrleansRaftStreams("traced", SharedCluster.Quick)
            .AddStateIndex<User>("team", user => user.Team),
        client => client.AddActivityPropagation());

    public Task InitializeAsync() => Cluster.DeployAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary>Tests what the store adds to its callers' traces, and its metrics by grain type.</summary>
public sealed class TraceTests : IClassFixture<TracedCluster>, IDisposable
{
    private static readonly ActivitySource Source = new(nameof(TraceTests));

    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityTraceId _trace = ActivityTraceId.CreateRandom();
    private readonly InProcessTestCluster _cluster;
    private readonly ActivityListener _listener;

    public TraceTests(TracedCluster fixture)
    {
        _cluster = fixture.Cluster;
        _listener = new ActivityListener
        {
            ShouldListenTo = _ => true,
            // Other tests of this process get no spans.
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.Parent.TraceId == _trace ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStarted = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    private IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    private Activity[] Ours => [.. _spans.Where(span => span.Source.Name == StoreTelemetry.Name)];

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task A_state_call_is_one_span_and_the_silos_own_calls_are_not_in_its_trace()
    {
        using Activity request = StartRequest();
        foreach (InProcessSiloHandle silo in _cluster.Silos)
        {
            IGrainStorage storage = silo.ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");
            var (grain, state) = (GrainId.Create("traced", silo.Name), new GrainState<Receipt>());
            await storage.ReadStateAsync("receipt", grain, state);
            state.State = new Receipt(1);
            await storage.WriteStateAsync("receipt", grain, state);
            await storage.ClearStateAsync("receipt", grain, state);
        }
        Assert.Equal(Enumerable.Repeat<string[]>(["ReadState traced", "WriteState traced", "ClearState traced"], 3)
            .SelectMany(names => names), Ours.Select(span => span.DisplayName));
        Assert.All(Ours, span => Assert.Equal((request.SpanId, ActivityKind.Client, true, "orleans.raft", "traced"),
            (span.ParentSpanId, span.Kind, span.IsStopped, span.GetTagItem("db.system.name"), span.GetTagItem("db.collection.name"))));
        Assert.DoesNotContain(_spans, span => span.DisplayName.Contains("ISiloTransport/Pass")
            || span.DisplayName.Contains("ISiloTransport/Deliver") || span.DisplayName.Contains("IRaftPeerGrain"));
    }

    [Fact]
    public async Task Replication_reaches_the_other_silo_with_a_parent_that_is_not_sampled()
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = new ActivityListener
        {
            ShouldListenTo = _ => true,
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
            {
                if (options.Name.StartsWith("ISiloTransport/", StringComparison.Ordinal)
                    && options.Parent is { IsRemote: true, TraceFlags: ActivityTraceFlags.None }) arrived.TrySetResult();
                return ActivitySamplingResult.None;
            },
        };
        ActivitySource.AddActivityListener(listener);
        await Silo.GetRequiredService<IKeyValueStore>().PutAsync("replicated", "1");
        await arrived.Task.WaitAsync(Wait.Deadline);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_query_is_one_span(bool isOnClient)
    {
        string team = $"team-{isOnClient}";
        foreach (string name in (string[])["a", "b"])
            await _cluster.Client.GetGrain<IUserGrain>(team + name).Write(new User { Team = team });
        IStateIndex<User> index =
            (isOnClient ? _cluster.Client.ServiceProvider : Silo).GetRequiredService<IGrainStates>().Index<User>("team");
        using Activity request = StartRequest();
        await foreach (StoredState<User> _ in index.FindAllAsync(team)) Assert.Same(request, Activity.Current);
        Activity span = Assert.Single(Ours);
        Assert.Equal(("QueryStates User", 2L, true), (span.DisplayName, span.GetTagItem("db.response.returned_rows"), span.IsStopped));
    }

    [Fact]
    public async Task A_publish_is_one_span_without_the_key_of_its_stream()
    {
        using Activity request = StartRequest();
        await Silo.GetRequiredKeyedService<IStreamProvider>("traced").GetStream<int>("orders", "7").OnNextAsync(1);
        Activity span = Assert.Single(Ours);
        Assert.Equal(("send traced/orders", ActivityKind.Producer), (span.DisplayName, span.Kind));
    }

    [Fact]
    public async Task Key_value_calls_are_siblings_and_a_failure_has_its_code()
    {
        IKeyValueStore store = _cluster.Client.ServiceProvider.GetRequiredService<IKeyValueStore>();
        using Activity request = StartRequest();
        await Task.WhenAll(store.PutAsync("traced/a", "1"), store.PutAsync("traced/b", "2"));
        Assert.Equal(2, await store.ScanAsync("traced/"u8.ToArray(), "traced0"u8.ToArray()).CountAsync());
        KeyValueException refusal = await Assert.ThrowsAnyAsync<KeyValueException>(() => store.GetAsync(ReadOnlyMemory<byte>.Empty));
        Assert.Equal(["Put", "Put", "Scan", "Get"], Ours.Select(span => span.DisplayName));
        Assert.All(Ours, span => Assert.Equal(request.SpanId, span.ParentSpanId));
        Assert.Equal((ActivityStatusCode.Error, refusal.Code), (Ours[^1].Status, Ours[^1].GetTagItem("error.type")));
    }

    [Fact]
    public async Task Latency_size_and_conflicts_are_measured_by_grain_type()
    {
        var measured = new ConcurrentQueue<(string Name, double Value)>();
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, it) =>
        {
            if (instrument.Name.StartsWith("raft.state_", StringComparison.Ordinal)) it.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Note(instrument, value, tags));
        meters.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Note(instrument, value, tags));
        meters.Start();
        IGrainStorage storage = Silo.GetRequiredKeyedService<IGrainStorage>("Default");
        var grain = GrainId.Create("measured", "1");
        await storage.WriteStateAsync("text", grain, new GrainState<string>(new string('x', 1000)));
        await Assert.ThrowsAsync<InconsistentStateException>(
            () => storage.WriteStateAsync("text", grain, new GrainState<string>("late")));

        ILookup<string, double> values = measured.ToLookup(one => one.Name, one => one.Value);
        Assert.Equal(2, values["raft.state_duration_seconds"].Count());
        Assert.InRange(values["raft.state_bytes"].First(), 1000, 1100);
        Assert.Equal([0, 1], values["raft.state_conflicts"]);

        void Note(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            if (tags is [{ Key: "grain_type", Value: "measured" }, ..]) measured.Enqueue((instrument.Name, value));
        }
    }

    [Fact]
    public void Grain_types_have_a_bounded_number_of_labels()
    {
        var labels = new GrainTypeLabels(most: 2);
        string[] types = ["cart", "box`1[[int]]", "third", "cart"];
        Assert.Equal(["cart", "box`1", "other", "cart"], types.Select(type => labels.Of(GrainType.Create(type))));
    }

    private Activity StartRequest() => Source.StartActivity(
        "request", ActivityKind.Server, new ActivityContext(_trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded))!;
}
