using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Tells the client library which group owns which keys, and the status of nodes and replicas. The silo that receives a
/// call serves it.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[Alias("Orleans.Raft.IRouterGrain")]
public interface IRouterGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Which group owns which keys, as far as the answering silo knows. The reply's <c>Limits</c> are null until the
    /// cluster has formed.
    /// </summary>
    [Alias("GetRoutes"), StoreCall(CallKind.Read), ResponseTimeout("00:00:02")]
    Task<RoutesMessage> GetRoutes();

    /// <summary>
    /// Waits until <see cref="GetRoutes"/> would return a version other than <paramref name="seen"/>, and returns the
    /// new routes; null if they do not change within three seconds. A client that calls this in a loop learns of every
    /// change.
    /// </summary>
    [Alias("WaitForRoutes"), StoreCall(CallKind.Read), ResponseTimeout("00:00:05")]
    Task<RoutesMessage?> WaitForRoutes(Guid seen);

    /// <summary>The status of every node. A node that does not answer within half a second is reported without a
    /// status.</summary>
    [Alias("GetStatus"), StoreCall(CallKind.Read), ResponseTimeout("00:00:05")]
    Task<ClusterViewMessage> GetStatus();
}
