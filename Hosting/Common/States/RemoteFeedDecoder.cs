using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;

namespace Orleans.Raft.Common;

/// <summary>Has a silo read the state in an event of a feed, because only silos have the storage's serializer.</summary>
internal sealed class RemoteFeedDecoder(IGrainFactory grains, Serializer serializer) : IFeedDecoder
{
    private readonly RemoteStateCalls _calls = new(grains);

    public async Task<object> DecodeAsync(byte[] stored, CancellationToken token) =>
        serializer.Deserialize<object>(await _calls.Grain.DecodeChange(stored, token)
            ?? throw new UnavailableException($"No running silo knows the class of the state {FeedEvent.Decode(stored).State}."))!;
}
