using Orleans.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Plays an application with streams: producers publish, grains stage events, queues move between silos and often have
/// two readers, and a person resends dead letters and gives up a subscriber. In the end every acknowledged event must
/// be at each other subscriber. A loss of the one that was given up must be counted.
/// </summary>
internal sealed class StreamWorld
{
    public const string Service = "shop";
    public const string Provider = "events";

    /// <summary>The counts that a number of runs must all show.</summary>
    public static readonly string[] AllWork = ["published events", "staged events", "failed writes with events",
        "deliveries", "repeated deliveries", "rival readers", "resent letters", "removed events", "counted losses"];

    private const int QueueCount = 2;

    private static readonly StreamName[] s_streams = [.. Enumerable.Range(0, 4).Select(key => new StreamName("s", $"{key}"))];
    private static readonly StateAddress[] s_states = [.. Enumerable.Range(0, 3)
        .Select(key => new StateAddress(new(Service, "Default", "order", "s"), $"{key}"))];

    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly ClientProcess[] _processes;
    private readonly StreamSilo?[] _silos = new StreamSilo?[3];
    private readonly AgentModel?[] _agents = new AgentModel?[QueueCount];
    private readonly StagingGrain[] _grains;
    private readonly SimulatedSubscriber? _givenUp;
    private readonly (TimeSpan Retention, long MostBytes, int CacheBytes) _limits;

    /// <param name="feed">The states' feed, which gets a stream and a subscriber here; null in a run without states.</param>
    public StreamWorld(
        StoreCluster cluster, ClientProcesses processes, FaultPoints faults, Random random, Action<string> violation, RecordingModel? feed)
    {
        (_cluster, _random, Violation, Ledger) = (cluster, random, violation, new EventLedger(violation));
        Runtime = new ProviderRuntime(cluster.Time, cluster.Scheduler, random.NextInt64) { Faults = faults };
        Layout = LayoutOf(feed is not null);
        // The writers of a feed's states expect no refusal.
        _limits = (TimeSpan.FromSeconds(random.Next(3)), random.Next(4) == 0 && feed is null ? 2000 : 1 << 20, random.Next(3) * 200);
        _processes = Array.ConvertAll(_silos, _ => processes.Start());
        Subscribers = [.. s_streams.Concat(s_streams[..3]).Select(stream => new SimulatedSubscriber(this, stream, NewRandom()))];
        _grains = Array.ConvertAll(s_states, address => new StagingGrain(this, address, NewRandom()));
        _givenUp = feed is null && random.Next(3) == 0 ? Subscribers[0] : null;
        if (feed is null) return;
        StreamName changes = FeedStream.NameOf(nameof(Person));
        feed.Delivered = new FeedStream(Provider, nameof(Person), new Queues(Layout, mostRowBytes: 0).NumberOf(changes));
        Subscribers = [new(this, changes, NewRandom(), feed), .. Subscribers];
    }

    /// <summary>Keys at which a split parts the rows that change together.</summary>
    public static IEnumerable<string> SplitKeys(bool hasFeed) =>
    [
        .. s_states.Select(address => ProviderKeys.Describe(address.RowKey)),
        .. Enumerable.Range(0, QueueCount).Select(LayoutOf(hasFeed).Keys.Queue).SelectMany(keys =>
            new[] { keys.DeadLetters, keys.Events, keys.Outbox, ProviderKeys.Describe(keys.Reader) }),
    ];

    public StreamLayout Layout { get; }

    public ProviderRuntime Runtime { get; }

    public EventLedger Ledger { get; }

    public SimulatedSubscriber[] Subscribers { get; }

    public Action<string> Violation { get; }

    public required SimulationTrace Trace { get; init; }

    public Dictionary<string, int> Work { get; } = AllWork.ToDictionary(work => work, _ => 0);

    public TimeSpan Now => _cluster.Time.Now;

    public void Count(string work, int times = 1) => Work[work] += times;

    public void Configure(OrleansRaftStreamOptions options)
    {
        (options.Retention, options.MaxRetainedBytes, options.CacheBytes) = _limits;
        (options.Queues, options.CheckpointInterval, options.DeadLetterAfter) =
            (QueueCount, TimeSpan.FromMilliseconds(300), TimeSpan.FromMilliseconds(300));
    }

    public StreamName AnyStream() => s_streams[_random.Next(s_streams.Length)];

    public StreamSilo AnySilo()
    {
        int number = _random.Next(_silos.Length);
        return _silos[number] is { HasDied: false } silo ? silo : _silos[number] = new StreamSilo(this, _processes[number]);
    }

    public Task PauseAsync(int longestMilliseconds) =>
        Task.Delay(TimeSpan.FromMilliseconds(_random.Next(1, longestMilliseconds)), _cluster.Time);

    public IReadOnlyList<Running<bool>> Start(TimeSpan end) =>
    [
        .. _grains.Select(grain => Repeat(end, 300, grain.CallAsync)),
        .. Enumerable.Range(0, 2).Select(_ => new object()).Select(producer => Repeat(end, 300, () => PublishAsync(producer))),
        .. Enumerable.Range(0, QueueCount).Select(queue => Repeat(end, 4000, () => MoveQueueAsync(queue))),
        .. Subscribers.Select((subscriber, i) => _cluster.Begin(() => SubscribeAsync(subscriber, i, end))),
        Repeat(end, 4000, () => TryAsync(ResendAsync)),
        Repeat(end, 3000, () => TryAsync(GiveUpAsync)),
    ];

    /// <summary>Lets the readers finish, and checks where each event is. All faults must have ended.</summary>
    public async Task CheckEndAsync()
    {
        foreach (SimulatedSubscriber subscriber in Subscribers) subscriber.IsHealed = true;
        // The late requests of stalled processes have arrived by then.
        await Task.Delay(TimeSpan.FromSeconds(3), _cluster.Time);
        foreach (StagingGrain grain in _grains) await RequireAsync(_ => grain.ReadAsync());
        for (int queue = 0; queue < QueueCount; queue++)
            while (_agents[queue] is not { IsStopped: false }) await MoveQueueAsync(queue);
        StreamQueueStatus[] queues = [];
        for (TimeSpan end = Now + TimeSpan.FromSeconds(30); Now < end && !IsDrained(queues); await PauseAsync(1000))
        {
            await RequireAsync(ResendAsync);
            await RequireAsync(async silo => queues = await new StreamInspector(silo.Client).GetQueuesAsync().ToArrayAsync());
        }
        if (!IsDrained(queues)) Violation($"the queues do not drain: {string.Join(", ", queues.AsEnumerable())}");
        CheckSubscribers(queues.Sum(queue => queue.Losses));
        Ledger.CheckEnd();
        for (int queue = 0; queue < QueueCount; queue++)
        {
            await StopAsync(_agents[queue]);
            byte[] key = Layout.Keys.Queue(queue).Reader;
            await RequireAsync(async silo => Count("removed events",
                Math.Sign(ReaderRecord.Decode(key, (await silo.Rows.Records.ReadAsync(key, default))!.Value!.Value).Removed.Bytes)));
        }
    }

    /// <summary>A feed goes to the queues of its states' service.</summary>
    private static StreamLayout LayoutOf(bool hasFeed) => new(hasFeed ? StateWorld.Service : Service, Provider, QueueCount);

    private static bool IsDrained(StreamQueueStatus[] queues) =>
        queues.Length > 0 && Array.TrueForAll(queues, queue => queue is { RowsBehind: 0, WaitingStreams: 0, DeadLetters: 0 });

    private void CheckSubscribers(long losses)
    {
        Count("counted losses", (int)losses);
        foreach (SimulatedSubscriber subscriber in Subscribers)
        {
            if (subscriber.Missing.FirstOrDefault() is { } missing
                && !(subscriber == _givenUp && losses > 0 && Ledger.HasLogged(subscriber.Stream)))
                Violation($"{missing} was acknowledged, and is neither delivered nor a dead letter nor a counted loss");
        }
    }

    private Random NewRandom() => new(_random.Next());

    private Running<bool> Repeat(TimeSpan end, int longestPause, Func<Task> step) => _cluster.Begin(async () =>
    {
        for (; Now < end; await PauseAsync(longestPause)) await step();
    });

    private Task<bool> TryAsync(Func<StreamSilo, Task> calls)
    {
        StreamSilo silo = AnySilo();
        return silo.TryAsync(() => calls(silo));
    }

    /// <summary>A few messages are always lost, so a step may need several attempts.</summary>
    private async Task RequireAsync(Func<StreamSilo, Task> step)
    {
        while (!await TryAsync(step)) await PauseAsync(200);
    }

    /// <summary>Some subscribers come late, and one of them leaves again.</summary>
    private async Task SubscribeAsync(SimulatedSubscriber subscriber, int number, TimeSpan end)
    {
        if (subscriber.IsImplicit) return;
        Func<Task> announce = () =>
            RequireAsync(silo => silo.Publisher.PublishAsync(new EventRow(subscriber.Stream, Runtime.Now, [], [])));
        if (number > 2) await PauseAsync((int)(end - Now).TotalMilliseconds / 2);
        await subscriber.ChangeAsync(subscribes: true, announce);
        if (number < Subscribers.Length - 1) return;
        await PauseAsync(5000);
        await subscriber.ChangeAsync(subscribes: false, announce);
    }

    private async Task PublishAsync(object producer)
    {
        StreamName stream = AnyStream();
        SimulatedEvent[] events = [.. Enumerable.Range(0, _random.Next(1, 3)).Select(_ => Ledger.Add(stream, producer))];
        StreamSilo silo = AnySilo();
        try
        {
            await silo.Publisher.PublishAsync(silo.Publisher.Serialize(stream.ToId(), events.Select(one => one.Number), null));
            Array.ForEach(events, one => one.MustArrive = true);
            Count("published events", events.Length);
        }
        catch (Exception failure) when (silo.Explains(failure))
        {
            Array.ForEach(events, one => one.MayArrive = one.MayBeLate = failure is OutcomeUnknownException || silo.HasDied);
        }
    }

    /// <summary>Gives a queue to any silo. The previous one often hears of it late.</summary>
    private async Task MoveQueueAsync(int queue)
    {
        AgentModel? old = _agents[queue];
        _agents[queue] = null;
        bool overlaps = old is { IsStopped: false } && _random.Next(2) == 0;
        if (!overlaps) await StopAsync(old);
        await TryAsync(async silo =>
            _agents[queue] = new AgentModel(this, silo, await silo.Publisher.GetQueuesAsync(), queue, NewRandom()));
        if (!overlaps) return;
        Count("rival readers");
        await PauseAsync(5000);
        await StopAsync(old);
    }

    private async Task StopAsync(AgentModel? agent)
    {
        using (agent) await (agent?.StopAsync(isGraceful: _random.Next(2) == 0) ?? Task.CompletedTask);
    }

    private async Task GiveUpAsync(StreamSilo silo)
    {
        if (_givenUp is null) return;
        var streams = new StreamInspector(silo.Client);
        foreach (StreamLayout layout in await streams.FindLayoutsAsync(Provider, default))
            await streams.GiveUpAsync(layout, $"{_givenUp.Subscription.Consumer}", onlyAbsent: false, default);
    }

    private async Task ResendAsync(StreamSilo silo)
    {
        var inspector = new StreamInspector(silo.Client);
        foreach (DeadLetter letter in await inspector.GetDeadLettersAsync().ToArrayAsync())
        {
            if (!letter.Reason.StartsWith(nameof(SimulatedSubscriber.RefusalException), StringComparison.Ordinal))
                Violation($"an outage has made a dead letter: {letter}");
            try
            {
                if (letter.Subscriber == $"{Subscribers[^1].Subscription.Consumer}") await inspector.DiscardAsync(letter);
                else if (await inspector.ResendAsync(letter)) Count("resent letters");
            }
            catch (ConflictException conflict)
            {
                // An outage can use up the time for further attempts. The letter then stays for the next round.
                Trace.Note(conflict.Message);
            }
        }
    }
}
