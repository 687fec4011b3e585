using Orleans.Raft.Chaos.Silos.Tests;
using Orleans.Raft.Hosts.Tests;
using Xunit.Abstractions;

// These tests mostly wait for timeouts and for other processes, so four can run at once on two cores.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
[assembly: TestCollectionOrderer("Orleans.Raft.Orleans.Tests.LongTestsFirst", "Orleans.Raft.Orleans.Tests")]

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Starts the longest test classes first, so that none of them runs alone at the end.</summary>
public sealed class LongTestsFirst : ITestCollectionOrderer
{
    private static readonly string[] Longest =
    [
        nameof(HostsRunTests), nameof(SharedSilos), nameof(SharedSlots), nameof(SiloProcessTests),
        nameof(SilosRunTests), DockerTests.Publishing, nameof(SiloStopTests), nameof(PostgresClusterTests),
        nameof(SlotSiloDeathTests), nameof(SeedProcessTests), nameof(ApplicationGrowthTests),
        nameof(OrderedStartTests), nameof(NetworkTests), nameof(SeedGroupTests), nameof(LostSeedsTests),
        nameof(SharedFailingCluster), nameof(SecuritySettingsTests), nameof(SharedCluster),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(collection => Longest
            .TakeWhile(name => !collection.DisplayName.EndsWith(name, StringComparison.Ordinal)).Count());
}
