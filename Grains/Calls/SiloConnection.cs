using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>Passes the requests that enter the store on this silo to the router, unless the silo must not serve them.</summary>
/// <param name="isForRestore">Whether requests pass although the silo holds them back, as those of a restore must.</param>
internal sealed class SiloConnection(SiloNodes nodes, Router router, bool isForRestore = false) : IStoreConnection
{
    /// <summary>True, because most groups are led by other silos.</summary>
    public bool IsRemote => true;

    public ValueTask<StoreRoutes?> GetRoutesAsync() => ValueTask.FromResult(router.Routes);

    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (StoreNode.FindRecoverRequest(request) is { } recover) return nodes.RecoverAsync(recover);
        if (WhyRefused(request) is { } why) return Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable, reason: why));
        // Lease reads are unsafe with slots: a slot finds out that another silo has taken it over only when it accesses
        // its storage.
        if (nodes.Options.Slots is not null && request.Kind == RequestKind.LeaseRead)
            request = request with { Kind = RequestKind.LinearizableRead };
        return router.ExecuteAsync(group, request);
    }

    private string? WhyRefused(GroupRequest request) => nodes.Host.Gate switch
    {
        _ when isForRestore || request.Kind == RequestKind.Administer => null,
        { WhyHeldBack: { } why } => why,
        { WhyClosed: { } why } when !IsOfOperator(request) => why,
        _ => null,
    };

    /// <summary>An operator can still take a backup, and read and write the records of backups.</summary>
    private bool IsOfOperator(GroupRequest request) => request.Kind == RequestKind.Maintain
        || (router.Formation?.Limits is { } limits && request.Kind switch
        {
            RequestKind.Write or RequestKind.WriteFromReserve => StoreRecords.AreAllWritten(request.Batch.Span, limits),
            RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead => StoreRecords.AreAllRead(request.Batch.Span, limits),
            _ => false,
        });
}
