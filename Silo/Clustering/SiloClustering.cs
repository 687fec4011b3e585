using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Runtime.MembershipService;

namespace Orleans.Raft.Silo;

/// <summary>How silos find each other. The kinds of clustering differ in where the membership table is; the rules
/// around it are the same for all.</summary>
internal static class SiloClustering
{
    public static void AddClustering(this ISiloBuilder silo, SiloSettings settings)
    {
        if (settings.UsesSeeds) silo.Services.AddSeedClustering();
        else AddSharedTable(silo, settings.Own);
        if (settings.Formation.FindsNodes && settings.Shared.StoresData)
            silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, Planning>();
    }

    private static void AddSharedTable(ISiloBuilder silo, ProgramOptions settings)
    {
        ProbeTuning.AddTo(silo.Services, ProbeTuning.SharedTable);
        if (settings.Database is { } database)
            silo.Configure<AdoNetClusteringSiloOptions>(options =>
            {
                options.Invariant = ClusterDatabase.Invariant;
                options.ConnectionString = database;
            });
        silo.Services.AddMembership(services => settings.Database is null
            ? new FileMembershipTable(settings.MembershipFile)
            : ActivatorUtilities.CreateInstance<AdoNetClusteringTable>(services), SiloEntrance.UnheardLimit);
    }

    /// <summary>Decides whether the silo forms the store or joins it, just before its node is opened.</summary>
    private sealed class Planning(StoreFormation formation, IOptions<OrleansRaftOptions> store)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe("OrleansRaft.Plan",
            ServiceLifecycleStage.RuntimeStorageServices - 1, _ => formation.PlanAsync(store.Value));
    }
}
