using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps a restarted silo unready until it has applied the writes that it missed. A platform stops the next silo as
/// soon as this one is ready, and the groups then need this one for their majorities.
/// </summary>
internal sealed class CaughtUpCheck(OrleansRaftHealth health, LateFormation? formation = null) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
        CancellationToken cancellationToken = default) =>
        formation is not { IsAwaited: true } && await health.WhyNotCaughtUpAsync().WaitAsync(cancellationToken) is { } why
            ? HealthCheckResult.Unhealthy(why)
            : HealthCheckResult.Healthy();
}
