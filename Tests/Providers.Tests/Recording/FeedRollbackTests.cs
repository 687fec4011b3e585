using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A feed and its subscriber come with one build, which is rolled back.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class FeedRollbackTests : IAsyncLifetime
{
    private readonly MovingCluster _silo = new();
    private readonly PurchaseCopy _copy = new();
    private readonly Warnings _warnings = new();

    public Task InitializeAsync() => DeployAsync(hasFeed: true);

    public async Task DisposeAsync() => await _silo.DisposeAsync();

    [Fact]
    public async Task Events_wait_for_a_subscriber_that_was_removed_before_the_first_one_and_others_get_theirs()
    {
        var states = _silo.Silo.GetRequiredService<SiloStates>();
        await states.Recorders.RegisterAsync(states.RulesOf<Purchase>()!, default);
        await DeployAsync(hasFeed: false);
        var other = new FeedLog<Purchase>();
        var handle = await _silo.Silo.GetRequiredKeyedService<IStreamProvider>(RecordingCluster.Streams)
            .GetStream<StateChanged<Purchase>>("copy", "changes").SubscribeAsync(other);
        await Grain("a").WriteAsync("meanwhile");
        await other.WaitAsync(Grain("a"), 1);
        await handle.UnsubscribeAsync();

        await DeployAsync(hasFeed: true);

        await CopyHasAsync("a");
        Assert.False(await Queues.AnyAsync(queue => queue.DeadLetters + queue.Losses > 0));
    }

    [Fact]
    public async Task A_feed_keeps_more_than_its_size_limit_for_a_missing_subscriber()
    {
        await Grain("gone").WriteAsync("a");
        await CopyHasAsync("gone");
        await DeployAsync(hasFeed: false);
        await Grain("gone").WriteAsync(null);
        await Grain("new").WriteAsync(new('n', 50_000));
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.RetainedBytes > 50_000));

        await DeployAsync(hasFeed: true);

        await CopyHasAsync("new");
    }

    [Fact]
    public async Task A_resend_repairs_the_copy_of_a_subscriber_that_was_given_up()
    {
        await Task.WhenAll(Grain("gone").WriteAsync("a"), Grain("stays").WriteAsync("a"));
        await CopyHasAsync("gone", "stays");
        await DeployAsync(hasFeed: false);
        await Grain("gone").WriteAsync(null);
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.WaitingStreams > 0));
        await _silo.RunAsync($"streams give-up '{RecordingCluster.Streams}' purchasecopy --absent");
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.Losses > 0));
        await Grain("new").WriteAsync("small");
        await DeployAsync(hasFeed: true);
        await Grain("new").WriteAsync("back");
        await CopyHasAsync("gone", "new", "stays");

        Assert.Equal("OK", await _silo.RunAsync($"state resend-feed {typeof(Purchase)}"));

        await CopyHasAsync("new", "stays");
    }

    [Fact]
    public async Task The_command_in_the_log_ends_the_wait_for_a_subscriber()
    {
        await Grain("a").WriteAsync("a");
        await DeployAsync(hasFeed: false);
        await Grain("a").WriteAsync("b");
        await Wait.UntilAsync(() => Task.FromResult(_warnings.Lines.Any(line => line.Contains("give-up"))));
        // The command reads the reader's record, which is stored a moment after the warning.
        await Wait.UntilAsync(async () => await Queues.AnyAsync(queue => queue.WaitingStreams > 0));

        string command = Regex.Match(string.Concat(_warnings.Lines), "streams give-up '.*?' '.*?' --absent").Value;
        Assert.StartsWith("(1 queues", await _silo.RunAsync(command));

        await Wait.UntilAsync(async () => await Queues.AllAsync(queue => queue.RowsBehind == 0));
    }

    private IAsyncEnumerable<StreamQueueStatus> Queues => new StreamInspector(_silo.Silo.GetStore()).GetQueuesAsync();

    private IPurchaseGrain Grain(string key) => _silo.Grains.GetGrain<IPurchaseGrain>(key);

    private Task CopyHasAsync(params string[] keys) =>
        Wait.UntilAsync(() => Task.FromResult(keys.ToHashSet().SetEquals(_copy.Rows.Keys)));

    private Task DeployAsync(bool hasFeed) => _silo.DeployAsync(silo =>
    {
        RecordingCluster.AddStreams(silo)
            .AddOrleansRaftStreams(RecordingCluster.Streams, options => options.MaxRetainedBytes = 40_000)
            .Services.AddSingleton(_copy).AddSingleton<ILoggerProvider>(_warnings);
        if (hasFeed) silo.AddStateFeed<Purchase>(RecordingCluster.Streams, "copy");
        SharedCluster.LackGrain<PurchaseCopyGrain>(silo, !hasFeed);
    });
}

public sealed class PurchaseCopy
{
    /// <summary>The sequence number of each purchase's last event.</summary>
    public ConcurrentDictionary<string, long> Rows { get; } = [];
}

[ImplicitStreamSubscription("copy"), ImplicitStreamSubscription("resent-copy")]
public sealed class PurchaseCopyGrain(PurchaseCopy copy) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<object>().ResumeAsync(TakeAsync);

    private Task TakeAsync(object item, StreamSequenceToken? token)
    {
        if (item is StateChanged<Purchase> { State: null } gone) copy.Rows.TryRemove($"{gone.Id.Key}", out _);
        else if (item is StateChanged<Purchase> change) copy.Rows[$"{change.Id.Key}"] = token!.SequenceNumber;
        else if (item is ("purchase", "order", long first))
            foreach (var row in copy.Rows.Where(row => row.Value < first)) copy.Rows.TryRemove(row);
        return Task.CompletedTask;
    }
}
