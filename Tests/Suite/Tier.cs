namespace Orleans.Raft.Testing;

/// <summary>
/// The trait that moves a test, or a class, out of the first tier: <c>[Trait(Tier.Name, Tier.All)]</c>. A test without it
/// needs only the SDK, and runs in every <c>./test</c> and <c>dotnet test</c>.
/// </summary>
internal static class Tier
{
    public const string Name = "Tier";

    /// <summary>The test starts processes, needs another program, or takes long.</summary>
    public const string All = "all";

    /// <summary>The test searches seeds for a deliberate bug.</summary>
    public const string Hunt = "hunt";

    /// <summary>The test runs only before a release.</summary>
    public const string Thorough = "thorough";
}
