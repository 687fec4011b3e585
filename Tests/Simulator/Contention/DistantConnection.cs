using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>Delays a client's requests on their way there and back.</summary>
/// <param name="isOlder">Whether the client backs off without asking for its turn, as those before 0.7.0 do.</param>
internal sealed class DistantConnection(
    IStoreConnection inner, TimeProvider time, TimeSpan there, TimeSpan back, bool isOlder = false) : IStoreConnection
{
    public bool IsRemote { get; init; }

    public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

    public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (isOlder && LockWaitRequest.TryDecode(request, out _)) return GroupReply.Of(GroupReplyStatus.Malformed);
        await Task.Delay(there, time);
        GroupReply reply = await inner.ExecuteAsync(group, request);
        await Task.Delay(back, time);
        return reply;
    }
}
