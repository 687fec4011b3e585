using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>Reads one key. That needs a gateway, a valid token, and a leader with its majority.</summary>
internal sealed class ClientHealthCheck(IKeyValueStore store) : IHealthCheck
{
    /// <summary>The lowest key. It need not exist.</summary>
    private static readonly byte[] s_key = [0];

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await store.ReadAsync(s_key, cancellationToken: cancellationToken);
            return HealthCheckResult.Healthy();
        }
        catch (KeyValueException failure)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, failure.Message);
        }
    }
}
