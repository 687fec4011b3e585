using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A connection that counts attempts and lets a test decide what happens to each.</summary>
internal sealed class WrappedConnection(IStoreConnection inner) : IStoreConnection
{
    public int Attempts { get; private set; }

    public List<GroupRequest> Requests { get; } = [];

    /// <summary>
    /// Intercepts each attempt. It gets the attempt's number, from 1, and a function that makes the real call.
    /// </summary>
    public Func<int, Func<Task<GroupReply>>, Task<GroupReply>>? Handle { get; set; }

    /// <summary>Supplies the routes; null to use those of the inner connection.</summary>
    public Func<Task<StoreRoutes?>>? Routes { get; set; }

    public ValueTask<StoreRoutes?> GetRoutesAsync() => Routes is { } routes ? new(routes()) : inner.GetRoutesAsync();

    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        Requests.Add(request);
        int number = ++Attempts;
        return Handle is { } handle
            ? handle(number, () => inner.ExecuteAsync(group, request))
            : inner.ExecuteAsync(group, request);
    }
}
