using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Writes the reports of this silo's own HTTP API to its audit log.</summary>
internal sealed class LocalAuditLog(AuditLog log) : IAuditLog
{
    public void ActAs(string user) => RequestContext.Set(IAuditGrain.UserKey, user);

    public Task<string?> ReportAsync(AuditedAction action)
    {
        log.Write(AuditLog.ThisSilo, action.Name, action.Target, action.Outcome);
        return Task.FromResult<string?>(null);
    }
}
