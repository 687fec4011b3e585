using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Removes the registrations of dead silos.</summary>
internal sealed class DirectorySweeper(
    IEnumerable<RaftGrainDirectory> directories, IClusterMembershipService membership, Late<IKeyValueStore> store,
    IOptions<ClusterOptions> options)
    : Job("directory", TimeSpan.FromMinutes(1))
{
    private MembershipVersion _swept = MembershipVersion.MinValue;

    public override async Task RunAsync(CancellationToken token)
    {
        ClusterMembershipSnapshot cluster = membership.CurrentSnapshot;
        if (cluster.Version == _swept
            || !await directories.ToAsyncEnumerable().AnyAsync((one, reading) => one.MayHaveRowsAsync(reading), token))
            return;
        // One scan by one silo is enough for each change of the membership. Like a lock, the row is not restored.
        string name = $"{options.Value.ServiceId} {options.Value.ClusterId}";
        byte[] done = ProviderKeys.Encode($"{ProviderKeys.Prefix("locks", "orleans-raft:swept")}{ProviderKeys.Part(name)}");
        if (await new JobTurns(store.Value.ForProviders(), "orleans-raft:directory")
            .TryOnceAsync(name, done, $"{cluster.Version.Value}", holding => SweepAsync(cluster, holding), token))
            _swept = cluster.Version;
    }

    private async Task SweepAsync(ClusterMembershipSnapshot cluster, CancellationToken token)
    {
        foreach (RaftGrainDirectory directory in directories)
        {
            await directory.RemoveAllAsync(
                address => cluster.GetSiloStatus(address.SiloAddress!, address.MembershipVersion) == SiloStatus.Dead,
                token);
        }
    }
}
