using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The keys of one stream provider.</summary>
internal sealed class StreamKeys(string service, string provider)
{
    /// <summary>Each provider has one row here, its <see cref="StreamLayout"/>.</summary>
    public const string LayoutPrefix = ProviderKeys.Root + "stream-providers/";

    /// <summary>The key of every feed's stream.</summary>
    public const string FeedKey = "changes";

    public byte[] Layout =>
        ProviderKeys.Encode($"{LayoutPrefix}{ProviderKeys.Part(service)}/{ProviderKeys.Part(provider)}");

    /// <summary>Holds the <see cref="SubscriberClass"/>es.</summary>
    public string Subscribers =>
        $"{ProviderKeys.Root}streams/{ProviderKeys.Part(service)}/{ProviderKeys.Part(provider)}/subscribers/";

    /// <param name="servicePart">The service as a part of a key.</param>
    public static QueueRowKeys Queue(string servicePart, string provider, int number) =>
        new($"{ProviderKeys.Root}streams/{servicePart}/{ProviderKeys.Part(provider)}/{number:d3}/");

    public QueueRowKeys Queue(int number) => Queue(ProviderKeys.Part(service), provider, number);
}

/// <summary>The keys of one queue of a stream provider.</summary>
internal sealed class QueueRowKeys(string prefix)
{
    /// <summary>The prefix of the <see cref="StoreQueue"/> that holds the <see cref="EventRow"/>s.</summary>
    public string Events => prefix + "events/";

    /// <summary>Holds event rows that were committed with a grain's state, until the reader moves them.</summary>
    public string Outbox => prefix + "outbox/";

    public string DeadLetters => prefix + "dead/";

    /// <summary>Holds the markers of <see cref="ResentLetters"/>.</summary>
    public string Resent => prefix + "resent/";

    public KeyRange Segments => KeyRange.Prefix(prefix + "segments/");

    /// <summary>The key of the <see cref="ReaderRecord"/>.</summary>
    public byte[] Reader { get; } = ProviderKeys.Encode(prefix + "reader");

    /// <summary>The key of the <see cref="QueueHold"/>.</summary>
    public byte[] Hold => ProviderKeys.Encode(prefix + "hold");

    /// <summary>Holds the <see cref="GiveUpOrder"/>s.</summary>
    public string GivenUp => prefix + "given-up/";

    /// <summary>Holds a row for each implicit subscriber that a feed of the queue has had.</summary>
    public string Subscribers => prefix + "subscribers/";

    public string SubscribersOf(StreamName feed) => $"{Subscribers}{ProviderKeys.Part(feed.Namespace)}/";

    /// <summary>Holds the id of a feed's last dead letter that its subscriber may never get.</summary>
    public byte[] AbandonedOf(StreamName feed) => ProviderKeys.Encode($"{prefix}abandoned/{ProviderKeys.Part(feed.Namespace)}");

    /// <summary>Two readers may write a segment with the same end, so each has keys of its own.</summary>
    public byte[] Segment(long last, Guid reader) => ProviderKeys.Encode($"{prefix}segments/{last:x16}/{reader:N}");

    /// <param name="last">The last sequence number that the index row lists.</param>
    public byte[] Index(Guid stream, long last) => ProviderKeys.Encode($"{prefix}index/{stream:N}/{last:x16}");
}
