namespace Orleans.Raft.Architecture.Tests;

/// <summary>Every test runs in exactly one tier.</summary>
public sealed class TierTests
{
    [Fact]
    public void A_test_belongs_to_the_latest_tier_that_it_or_its_class_names()
    {
        string[][] tests = [[], [Tier.All], [Tier.Hunt], [Tier.Thorough, Tier.All]];
        string[] tiers = [Tier.First, Tier.All, Tier.Hunt, Tier.Thorough];
        Assert.Equal(tests, tiers.Select(tier => Tier.Select(tests, traits => traits, [tier], seed: 1).Single()));
    }

    [Fact]
    public void A_mistyped_tier_is_refused() =>
        Assert.Throws<ArgumentException>(() => Tier.Select(["All"], trait => [trait], [Tier.First], seed: 1));

    [Fact]
    public void Six_successive_seeds_run_each_hunt_once() => Assert.Equal(Enumerable.Range(0, 20), Enumerable.Range(100, 6)
        .SelectMany(seed => Tier.Select(Enumerable.Range(0, 20), _ => [Tier.Hunt], [Tier.SomeHunts], seed)).Order());
}
