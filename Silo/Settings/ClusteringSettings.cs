using System.Net;

namespace Orleans.Raft.Silo;

/// <summary>How silos and clients find each other.</summary>
internal sealed record ClusteringSettings
{
    private const string Development = "development";
    private const string PostgreSql = "postgresql";
    private const string BySeeds = "seeds";

    /// <summary>The name of the Orleans cluster.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The connection string of the database that holds the membership table; null if the seeds or
    /// the file <see cref="Membership"/> hold it.</summary>
    public string? Database { get; init; }

    public required string Membership { get; init; }

    public bool UsesSeeds => Seeds is not null;

    /// <summary>The hosts that hold the membership table; null with another kind of clustering.</summary>
    public string? Seeds { get; init; }

    public int? SeedPort { get; init; }

    public int? SeedEpoch { get; init; }

    public int? FirstSilos { get; init; }

    public static ClusteringSettings Read(SettingsReader reader, StorageSettings storage)
    {
        string kind = reader.Text("Clustering", reader.Has("Seeds") ? BySeeds : Development);
        reader.Check("Clustering", kind is BySeeds or Development or PostgreSql,
            $"{BySeeds}, {Development} or {PostgreSql}");
        foreach (string key in (string[])["Seeds", "SeedPort", "SeedEpoch", "FirstSilos"])
            reader.Check(key, !reader.Has(key) || kind == BySeeds, $"left out unless --clustering is {BySeeds}");
        reader.Check("Slots", storage.Slots is null || kind == PostgreSql,
            $"left out unless --clustering is {PostgreSql}");
        var settings = new ClusteringSettings
        {
            ClusterId = reader.Text("ClusterId", "orleans-raft"),
            Database = kind == PostgreSql ? reader.Database() : null,
            Membership = reader.Text("Membership", Path.Combine(storage.Data, "membership.json")),
            Seeds = kind == BySeeds ? reader.Text("Seeds", "") : null,
            SeedPort = reader.Number("SeedPort", null, 0, IPEndPoint.MaxPort),
            FirstSilos = reader.Number("FirstSilos", null, 1, OrleansRaftSiloOptions.MaxFirstSilos),
            SeedEpoch = reader.Number("SeedEpoch", null, 0, OrleansRaftSiloOptions.MaxSeedEpoch),
        };
        reader.Check("Seeds", settings.Seeds is null || OrleansRaftSiloOptions.AreSeeds(settings.Seeds),
            OrleansRaftSiloOptions.SeedsRule);
        reader.Check("ClusterId", !string.IsNullOrWhiteSpace(settings.ClusterId), "a name");
        reader.Check("Membership", !string.IsNullOrWhiteSpace(settings.Membership), "a file");
        return settings;
    }
}
