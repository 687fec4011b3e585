using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>Delays a client's requests on their way there and back.</summary>
internal sealed class DistantConnection(
    IStoreConnection inner, TimeProvider time, TimeSpan there, TimeSpan back) : IStoreConnection
{
    public bool IsRemote { get; init; }

    public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

    public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        await Task.Delay(there, time);
        GroupReply reply = await inner.ExecuteAsync(group, request);
        await Task.Delay(back, time);
        return reply;
    }
}
