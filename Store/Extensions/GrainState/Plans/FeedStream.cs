using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>The one stream that gets all events of a feed.</summary>
/// <param name="Queue">The stream's queue, which never changes. With it, a writer needs no stream provider.</param>
internal sealed record FeedStream(string Provider, string Namespace, int Queue)
{
    public const string Key = StreamKeys.FeedKey;

    public StreamName Name => NameOf(Namespace);

    /// <summary>The stream that tells a copy of the end of a resend.</summary>
    public StreamName ResentName => NameOf($"resent-{Namespace}");

    public static StreamName NameOf(string streamNamespace) =>
        new(Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(streamNamespace)), Key);

    public static FeedStream Read(BinaryReader reader) => new(reader.ReadString(), reader.ReadString(), reader.ReadInt32());

    public QueueRowKeys KeysIn(string service) => StreamKeys.Queue(service, Provider, Queue);

    /// <summary>Puts an event into the queue's outbox, where the versions order the events of each state.</summary>
    public WritePlan AddTo(WritePlan plan, FeedEvent change)
    {
        byte[] owner = SHA256.HashData([.. change.State.RowKey, .. Name.Hash.ToByteArray()]);
        // An existing state is sent with the version that it has, which the event of its write may have too.
        string key = $"{KeysIn(change.State.Kind.Service).Outbox}{Convert.ToHexStringLower(owner.AsSpan(..16))}/"
            + $"{change.Version:x16}-{(change.Cause == FeedCause.Existing ? 1 : 0):d3}";
        return plan.Put(ProviderKeys.Encode(key), new EventRow(Name, change.Time, Context: [], [change.Encode()]).Encode(), Reason.Feed);
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Provider);
        writer.Write(Namespace);
        writer.Write(Queue);
    }
}

/// <summary>A stream provider of Orleans.Raft. It is a keyed service of a silo, under the provider's name.</summary>
internal interface IFeedProvider
{
    Task<int> FindQueueAsync(StreamName stream);

    /// <summary>Makes a feed of the catalog wait for the implicit subscribers that it has now.</summary>
    Task RememberSubscribersAsync(FeedStream feed);

    Task PublishAsync(StreamName stream, object item);
}
