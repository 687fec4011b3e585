using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Runtime.MembershipService;

namespace Orleans.Raft.Silo;

/// <summary>How silos find each other. The kinds of clustering differ in where the membership table is; the rules
/// around it are the same for all.</summary>
internal static class SiloClustering
{
    public static void AddClustering(this ISiloBuilder silo, SiloSettings settings)
    {
        if (settings.Clustering.UsesSeeds) AddSeeds(silo, settings);
        else AddSharedTable(silo, settings.Clustering);
    }

    private static void AddSeeds(ISiloBuilder silo, SiloSettings settings)
    {
        silo.Services.AddSeedClustering();
        silo.Configure<OrleansRaftSiloOptions>(options =>
        {
            options.Seeds = settings.Clustering.Seeds;
            options.SeedPort = settings.Clustering.SeedPort;
            options.SeedEpoch = settings.Clustering.SeedEpoch;
            // The directory with the silo's name belongs to the store alone.
            options.DataDirectory = Path.Combine(settings.Storage.Data, $"{settings.Name}.clustering");
        });
    }

    private static void AddSharedTable(ISiloBuilder silo, ClusteringSettings settings)
    {
        silo.Configure<ClusterMembershipOptions>(membership =>
        {
            // Raft elections do not depend on these timeouts, but startup does: a starting silo probes all other silos,
            // and waits until the crashed ones have been declared dead.
            membership.ProbeTimeout = TimeSpan.FromSeconds(2);
            membership.NumMissedProbesLimit = 5;
        });
        if (settings.Database is { } database)
            silo.Configure<AdoNetClusteringSiloOptions>(options =>
            {
                options.Invariant = ClusterDatabase.Invariant;
                options.ConnectionString = database;
            });
        silo.Services.AddMembership(services => settings.Database is null
            ? new FileMembershipTable(settings.Membership)
            : ActivatorUtilities.CreateInstance<AdoNetClusteringTable>(services), SiloEntrance.SilenceLimit);
    }
}
