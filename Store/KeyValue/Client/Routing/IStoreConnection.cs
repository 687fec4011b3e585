using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>How a client reaches the store: in process, or through a gateway silo.</summary>
internal interface IStoreConnection
{
    /// <summary>Whether batches travel between processes, so that each has a high fixed cost.</summary>
    bool IsRemote => false;

    /// <summary>The groups and limits of the cluster; null if nobody answered in time.</summary>
    ValueTask<StoreRoutes?> GetRoutesAsync();

    /// <summary>
    /// One attempt to have a batch executed. Ends within the connection's attempt timeout. A failure of the network or
    /// of a node is a reply, such as <see cref="GroupReplyStatus.Unknown"/> for an outcome that cannot be determined.
    /// </summary>
    /// <exception cref="AccessDeniedException">A gateway does not let this client send the batch.</exception>
    Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request);

    /// <summary>Does the same for batches that leave together, and so may share messages.</summary>
    /// <returns>The reply to each batch.</returns>
    internal Task<GroupReply>[] ExecuteRound(IReadOnlyList<GroupBatch> round)
    {
        var replies = new Task<GroupReply>[round.Count];
        for (int i = 0; i < replies.Length; i++)
        {
            try
            {
                replies[i] = ExecuteAsync(round[i].Group, round[i].Request);
            }
#pragma warning disable CA1031 // A broken connection must fail the callers of this batch, and not the other batches.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                replies[i] = Task.FromException<GroupReply>(failure);
            }
        }
        return replies;
    }
}

/// <summary>A batch, and the group that it is for.</summary>
/// <param name="Lateness">That of the batch's lane; null if it has no lane.</param>
internal readonly record struct GroupBatch(GroupId Group, GroupRequest Request, Lateness? Lateness = null);

/// <summary>The cluster's ranges and limits, as a client needs them.</summary>
internal sealed record StoreRoutes(RangeMap Ranges, StoreLimits Limits)
{
    /// <summary>The id that the cluster got when it formed; empty if the connection does not know it.</summary>
    public Guid Cluster { get; init; }
}
