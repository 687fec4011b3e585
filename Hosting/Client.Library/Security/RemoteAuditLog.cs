using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>Sends a tool's reports to a gateway, which adds what it knows about this client.</summary>
internal sealed class RemoteAuditLog(IGrainFactory grains) : IAuditLog
{
    private const int MaxFailures = 3;

    /// <summary>
    /// A client cannot choose its gateway. Each attempt has another key, and so may reach another one.
    /// </summary>
    private const int Routers = 64;

    /// <summary>Stays the same for as long as its gateway takes the reports.</summary>
    private int _key;

    public void ActAs(string user) => RequestContext.Set(IAuditGrain.UserKey, user);

    public async Task<string?> ReportAsync(AuditedAction action)
    {
        for (int failures = 0; ; Interlocked.Increment(ref _key))
        {
            try
            {
                IAuditGrain router = grains.GetGrain<IAuditGrain>(Volatile.Read(ref _key) & (Routers - 1));
                await router.Report(action.Name, action.Target, action.Outcome);
                return null;
            }
            // A client that may not report can only read, so its action was refused too. The silo has logged that.
            catch (KvGrainException denied) when (denied.Code == KvErrorCodes.AccessDenied)
            {
                return null;
            }
            // A call filter may throw anything. That must not make an action that is done look as if it had failed.
#pragma warning disable CA1031 // The caller shows the reason.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (++failures < MaxFailures) continue;
                return failure.IsOfTransport()
                    ? "the silos that were asked do not answer"
                    : $"its report has failed with {failure.GetType().Name}";
            }
        }
    }
}
