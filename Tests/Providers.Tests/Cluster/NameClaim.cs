namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed class NameClaim
{
    /// <summary>Has a unique index.</summary>
    [Id(0)]
    public string? Name { get; set; }

    [Id(1)]
    public int Count { get; set; }

    [Id(2)]
    public string Padding { get; set; } = "";
}
