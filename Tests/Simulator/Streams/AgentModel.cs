using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Simulator;

/// <summary>
/// A model of Orleans' <c>PersistentStreamPullingAgent</c> around the real reader, cache and cursors of one queue. Like
/// the agent, it takes no notices while it registers a stream, forgets streams, and repeats a failed call for ever. Its
/// lookups of subscribers are slow, and fail now and then.
/// </summary>
internal sealed class AgentModel : ISubscriptions, IDisposable
{
    private readonly StreamWorld _world;
    private readonly StreamSilo _silo;
    private readonly Random _random;
    private readonly QueueCache _cache;
    private readonly QueueReader _reader;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<StreamId, List<Consumer>> _streams = [];
    private readonly Task _running;

    public AgentModel(StreamWorld world, StreamSilo silo, Queues queues, int number, Random random)
    {
        (_world, _silo, _random) = (world, silo, random);
        var queue = new QueueContext(silo.Publisher, queues, number, _stopping.Token);
        _cache = new QueueCache(queue, new QueueIndex(queue))
        {
            HasFilter = false,
            ClientTimeout = TimeSpan.FromMinutes(1),
            CallsEnded = CancellationToken.None,
            Subscriptions = this,
        };
        Era = random.Next(4) == 0 ? null : this;
        _reader = new QueueReader(_cache, "silo");
        _running = Together.AllAsync([_reader.RunAsync(), WatchAsync(PumpAsync())]);
    }

    public bool IsStopped => _stopping.IsCancellationRequested || _silo.HasDied;

    public object? Era { get; }

    public async Task<Subscribers> FindAsync(StreamId stream, CancellationToken token)
    {
        SimulatedSubscriber[] all = Array.FindAll(_world.Subscribers, one => one.Stream == stream.ToName());
        // The pub-sub grain answers only between its changes.
        do await _world.PauseAsync(_random.Next(10) == 0 ? 1500 : 30);
        while (Array.Exists(all, one => one.IsChanging));
        Subscribers found = new([.. all.Where(one => one.IsSubscribed).Select(one => one.Subscription)],
            [.. all.Where(one => one.IsImplicit && !one.IsAbsent).Select(one => one.Subscription)]);
        await _world.PauseAsync(30);
        return _random.Next(10) == 0 ? throw new TimeoutException() : found;
    }

    public bool IsAbsent(GrainId subscriber, StreamId stream, bool isImplicit) =>
        _world.Subscribers.Single(one => one.Subscription.Consumer == subscriber).IsAbsent;

    public Task AddAsync(PubSubSubscriptionState subscription)
    {
        if (_streams.TryGetValue(subscription.Stream.StreamId, out List<Consumer>? consumers)) Add(consumers, subscription, null);
        return Task.CompletedTask;
    }

    public void Remove(PubSubSubscriptionState subscription)
    {
        if (!_streams.TryGetValue(subscription.Stream.StreamId, out List<Consumer>? consumers)) return;
        consumers.Find(one => one.Subscriber.Subscription == subscription)?.End();
        consumers.RemoveAll(one => one.Cursor is null);
        if (consumers.Count == 0) _streams.Remove(subscription.Stream.StreamId);
    }

    /// <param name="isGraceful">If false, the reader stores no last checkpoint.</param>
    public async Task StopAsync(bool isGraceful)
    {
#pragma warning disable CA1849 // The asynchronous form runs the callbacks on the thread pool.
        _stopping.Cancel();
#pragma warning restore CA1849
        foreach (StreamId stream in _streams.Keys.ToArray()) Forget(stream);
        await _running;
        if (isGraceful) await _silo.TryAsync(() => _reader.FinishAsync(CancellationToken.None));
    }

    public void Dispose()
    {
        _reader.Dispose();
        _stopping.Dispose();
    }

    private async Task WatchAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        if (work.Exception is { } failure) _world.Violation($"an agent failed: {failure.InnerException}");
    }

    private async Task PumpAsync()
    {
        while (!IsStopped)
        {
            if (_streams.Count > 0 && _random.Next(40) == 0) Forget(_streams.Keys.ElementAt(_random.Next(_streams.Count)));
            List<Task> registrations = [];
            foreach (IBatchContainer notice in await _cache.WaitForNoticesAsync())
            {
                if (!_streams.TryGetValue(notice.StreamId, out List<Consumer>? consumers)) registrations.Add(RegisterAsync(notice));
                else consumers.ForEach(Start);
            }
            await Together.AllAsync(registrations);
        }
    }

    private async Task RegisterAsync(IBatchContainer notice)
    {
        using IQueueCacheCursor pin = _cache.GetCacheCursor(notice.StreamId, notice.SequenceToken);
        List<Consumer> consumers = _streams[notice.StreamId] = [];
        await Task.Yield();
        foreach (PubSubSubscriptionState subscription in IsStopped ? [] : _cache.SubscribersOf(notice.StreamId))
            Add(consumers, subscription, notice.SequenceToken);
    }

    private void Add(List<Consumer> consumers, PubSubSubscriptionState subscription, StreamSequenceToken? start)
    {
        if (consumers.Exists(one => one.Subscriber.Subscription == subscription)) return;
        consumers.Add(new Consumer(_world.Subscribers.Single(one => one.Subscription == subscription))
        {
            Cursor = _cache.GetCacheCursor(subscription.Stream.StreamId, start),
        });
        Start(consumers[^1]);
    }

    private void Forget(StreamId stream)
    {
        _streams.Remove(stream, out List<Consumer>? consumers);
        consumers!.ForEach(consumer => consumer.End());
    }

    private void Start(Consumer consumer)
    {
        if (consumer.Run.IsCompleted) consumer.Run = WatchAsync(RunAsync(consumer));
    }

    private async Task RunAsync(Consumer consumer)
    {
        while (!IsStopped && consumer.Cursor is { } cursor)
        {
            try
            {
                if (cursor.MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.NoData) return;
            }
            catch (DataNotAvailableException)
            {
                cursor.Dispose();
                consumer.Cursor = _cache.GetCacheCursor(consumer.Subscriber.Stream.ToId(), token: null);
                continue;
            }
            var offer = (Offer)cursor.GetCurrent(out _)!;
            while (!IsStopped && consumer.Cursor is not null && !await TryDeliverAsync(consumer.Subscriber, offer))
                await _world.PauseAsync(200);
        }
    }

    private async Task<bool> TryDeliverAsync(SimulatedSubscriber subscriber, Offer offer)
    {
        try
        {
            await offer.Cursor.SendAsync(new DeliveryCall(subscriber, offer), offer);
            return true;
        }
        catch (Exception failure)
            when (failure is TimeoutException or SimulatedSubscriber.RefusalException || _silo.Explains(failure) || IsStopped)
        {
            return false;
        }
    }

    private sealed class Consumer(SimulatedSubscriber subscriber)
    {
        public SimulatedSubscriber Subscriber => subscriber;

        /// <summary>Null once the agent has forgotten the stream.</summary>
        public IQueueCacheCursor? Cursor { get; set; }

        public Task Run { get; set; } = Task.CompletedTask;

        public void End()
        {
            Cursor?.Dispose();
            Cursor = null;
        }
    }
}
