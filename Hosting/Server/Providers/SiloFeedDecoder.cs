using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Reads the state in an event of a feed with this silo's class, or else asks the other silos.</summary>
internal sealed class SiloFeedDecoder(SiloStates states, RemoteFeedDecoder others) : IFeedDecoder
{
    private readonly RecordedStates _recorded = new(states);

    public async Task<object> DecodeAsync(byte[] stored, CancellationToken token) =>
        await _recorded.DecodeAsync(stored, token) ?? await others.DecodeAsync(stored, token);
}
