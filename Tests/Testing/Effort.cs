namespace Orleans.Raft.Testing;

/// <summary>
/// Sets how many rounds randomized tests run. A thorough run does more rounds, but a normal run skips no test.
/// </summary>
public static class Effort
{
    /// <summary><c>./test --thorough</c> sets this variable, and CI passes that option.</summary>
    public static readonly bool IsThorough = Environment.GetEnvironmentVariable("ORLEANS_RAFT_THOROUGH") == "1";

    public static int Of(int usual, int thorough) => IsThorough ? thorough : usual;

    /// <summary>The given count in a thorough run; otherwise a quarter of it.</summary>
    public static int Scaled(int thorough) => Of(thorough / 4, thorough);

    /// <summary>All variants in a thorough run; otherwise the one that <paramref name="number"/> selects.</summary>
    public static T[] OneOrAll<T>(T[] variants, int number) =>
        IsThorough ? variants : [variants[number % variants.Length]];
}
