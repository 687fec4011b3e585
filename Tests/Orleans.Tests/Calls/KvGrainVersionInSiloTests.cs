using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The same tests for calls that reach the grain one by one, as those of a plain client do.</summary>
[Collection(nameof(SharedCluster))]
public sealed class KvGrainVersionInSiloTests : KvGrainVersionTests
{
    private readonly RaftTestCluster _cluster;
    private int _turn;

    public KvGrainVersionInSiloTests(RaftTestCluster cluster) : base(cluster) => _cluster = cluster;

    /// <summary>Each call enters through another silo.</summary>
    protected override IKvGrain Kv =>
        _cluster.GrainsOf(_cluster.SiloNames[Interlocked.Increment(ref _turn) % _cluster.Silos]).GetGrain<IKvGrain>(0);

    [Fact]
    public async Task A_watch_stays_on_its_silo_and_moves_only_if_that_silo_is_gone()
    {
        KvWatch watch = KvWatch.Prefix(High) with { Silo = "gone" };
        var silos = new HashSet<string?>();
        for (byte i = 0; i < 6; i++)
        {
            watch = (await Kv.GetChanges(watch)).Next;
            silos.Add(watch.Silo);
            await Kv.Put(High, [i]);
        }
        Assert.Contains(Assert.Single(silos), _cluster.SiloNames.Select(name => name.Value));
    }
}
