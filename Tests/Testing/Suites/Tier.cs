namespace Orleans.Raft.Testing;

/// <summary>The trait that moves a test, or a class, out of the first tier: <c>[Trait(Tier.Name, Tier.All)]</c>.</summary>
public static class Tier
{
    public const string Name = "Tier";

    /// <summary>A test without the trait. It needs only the SDK, and runs in every <c>./test</c> and <c>dotnet test</c>.</summary>
    public const string First = "first";

    /// <summary>The test starts processes, needs another program, or takes long.</summary>
    public const string All = "all";

    /// <summary>The test searches seeds for a deliberate bug.</summary>
    public const string Hunt = "hunt";

    /// <summary>The test runs only before a release.</summary>
    public const string Thorough = "thorough";

    /// <summary>Stands for the sixth of the hunts that the run's seed selects.</summary>
    public const string SomeHunts = "some-hunts";

    private const int HuntShares = 6;

    private static readonly string[] Ascending = [First, All, Hunt, Thorough];

    /// <summary>Selects the tests of some tiers. If a test and its class both have a trait, the later tier counts.</summary>
    /// <exception cref="ArgumentException">A tier is unknown, so its tests would never run.</exception>
    public static T[] Select<T>(IEnumerable<T> tests, Func<T, IEnumerable<string>> traitsOf, IEnumerable<string> tiers, int seed)
    {
        ILookup<int, T> byRank = tests.ToLookup(test => traitsOf(test).Append(First).Max(RankOf));
        return [.. tiers.SelectMany(tier => tier == SomeHunts
            ? byRank[RankOf(Hunt)].Where((_, index) => index % HuntShares == seed % HuntShares)
            : byRank[RankOf(tier)])];
    }

    private static int RankOf(string tier) => Array.IndexOf(Ascending, tier) is >= 0 and var rank
        ? rank
        : throw new ArgumentException($"There is no tier '{tier}'. The tiers are {string.Join(", ", Ascending)}.");
}
