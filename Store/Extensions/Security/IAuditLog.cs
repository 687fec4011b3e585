namespace Orleans.Raft.Extensions;

/// <summary>How <c>kv</c> and the HTTP API reach a silo's audit log. The embedded host has none.</summary>
internal interface IAuditLog
{
    /// <summary>
    /// Names the person for whom the calling method acts from now on. A silo logs that name with the method's reports,
    /// and with its requests to the controller, which need no report.
    /// </summary>
    void ActAs(string user);

    /// <summary>
    /// Reports an action that has ended. It never throws. It cannot be cancelled, because an interrupted action is
    /// logged too.
    /// </summary>
    /// <returns>Why no silo has confirmed the line; null if one has, or if this client can change nothing.</returns>
    Task<string?> ReportAsync(AuditedAction action);
}
