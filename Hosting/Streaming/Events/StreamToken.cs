using Newtonsoft.Json;
using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Names an event of a stream. Subscribers keep such tokens in their state, so the class's name and its members must
/// stay as they are.
/// </summary>
[GenerateSerializer, Immutable, Alias("orleans-raft.stream-token")]
[method: JsonConstructor]
internal sealed class StreamToken(
    string provider, string streamNamespace, string streamKey, long sequenceNumber, int eventIndex, bool isProgress)
    : StreamSequenceToken
{
    [Id(0), JsonProperty]
    public string Provider { get; } = provider;

    [Id(1), JsonProperty]
    public string StreamNamespace { get; } = streamNamespace;

    [Id(2), JsonProperty]
    public string StreamKey { get; } = streamKey;

    [Id(3), JsonProperty]
    public override long SequenceNumber { get; protected set; } = sequenceNumber;

    [Id(4), JsonProperty]
    public override int EventIndex { get; protected set; } = eventIndex;

    /// <summary>Whether this says only that everything up to it is delivered. Applications never see such a token.
    /// </summary>
    [Id(5), JsonProperty]
    public bool IsProgress { get; } = isProgress;

    internal StreamName Stream => new(StreamNamespace, StreamKey);

    internal EventPosition Position => new(SequenceNumber, EventIndex);

    internal EventPosition Next => new(SequenceNumber, EventIndex + 1);

    /// <summary>The token of a subscriber that has all events before a position.</summary>
    public static StreamToken Before(string provider, StreamName stream, EventPosition next) =>
        new(provider, stream.Namespace, stream.Key, next.Sequence, next.Index - 1, isProgress: true);

    /// <summary>The token of an event of the same stream.</summary>
    public StreamToken At(EventPosition position) =>
        new(Provider, StreamNamespace, StreamKey, position.Sequence, position.Index, isProgress: false);

    public override bool Equals(StreamSequenceToken? other) => other is StreamToken token
        && token.Position == Position && token.Stream == Stream && token.Provider == Provider;

    public override bool Equals(object? obj) => Equals(obj as StreamSequenceToken);

    public override int GetHashCode() => Position.GetHashCode();

    public override int CompareTo(StreamSequenceToken? other) => other switch
    {
        null => 1,
        StreamToken token => (SequenceNumber, EventIndex).CompareTo((token.SequenceNumber, token.EventIndex)),
        _ => throw new ArgumentOutOfRangeException(nameof(other), $"{other} is a token of another kind of provider."),
    };

    public override string ToString() => $"{Provider}/{Stream}@{SequenceNumber}.{EventIndex}";
}
