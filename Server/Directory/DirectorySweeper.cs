using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Removes registrations of silos whose death Orleans did not report, as after a crash of all silos.</summary>
internal sealed class DirectorySweeper(IEnumerable<RaftGrainDirectory> directories,
    IClusterMembershipService membership, ILocalSiloDetails self, ILogger<DirectorySweeper> logger)
    : Sweeper("the registrations of dead silos", TimeSpan.FromMinutes(1), logger)
{
    private MembershipVersion _swept = MembershipVersion.MinValue;

    public override async Task SweepAsync(CancellationToken token)
    {
        ClusterMembershipSnapshot cluster = membership.CurrentSnapshot;
        SiloAddress? oldest = cluster.Members.Values.Where(member => member.Status == SiloStatus.Active)
            .Min(member => member.SiloAddress);
        // One scan by one silo is enough for each change of the membership.
        if (cluster.Version == _swept || !self.SiloAddress.Equals(oldest)) return;
        foreach (RaftGrainDirectory directory in directories)
        {
            await directory.RemoveAllAsync(
                address => cluster.GetSiloStatus(address.SiloAddress!, address.MembershipVersion) == SiloStatus.Dead,
                token);
        }
        _swept = cluster.Version;
    }
}
