namespace Orleans.Raft.Testing;

/// <summary>Sets the seed of randomized tests, and how many rounds they run.</summary>
public static class Effort
{
    /// <summary><c>./test --thorough</c> sets this variable.</summary>
    public static readonly bool IsThorough = Environment.GetEnvironmentVariable("ORLEANS_RAFT_THOROUGH") == "1";

    /// <summary>The run's seed. It is fixed, unless CI derives it from the commit or a soak draws it.</summary>
    public static readonly int Seed = int.Parse(
        Environment.GetEnvironmentVariable("ORLEANS_RAFT_SEED") ?? "1", System.Globalization.CultureInfo.InvariantCulture);

    public static int Of(int usual, int thorough) => IsThorough ? thorough : usual;

    /// <summary>The given count in a thorough run; otherwise a quarter of it.</summary>
    public static int Scaled(int thorough) => Of(thorough / 4, thorough);

    /// <summary>All variants in a thorough run; otherwise the one that the seed and <paramref name="number"/> select.</summary>
    public static T[] OneOrAll<T>(T[] variants, int number = 0) =>
        IsThorough ? variants : [variants[(Seed + number) % variants.Length]];

    /// <summary>All variants in a thorough run; otherwise the third of them that the seed selects.</summary>
    public static T[] ThirdOrAll<T>(IEnumerable<T> variants) =>
        [.. variants.Where((_, index) => IsThorough || index % 3 == Seed % 3)];
}
