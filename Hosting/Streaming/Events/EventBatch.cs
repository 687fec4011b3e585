using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Serialization;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>The events of one call to a subscriber. They stay serialized until the subscriber reads them.</summary>
/// <param name="progress">Follows the last event.</param>
[GenerateSerializer, Immutable, Alias("orleans-raft.event-batch"),
    SerializationCallbacks(typeof(OnDeserializedCallbacks))]
internal sealed class EventBatch(StreamToken progress, Serializer serializer) : IBatchContainer, IOnDeserialized
{
    [Id(0)]
    private readonly StreamToken _progress = progress;

    [Id(1)]
    private readonly List<(long Sequence, int Index, byte[] Bytes)> _events = [];

    [NonSerialized]
    private Serializer _serializer = serializer;

    // The objects for the events of feeds, at their places among all events.
    [NonSerialized]
    private object?[]? _changes;

    public StreamId StreamId => _progress.Stream.ToId();

    public StreamSequenceToken SequenceToken => _progress;

    public string Provider => _progress.Provider;

    /// <summary>Whether the subscriber's side has asked for the events, which it does only for an observer.</summary>
    [field: NonSerialized]
    public bool WasRead { get; private set; }

    public int Count => _events.Count;

    public (EventPosition Position, byte[] Bytes) First =>
        (new(_events[0].Sequence, _events[0].Index), _events[0].Bytes);

    public IEnumerable<byte[]> Serialized => _events.Select(stored => stored.Bytes);

    public bool HasChanges => _events.Exists(stored => FeedEvent.Is(stored.Bytes));

    /// <summary>Must come before <see cref="GetEvents"/> if the batch <see cref="HasChanges"/>.</summary>
    public async Task DecodeChangesAsync(IFeedDecoder decoder) => _changes = await Together.AllAsync(
        _events.Select(async stored => FeedEvent.Is(stored.Bytes) ? await decoder.DecodeAsync(stored.Bytes, default) : null));

    public void Add(EventPosition position, byte[] bytes) => _events.Add((position.Sequence, position.Index, bytes));

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        WasRead = true;
        return _events.Select((stored, i) => Tuple.Create((T)(_changes?[i] ?? Read(stored.Bytes)),
            (StreamSequenceToken)_progress.At(new(stored.Sequence, stored.Index))));
    }

    /// <summary>The call itself carries the context.</summary>
    public bool ImportRequestContext() => false;

    void IOnDeserialized.OnDeserialized(DeserializationContext context) =>
        _serializer = context.ServiceProvider.GetRequiredService<Serializer>();

    private object Read(byte[] bytes) => _serializer.Deserialize<object>(bytes)!;
}
