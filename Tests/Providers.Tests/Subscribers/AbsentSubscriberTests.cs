using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>An implicit subscriber comes with one build, which is rolled back.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class AbsentSubscriberTests : IAsyncLifetime
{
    private const string Streams = SharedCluster.Streams;

    private readonly MovingCluster _silo = new();
    private readonly ScanArchive _archive = new() { IsDown = false };

    private IAsyncStream<string> Scans =>
        _silo.Silo.GetRequiredKeyedService<IStreamProvider>(Streams).GetStream<string>("scans", "berlin");

    private IAsyncEnumerable<StreamQueueStatus> Queues => new StreamInspector(_silo.Silo.GetStore()).GetQueuesAsync();

    public Task InitializeAsync() => DeployAsync(hasSubscriber: true);

    public async Task DisposeAsync() => await _silo.DisposeAsync();

    [Fact]
    public async Task Events_wait_for_a_class_that_no_silo_has_while_the_other_subscribers_continue()
    {
        await DeployAsync(hasSubscriber: false);
        var other = new Recorder<string>();
        StreamSubscriptionHandle<string> handle = await Scans.SubscribeAsync(other);
        await Scans.OnNextAsync("0");
        await Scans.OnNextAsync("1");
        await other.UntilAsync("1");
        await handle.UnsubscribeAsync();
        await WaitForHealthAsync();

        await DeployAsync(hasSubscriber: true);

        await Wait.UntilAsync(() => Task.FromResult(_archive.Numbers.Contains(1)));
        Assert.Equal([0, 1], _archive.Numbers.Distinct());
    }

    [Fact]
    public async Task A_class_that_comes_back_with_another_silo_gets_its_events_from_the_same_reader()
    {
        await DeployAsync(hasSubscriber: false);
        // Some of these streams stay with the first silo, whichever queues it keeps.
        IStreamProvider provider = _silo.Silo.GetRequiredKeyedService<IStreamProvider>(Streams);
        for (int i = 0; i < 40; i++) await provider.GetStream<string>("scans", $"{i}").OnNextAsync($"{i}");
        await Wait.UntilAsync(async () => await Queues.Select(queue => queue.WaitingStreams).SumAsync() == 40);

        await _silo.AddSiloAsync(silo => Configure(silo, hasSubscriber: true));

        await Wait.UntilAsync(() => Task.FromResult(_archive.Numbers.Distinct().Count() == 40));
        await Wait.UntilAsync(async () => await Queues.AllAsync(queue => queue.WaitingStreams == 0));
    }

    [Fact]
    public async Task A_class_that_is_given_up_holds_no_later_events()
    {
        await DeployAsync(hasSubscriber: false);
        await Scans.OnNextAsync("0");
        await WaitForHealthAsync();

        await _silo.RunAsync($"streams give-up '{Streams}' 'scanarchive' --absent");

        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue is { Losses: 1, RowsBehind: 0 }));
        await DeployAsync(hasSubscriber: false);
        await Scans.OnNextAsync("1");
        await Wait.UntilAsync(async () => await Queues.AllAsync(queue => queue.RowsBehind == 0));
    }

    [Fact]
    public async Task Giving_up_an_absent_class_spares_the_streams_for_which_it_runs()
    {
        _archive.IsDown = true;
        await Scans.OnNextAsync("0");
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.WaitingStreams == 1));

        Assert.StartsWith("(1 queues", await _silo.RunAsync($"streams give-up '{Streams}' 'scanarchive' --absent"));

        // Meanwhile the reader takes the order, and offers the event several times.
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.Lag > TimeSpan.FromSeconds(5)));
        _archive.IsDown = false;
        await Wait.UntilAsync(() => _archive.Numbers.Contains(0));
    }

    [Theory]
    [InlineData("namespace:scans", true)]
    [InlineData("namespace:other", false)]
    [InlineData("regex:^sc", true)]
    [InlineData("regex:^other", false)]
    [InlineData("ctor:Gone.Predicate,Gone", true)]
    public void An_absent_class_holds_only_the_namespaces_of_its_pattern(string pattern, bool holds) => Assert.Equal(
        holds, _silo.Silo.GetRequiredService<AbsentSubscribers>().Matches(new("gone", pattern), "scans"));

    private Task WaitForHealthAsync() => Wait.UntilAsync(() => Task.FromResult(
        _silo.Silo.GetRequiredService<JobBoard>().Problem?.Contains($"give-up '{Streams}' 'scanarchive'") == true));

    private Task DeployAsync(bool hasSubscriber) => _silo.DeployAsync(silo => Configure(silo, hasSubscriber));

    private void Configure(ISiloBuilder silo, bool hasSubscriber)
    {
        silo.AddOrleansRaftStreams(Streams, SharedCluster.Quick)
            .AddOrleansRaftStreams(Streams, options => options.Queues = 8).Services.AddSingleton(_archive);
        SharedCluster.LackGrain<ScanArchiveGrain>(silo, !hasSubscriber);
    }
}
