using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>Calls that contend for locks in a healthy store.</summary>
public sealed class ContentionMutations
{
    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_write_that_starves_behind_later_prepares() => Mutation.IsFound(FaultPoint.LockLineIgnored,
        "in a healthy store", faults =>
            Run(new(Seed: 1, ContentionLoad.RangeDeletes) { Clients = 8, Faults = faults }));

    [Fact]
    public void Detects_a_counter_that_passes_its_bounds() => Mutation.IsFound(FaultPoint.BoundsCheckedBeforeAdding,
        "its bounds", faults => Run(new(Seed: 1, ContentionLoad.Stock) { Clients = 3, Seconds = 1, Faults = faults }));

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void The_slowest_increment_of_a_shared_key_takes_at_most_twice_the_median(int clients)
    {
        CallFigures increments =
            Assert.Single(Run(new(Seed: 1, ContentionLoad.Increments) { Clients = clients, Seconds = 2 }));
        Assert.InRange(increments.Slowest, increments.Median, 2 * increments.Median);
    }

    [Fact]
    public void A_range_delete_ends_among_readers_of_its_range_before_the_formats_have_a_line() =>
        Run(new(Seed: 2, ContentionLoad.RangeDeletes) { Clients = 2, Seconds = 1, Level = FeatureLevel.Release060 });

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public void Every_call_of_every_load_ends_in_time()
    {
        foreach (ContentionLoad load in Enum.GetValues<ContentionLoad>())
        {
            Run(new(Seed: 1, load) { Clients = 1 });
            Run(new(Seed: 2, load) { Clients = 8 });
        }
        for (int seed = 3; seed < 20; seed++) Run(new(seed, ContentionLoad.Mixed));
    }

    private static CallFigures[] Run(ContentionOptions options)
    {
        var run = new ContentionRun(options);
        string? violation = run.Run();
        Assert.True(violation is null, $"{violation}. Replay it with: contention --seed {options.Seed} "
            + $"--load {options.Load} --clients {options.Clients ?? 0} --level {options.Level}");
        Assert.NotEmpty(run.Figures);
        return [.. run.Figures];
    }
}
