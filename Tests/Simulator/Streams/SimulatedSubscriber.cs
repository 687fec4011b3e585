using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Simulator;

/// <summary>An explicit subscription that resumes without a token. It has outages, and refuses a few events.</summary>
/// <param name="feed">Checks the events if the stream is a feed. Its subscriber is implicit, refuses nothing, and is
/// missing from some builds.</param>
internal sealed class SimulatedSubscriber(StreamWorld world, StreamName stream, Random random, RecordingModel? feed = null) : IFeedDecoder
{
    private readonly HashSet<int> _taken = [];
    private readonly HashSet<int> _refused = [];
    private readonly HashSet<EventPosition> _changes = [];
    private readonly int _refusesEvery = random.Next(2) == 0 ? int.MaxValue : 23;
    private EventPosition _newest;
    private TimeSpan _downUntil, _absentUntil;

    // The events from this number on were published while the subscription stood.
    private int _first = int.MaxValue;

    public PubSubSubscriptionState Subscription { get; } = new(GuidId.GetGuidId(world.Runtime.NewId()),
        new QualifiedStreamId(StreamWorld.Provider, stream.ToId()), GrainId.Create("subscriber", $"{world.Runtime.NextRandom()}"));

    public bool IsSubscribed { get; private set; }

    public bool IsImplicit => feed is not null;

    public bool IsAbsent => world.Now < _absentUntil;

    public bool IsChanging { get; private set; }

    public StreamName Stream => stream;

    /// <summary>Whether a deployment has ended the refusals, and no outage comes any more.</summary>
    public bool IsHealed { get; set; }

    /// <summary>The events that must arrive, and have not.</summary>
    public IEnumerable<SimulatedEvent> Missing =>
        world.Ledger.Events.Skip(_first).Where(one => one.Stream == stream && one.MustArrive && !_taken.Contains(one.Number));

    /// <summary>Subscribes, or ends the subscription, as the pub-sub grain does.</summary>
    /// <param name="announce">Writes the row that precedes the change.</param>
    public async Task ChangeAsync(bool subscribes, Func<Task> announce)
    {
        (IsChanging, _first) = (true, int.MaxValue);
        await announce();
        (IsChanging, IsSubscribed, _first) = (false, subscribes, subscribes ? world.Ledger.Events.Count : int.MaxValue);
    }

    /// <exception cref="TimeoutException">The subscriber is down, or its answer is lost.</exception>
    public async Task TakeAsync(IBatchContainer batch)
    {
        await world.PauseAsync(random.Next(20) == 0 ? 400 : 20);
        if (!IsHealed && random.Next(80) == 0) _downUntil = world.Now + TimeSpan.FromMilliseconds(random.Next(6000));
        if (world.Now < _downUntil) throw new TimeoutException();
        if (batch is EventBatch { HasChanges: true } changes) await changes.DecodeChangesAsync(this);
        foreach ((object item, StreamSequenceToken token) in batch.GetEvents<object>())
        {
            EventPosition position = ((StreamToken)token).Position;
            if (feed is null) Take(world.Ledger.Events[(int)item], position);
            else if (_changes.Add(position)) feed.Take((FeedEvent)item, position.Sequence);
        }
        if (!IsHealed && _changes.Count > 0 && random.Next(12) == 0)
            _absentUntil = world.Now + TimeSpan.FromMilliseconds(random.Next(5000));
        if (random.Next(30) == 0) throw new TimeoutException();
    }

    public Task<object> DecodeAsync(byte[] stored, CancellationToken token) => Task.FromResult<object>(FeedEvent.Decode(stored));

    private void Take(SimulatedEvent one, EventPosition position)
    {
        if (one.Stream != stream) world.Violation($"a subscriber of {stream} got {one}");
        // A dead letter that is sent again has a new place.
        bool mayBeResent = _refused.Contains(one.Number);
        if (!mayBeResent) world.Ledger.NoteFound(one, position);
        if (!IsHealed && one.Number % _refusesEvery == 1)
        {
            _refused.Add(one.Number);
            throw new RefusalException();
        }
        if (!_taken.Add(one.Number)) world.Count("repeated deliveries");
        else if (!mayBeResent && one.Number >= _first && position.IsBefore(_newest) && !world.Ledger.HasLogged(lossOf: stream))
            world.Violation($"{one} came after later events");
        else world.Count("deliveries");
        if (_newest.IsBefore(position)) _newest = position;
    }

    internal sealed class RefusalException() : Exception("The subscriber cannot handle the event.");
}
