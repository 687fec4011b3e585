using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Logs the requests of this silo's own code and of its HTTP API, which do not pass the gateway.</summary>
internal sealed class AuditedAdministration(IClusterAdministration inner,
    AdministrationAudit audit) : IClusterAdministration
{
    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        inner.GetStatusAsync(cancellationToken);

    public async Task<AdministrationAnswer> AdministerAsync(
        AdministrationRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        string outcome = AdministrationAudit.Unknown;
        try
        {
            AdministrationAnswer answer = await inner.AdministerAsync(request, cancellationToken);
            outcome = AdministrationAudit.OutcomeOf(answer);
            return answer;
        }
        finally
        {
            audit.Note(AuditLog.ThisSilo, request, outcome);
        }
    }
}
