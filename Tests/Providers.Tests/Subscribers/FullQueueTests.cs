using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A subscriber's database is down, and the store has little room.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class FullQueueTests : IAsyncLifetime
{
    private const string Streams = SharedCluster.Streams;

    private readonly MovingCluster _silo = new();
    private readonly ScanArchive _archive = new();
    private int _acknowledged;

    private IAsyncStream<string> Scans =>
        _silo.Silo.GetRequiredKeyedService<IStreamProvider>(Streams).GetStream<string>("scans", "berlin");

    private StreamInspector Inspector => new(_silo.Silo.GetStore());

    private string? Problem => _silo.Silo.GetRequiredService<JobBoard>().Problem;

    public Task InitializeAsync() => _silo.DeployAsync(silo => silo
        .AddOrleansRaftStreams(Streams, SharedCluster.Quick)
        .AddOrleansRaftStreams(Streams, options => (options.Queues, options.MaxRetainedBytes) = (1, 5000))
        .AddStateFeed<Purchase>(Streams)
        .Services.AddSingleton(_archive).AddSingleton<StoreRoom>(new FixedRoom(200_000)));

    public async Task DisposeAsync() => await _silo.DisposeAsync();

    [Fact]
    public async Task A_full_queue_refuses_its_publishers_and_then_delivers_all_that_it_has_acknowledged()
    {
        string refusal = await FillAsync();

        Assert.Contains("scanarchive/berlin", refusal);
        await Wait.UntilAsync(() => FailsAsync(() => _silo.Grains.GetGrain<IPurchaseGrain>("fed").WriteAsync("a")));
        await Wait.UntilAsync(
            () => FailsAsync(() => _silo.Grains.GetGrain<IStagingGrain>(Guid.NewGuid()).Run("1 write")));
        await _silo.Grains.GetGrain<IStagingGrain>(Guid.NewGuid()).Run("write");
        await Wait.UntilAsync(() => Task.FromResult(
            Problem?.Contains($"kv streams give-up '{Streams}' 'scanarchive/berlin'") == true));

        _archive.IsDown = false;

        await Wait.UntilAsync(async () => await TryPublishAsync() is null);
        await Wait.UntilAsync(() => Task.FromResult(_archive.Numbers.Contains(_acknowledged - 1)));
        Assert.Equal(Enumerable.Range(0, _acknowledged), _archive.Numbers.Distinct());
        await Wait.UntilAsync(() => Task.FromResult(Problem is null));
    }

    [Fact]
    public async Task A_subscriber_that_is_given_up_frees_the_queue_is_told_and_gets_later_events()
    {
        await FillAsync();
        int firstLater = _acknowledged;

        Assert.StartsWith("(1 queues", await _silo.RunAsync($"streams give-up '{Streams}' 'scanarchive/berlin'"));

        Assert.IsType<DataNotAvailableException>(await _archive.Error.Task.WaitAsync(Wait.Deadline));
        await Wait.UntilAsync(async () =>
            await Inspector.GetQueuesAsync().SingleAsync() is { Losses: 1, RowsBehind: 0, RetainedBytes: <= 5000 });
        _archive.IsDown = false;
        await Wait.UntilAsync(async () => await TryPublishAsync() is null);
        await Wait.UntilAsync(() => Task.FromResult(!_archive.Numbers.IsEmpty));
        Assert.Equal([firstLater], _archive.Numbers.Distinct());
    }

    [Fact]
    public async Task A_silo_knows_the_room_of_its_store()
    {
        var room = new StoreRoom(_silo.Silo.GetRequiredService<IClusterAdministration>());

        await Wait.UntilAsync(async () => await room.MeasureAsync("~orleans/streams/"u8.ToArray(), default) > 0);
    }

    private static async Task<bool> FailsAsync(Func<Task> write) =>
        (await Record.ExceptionAsync(write))?.ToString().Contains("refuses events") == true;

    private async Task<string> FillAsync()
    {
        string? refusal = null;
        // So much fills the queue, and leaves room for the events of its subscriber.
        while (_acknowledged < 21 && refusal is null) refusal = await TryPublishAsync(bytes: 10_000);
        await Wait.UntilAsync(async () => (refusal ??= await TryPublishAsync()) is not null);
        return refusal!;
    }

    /// <returns>The refusal's message; null if the event was stored.</returns>
    private async Task<string?> TryPublishAsync(int bytes = 0)
    {
        try
        {
            await Scans.OnNextAsync($"{_acknowledged}".PadRight(bytes));
            _acknowledged++;
            return null;
        }
        catch (DiskFullException refusal)
        {
            return refusal.Message;
        }
    }

    private sealed class FixedRoom(long bytes) : StoreRoom(null)
    {
        public override Task<long?> MeasureAsync(ReadOnlyMemory<byte> key, CancellationToken token) =>
            Task.FromResult<long?>(bytes);
    }
}

public sealed class ScanArchive
{
    public bool IsDown { get; set; } = true;

    public ConcurrentQueue<int> Numbers { get; } = [];

    public TaskCompletionSource<Exception> Error { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>Publishes an event for each one that it takes, as a stage of a pipeline does.</summary>
[ImplicitStreamSubscription("scans")]
public sealed class ScanArchiveGrain(ScanArchive archive) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>()
        .ResumeAsync(TakeAsync, error => Task.FromResult(archive.Error.TrySetResult(error)));

    private async Task TakeAsync(string scan, StreamSequenceToken? token)
    {
        if (archive.IsDown) throw new TimeoutException("The database is down.");
        await this.GetStreamProvider(SharedCluster.Streams).GetStream<int>("archived", "all").OnNextAsync(0);
        archive.Numbers.Enqueue(int.Parse(scan, provider: null));
    }
}
