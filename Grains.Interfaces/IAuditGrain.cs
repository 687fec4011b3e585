namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Takes the reports of changes that a tool has made with plain reads and writes, for the gateway's audit log. The
/// <see cref="IRouterGrain"/> grain also implements this interface.
/// </summary>
[Alias("Orleans.Raft.IAuditGrain")]
internal interface IAuditGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// The entry of the <see cref="RequestContext"/> in which a tool names its user. No silo verifies it.
    /// </summary>
    const string UserKey = "Orleans.Raft.User";

    [Alias("Report"), StoreCall(CallKind.Write), ResponseTimeout("00:00:02")]
    Task Report(string action, byte[] target, string outcome);
}
