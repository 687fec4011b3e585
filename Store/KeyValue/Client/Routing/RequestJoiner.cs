using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>How a <see cref="RequestJoiner"/> behaves.</summary>
internal sealed record RequestJoinerOptions
{
    /// <summary>The maximum size of a combined batch. A larger batch is sent on its own. Default 256 KiB.</summary>
    public int MaxJoinedBytes { get; init; } = 256 << 10;

    /// <summary>Bytes that may wait per group and kind; further batches are answered Busy. Default 8 MiB.</summary>
    public int MaxWaitingBytes { get; init; } = 8 << 20;

    /// <summary>Batches that may wait per group and kind; further batches are answered Busy. Default 10,000.</summary>
    public int MaxWaitingBatches { get; init; } = 10_000;
}

/// <summary>
/// Combines the batches of many callers. One batch per group and kind is in flight, and the batches that arrive
/// meanwhile become the next one, so batches grow with the load. Any thread may call it.
/// </summary>
/// <remarks>
/// The store itself does not use this class, because a leader's queue joins the batches of its clients.
/// </remarks>
/// <param name="target">Receives the combined batches.</param>
/// <param name="scheduler">Runs the work of combining and sending.</param>
internal sealed class RequestJoiner(IStoreConnection target, RequestJoinerOptions options, TaskScheduler scheduler)
    : IStoreConnection
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(GroupId Group, RequestKind Kind), CombiningLane> _lanes = [];
    private volatile StoreLimits? _limits;

    public bool IsRemote => target.IsRemote;

    public ValueTask<StoreRoutes?> GetRoutesAsync() => target.GetRoutesAsync();

    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (request.Kind is RequestKind.Administer or RequestKind.Watch or RequestKind.Maintain or RequestKind.Restore
            or RequestKind.WriteFromReserve)
            return target.ExecuteAsync(group, request);
        if (_limits is not { } limits) return ExecuteFirstAsync(group, request);
        // Validate first, so that one caller's malformed batch cannot make a whole combined batch fail.
        return TryCount(request, limits, out int count)
            ? LaneOf(group, request.Kind).ExecuteAsync(request.Batch, count)
            : Task.FromResult(GroupReply.Of(GroupReplyStatus.Malformed));
    }

    private static bool TryCount(in GroupRequest request, StoreLimits limits, out int count)
    {
        count = 0;
        return request.Kind switch
        {
            RequestKind.Write => CommandBatchReader.IsWellFormed(request.Batch.Span, limits, out count, out _),
            RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead =>
                ReadBatchReader.IsWellFormed(request.Batch.Span, limits, out count, out _),
            _ => false,
        };
    }

    private async Task<GroupReply> ExecuteFirstAsync(GroupId group, GroupRequest request)
    {
        if (await target.GetRoutesAsync() is not { } routes) return GroupReply.Of(GroupReplyStatus.Unavailable);
        _limits = routes.Limits;
        return await ExecuteAsync(group, request);
    }

    private CombiningLane LaneOf(GroupId group, RequestKind kind)
    {
        lock (_lock)
        {
            if (!_lanes.TryGetValue((group, kind), out CombiningLane? lane))
                _lanes[(group, kind)] = lane = new CombiningLane(target, group, kind, options, scheduler);
            return lane;
        }
    }
}
