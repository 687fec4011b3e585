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
        for (int attempt = 0, failures = 0; attempt < Routers; attempt++, Interlocked.Increment(ref _key))
        {
            try
            {
                IRouterGrain router = grains.GetGrain<IRouterGrain>(Volatile.Read(ref _key) & (Routers - 1));
                // An older silo would fail to load the type of the request, and log that as an error.
                if (!(await router.GetRoutes()).TakesReports) continue;
                await router.AsReference<IAuditGrain>().Report(action.Name, action.Target, action.Outcome);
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
        return "the silos that were asked run a version before 0.7.0";
    }
}
