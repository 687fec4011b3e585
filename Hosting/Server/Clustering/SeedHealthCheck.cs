using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Reports Unhealthy if this silo must end or has failed as a seed. If too few seeds hold the membership
/// table, it reports only Degraded, because restarting this silo would not help.</summary>
internal sealed class SeedHealthCheck(SeedGroup seeds, SeedRecords records, SiloEnd end) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
        CancellationToken cancellationToken = default)
    {
        IReadOnlyList<string> holders = seeds.Links.Holders;
        string held = $"{holders.Count} seed(s) hold the membership table: {string.Join(", ", holders)}";
        return Task.FromResult((end.Reason ?? seeds.Failure) is { } failure ? HealthCheckResult.Unhealthy(failure)
            : holders.Count < records.WantedHolders
                ? HealthCheckResult.Degraded($"Only {held} ({seeds.Links.Describe()})")
            : HealthCheckResult.Healthy(held));
    }
}
