namespace Orleans.Raft.Testing;

/// <summary>Sizes the tests that repeat random work. Every test runs either way.</summary>
public static class Effort
{
    /// <summary><c>./test --thorough</c> sets this variable, and CI passes that option.</summary>
    private static readonly bool IsThorough = Environment.GetEnvironmentVariable("ORLEANS_RAFT_THOROUGH") == "1";

    public static int Of(int usual, int thorough) => IsThorough ? thorough : usual;
}
