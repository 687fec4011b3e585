namespace Orleans.Raft.Chaos;

/// <summary>Spreads keys over all groups of a store whose ranges divide printable ASCII.</summary>
public static class Keys
{
    /// <summary>
    /// The first characters of keys, used in turn. They also reach the groups that tests split off a shared cluster.
    /// </summary>
    public const string FirstCharacters = "!0@AHPZ_aqz~";
}
