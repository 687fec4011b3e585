namespace Orleans.Raft.Hosts;

/// <summary>The hosts of a run.</summary>
/// <param name="Hosts">Three or five; each has a replica of every group.</param>
/// <param name="IsIPv6">Whether silos are reached over IPv6 instead of IPv4.</param>
/// <param name="Delay">The delay of each packet that a host sends; zero for none.</param>
/// <param name="CutDuration">The minimum duration. A cut lasts until all its effects were observed.</param>
/// <param name="IsVerbose">Whether the silos log more.</param>
/// <param name="Database">How the silos use a database on an additional host.</param>
internal sealed record HostsOptions(int Hosts, bool IsIPv6, TimeSpan Delay, TimeSpan CutDuration, bool IsVerbose,
    DatabaseUse Database = DatabaseUse.None);

/// <summary>How the silos use a PostgreSQL server that runs on a separate host.</summary>
internal enum DatabaseUse
{
    /// <summary>There is no server. Silos find each other through a file that every host can access.</summary>
    None,

    /// <summary>Silos find each other through the server, and keep replicas on their own disks.</summary>
    Clustering,

    /// <summary>
    /// The server also stores the replicas, in as many slots as there are silos. A slot is one node's storage, which
    /// any silo can take over.
    /// </summary>
    Slots,
}
